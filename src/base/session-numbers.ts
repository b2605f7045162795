/** The numbers of a session's commands, as long as the cluster remembers it. */
export class SessionNumbers {
  readonly id: number;
  readonly #max: number;
  #last = 0;
  /** Those of commands without an answer, in order: the session has room for `max` from the first on. */
  readonly #open = new Set<number>();

  constructor(id: number, max: number) {
    this.id = id;
    this.#max = max;
  }

  /** How many commands may begin now. */
  get room(): number {
    const next = this.#last + 1;
    const [lowest = next] = this.#open;
    return lowest + this.#max - next;
  }

  /** The number of the next command; null while there is no room. */
  take(): number | null {
    if (this.room === 0) return null;
    this.#last += 1;
    this.#open.add(this.#last);
    return this.#last;
  }

  release(number: number): void {
    this.#open.delete(number);
  }
}
