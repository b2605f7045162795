/** Numbers the commands of a session within the window that the cluster remembers. */
export class SessionNumbers {
  readonly id: number;
  readonly #max: number;
  #last = 0;
  /** The numbers of unanswered commands, in order. The window is `max` wide and begins at the first. */
  readonly #open: number[] = [];

  constructor(id: number, max: number) {
    this.id = id;
    this.#max = max;
  }

  /** The number of commands that may start now without leaving the window. */
  get room(): number {
    const next = this.#last + 1;
    return (this.#open[0] ?? next) + this.#max - next;
  }

  /** The number of the next command; null while there is no room. */
  take(): number | null {
    if (this.room === 0) return null;
    this.#last += 1;
    this.#open.push(this.#last);
    return this.#last;
  }

  release(number: number): void {
    const at = this.#open.indexOf(number);
    if (at === 0) this.#open.shift();
    else if (at > 0) this.#open.splice(at, 1);
  }
}
