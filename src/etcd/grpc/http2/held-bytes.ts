// The total memory that a process holds for its clients: incomplete requests, headers of open calls, and responses that
// are being assembled or are still unread. Each connection tracks its own share. When the total exceeds the limit, the
// connection with the largest share is closed.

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
