// A node that hears from a member that it was removed. What it hears after it stood still begins with the oldest, and it
// may have been added again since: so it listens for a moment before it ends.

import type { Clock, Timer } from '../../base/clock.ts';
import { lists, type Page } from '../../members/address-book.ts';
import type { NodeId } from '../../raft/types.ts';
import type { Introduction } from '../../wire/introduction.ts';

const LISTEN_MS = 250;

export interface DismissalParts {
  readonly id: NodeId;
  readonly birth: number;
  readonly clock: Clock;
  /** The newest configurations that this node has, and has been told of. */
  known(): { readonly newest: Page; readonly hearsay: Introduction | null };
  /** It has not been added again. */
  removed(by: Introduction): void;
}

export class Dismissal {
  readonly #parts: DismissalParts;
  #timer: Timer | null = null;

  constructor(parts: DismissalParts) {
    this.#parts = parts;
  }

  heard(by: Introduction): void {
    this.#timer ??= this.#parts.clock.after(LISTEN_MS, () => {
      this.#timer = null;
      if (!this.#isBackSince(by)) this.#parts.removed(by);
    });
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  #isBackSince({ index }: Introduction): boolean {
    const { id, birth } = this.#parts;
    const { newest, hearsay } = this.#parts.known();
    if (newest.index > index && lists(newest, id, birth)) return true;
    const later = hearsay !== null && hearsay.index > index ? hearsay.members : [];
    return later.some(member => member.id === id && member.birth === birth);
  }
}
