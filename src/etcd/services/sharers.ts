// Tracks the calls on this member that share a wait queue entry because they name the same lease.

export class Sharers {
  /** The calls, by the create revision of their entry. */
  readonly #calls = new Map<number, Set<object>>();

  add(place: number, call: object): void {
    this.#calls.set(place, (this.#calls.get(place) ?? new Set()).add(call));
  }

  delete(place: number, call: object): void {
    const calls = this.#calls.get(place);
    calls?.delete(call);
    if (calls?.size === 0) this.#calls.delete(place);
  }

  has(place: number): boolean {
    return this.#calls.has(place);
  }
}
