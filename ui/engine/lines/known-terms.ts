// The term of each server as far as its lines tell it. A line that names a leader or a vote and no term is judged by
// the term before, which is right only if the server can't have entered another one in silence.

export interface Told {
  readonly term: number | null;
  readonly carried: number;
  /** The line has a role or a vote, so its term is not that of an old entry. */
  readonly isState: boolean;
  readonly beginsElection: boolean;
}

export class KnownTerms {
  readonly #terms = new Map<string, number>();
  readonly #sure = new Set<string>();
  #highest = 0;

  /** No entry is of a higher term. */
  get highest(): number {
    return this.#highest || Number.POSITIVE_INFINITY;
  }

  isSure(server: string): boolean {
    return this.#sure.has(server);
  }

  /** Returns the server's own term, if the line has it. */
  take(server: string, { term, carried, isState, beginsElection }: Told): number | null {
    const known = this.#terms.get(server) ?? 0;
    const own = term !== null && (isState || term >= known) ? term : null;
    this.#highest = Math.max(this.#highest, own ?? 0, carried);
    if (own !== null) this.#terms.set(server, own);
    if (own !== null) this.#sure.add(server);
    // Many servers print the start of an election before they raise their term.
    const mayBeHigher = carried > (own ?? known) || (beginsElection && (own ?? 0) <= known);
    if (mayBeHigher) this.#sure.delete(server);
    return own;
  }
}
