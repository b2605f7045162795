// Limits the number of scheduled runs that one node executes at a time.

/** A job that needs a slot. serve() is called when one may be free. */
interface SlotUser {
  serve(): void;
}

export class Slots {
  readonly #max: number;
  readonly #holders = new Set<SlotUser>();
  readonly #waiting = new Set<SlotUser>();

  constructor(max: number) {
    this.#max = max;
  }

  /** Returns whether the user has a slot or could take one. If not, it joins the wait queue. */
  isFreeFor(user: SlotUser): boolean {
    if (this.#holders.has(user) || this.#holders.size < this.#max) return true;
    this.#waiting.add(user);
    return false;
  }

  take(user: SlotUser): boolean {
    if (!this.isFreeFor(user)) return false;
    this.#holders.add(user);
    return true;
  }

  release(user: SlotUser): void {
    if (!this.#holders.delete(user)) return;
    for (const next of this.#waiting) {
      if (this.#holders.size >= this.#max) return;
      this.#waiting.delete(next);
      next.serve();
    }
  }
}
