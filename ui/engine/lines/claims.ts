// Lines that speak of leading, but too vaguely to accuse their server: one that has stepped down may still print
// "Leader 2 got a reply". Unless another line says that it leads that term, the log is not called sound.

import type { Seen } from '../seen.ts';
import type { Example } from './kinds.ts';

export class Claims {
  readonly #terms = new Map<string, number>();
  /** The servers that lead their present term. */
  readonly #leaders = new Set<string>();
  /** By term and server. */
  readonly #open = new Map<string, Example>();

  get unconfirmed(): Example | null {
    return this.#open.values().next().value ?? null;
  }

  watch({ server, role, term }: Seen): void {
    if (role !== null || (term !== null && term !== this.#terms.get(server)))
      this.#leaders.delete(server);
    if (term !== null) this.#terms.set(server, term);
    if (role !== 'leader') return;
    this.#leaders.add(server);
    this.#open.delete(`${this.#terms.get(server)} ${server}`);
  }

  /** `term` is that of the line, if it has one. */
  add(server: string, term: number | null, example: Example): void {
    const present = this.#terms.get(server);
    if (this.#leaders.has(server) && (term === null || term === present)) return;
    const key = `${term ?? present} ${server}`;
    if (!this.#open.has(key)) this.#open.set(key, example);
  }
}
