// Calls that name the same lease share one place in a line. This member counts its own; those at others are unknown.

export class Sharers {
  /** By the revision that created the place. */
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
