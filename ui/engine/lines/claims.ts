// Lines that sound as if their server leads, but too vaguely to accuse it: a server that has stepped down may still
// print "Leader 2 got a reply". Unless another line confirms them, the log is not called sound.

import type { Seen } from '../seen.ts';
import { soundsLikeLeader } from './events.ts';
import type { Example } from './kinds.ts';

export class Claims {
  /** With the term of each, if its line has one. */
  readonly #leaders = new Map<string, number | null>();
  readonly #open = new Map<string, Example>();

  get unconfirmed(): Example | null {
    return [...this.#open.values()][0] ?? null;
  }

  /** Whether the server's own lines have said that it leads, and in this term if one is given. */
  leads(server: string, term: number | null): boolean {
    return this.#leaders.has(server) && (term === null || term === this.#leaders.get(server));
  }

  watch({ server, role, term }: Seen, example: Example): void {
    if (role === 'leader') {
      this.#leaders.set(server, term ?? this.#leaders.get(server) ?? null);
      this.#open.delete(server);
    } else if (role !== null) {
      this.#leaders.delete(server);
    } else if (!this.#leaders.has(server) && !this.#open.has(server)) {
      if (soundsLikeLeader(example.text)) this.#open.set(server, example);
    }
  }
}
