// The one account of what a process keeps in memory for its callers: requests that are not complete,
// headers of open calls, answers that are being gathered or that nobody has read yet. Each connection
// has its own part of it; when the whole is too much, the connection with the largest part is ended.

export class HeldBytes {
  readonly max: number;
  #bytes = 0;

  constructor(max: number) {
    this.max = max;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isExceeded(): boolean {
    return this.#bytes > this.max;
  }

  add(bytes: number): void {
    this.#bytes += bytes;
  }
}
