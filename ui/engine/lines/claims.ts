// Lines that sound as if their server leads, but too vaguely to accuse it: a server that has stepped down may still
// print "Leader 2 got a reply". Unless another line confirms them, the log is not called sound.

import { soundsLikeLeader } from './events.ts';
import type { Example } from './kinds.ts';

export class Claims {
  readonly #leaders = new Set<string>();
  readonly #open = new Map<string, Example>();

  get unconfirmed(): Example | null {
    return [...this.#open.values()][0] ?? null;
  }

  watch(server: string, role: string | null, example: Example): void {
    if (role === 'leader') {
      this.#leaders.add(server);
      this.#open.delete(server);
    } else if (role !== null) {
      this.#leaders.delete(server);
    } else if (!this.#leaders.has(server) && !this.#open.has(server)) {
      if (soundsLikeLeader(example.text)) this.#open.set(server, example);
    }
  }
}
