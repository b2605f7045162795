// Each page of a list has the count of all later keys. A page leaves the next one its count here, because counting again
// would make the list take quadratic time. The count of a range at a revision never changes.

import { toMapKey } from '../bytes.ts';

const COUNTS_MAX = 1024;
const BOUNDS_BYTES_MAX = 2048;

export class PageCounts {
  /** The oldest comes first. */
  readonly #counts = new Map<string, number>();

  /** `to` is exclusive; null for no end. */
  set(from: Uint8Array, to: Uint8Array | null, revision: number, count: number): void {
    if (!fits(from, to)) return;
    if (this.#counts.size >= COUNTS_MAX) this.#counts.delete(this.#counts.keys().next().value!);
    this.#counts.set(nameOf(from, to, revision), count);
  }

  get(from: Uint8Array, to: Uint8Array | null, revision: number): number | undefined {
    // A next page begins at the successor of a key, so other ranges need no lookup.
    if (from.at(-1) !== 0 || !fits(from, to)) return undefined;
    return this.#counts.get(nameOf(from, to, revision));
  }
}

function fits(from: Uint8Array, to: Uint8Array | null): boolean {
  return from.length + (to?.length ?? 0) <= BOUNDS_BYTES_MAX;
}

function nameOf(from: Uint8Array, to: Uint8Array | null, revision: number): string {
  return `${revision}:${from.length}:${toMapKey(from)}${to === null ? '' : `:${toMapKey(to)}`}`;
}
