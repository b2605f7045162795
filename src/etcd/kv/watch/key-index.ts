// Finds the watchers of a key: single-key watchers in a map, and range watchers in an interval tree of distinct ranges.
// A lookup costs little more than the number of matches.

import { compareBytes, successor, toMapKey } from '../bytes.ts';
import type { Watcher } from './watcher.ts';

/** Watchers with the same keys and filters, which all receive the same events. */
export interface WatcherGroup {
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly watchers: Set<Watcher>;
}

export class WatchIndex {
  readonly #keys = new Map<string, WatcherGroup[]>();
  readonly #ranges = new RangeIndex();

  add(watcher: Watcher): void {
    if (!isOneKey(watcher)) return this.#ranges.add(watcher);
    const name = toMapKey(watcher.from);
    const there = this.#keys.get(name) ?? [];
    const group = there.find(one => hasSameFilters(one, watcher));
    if (group !== undefined) return void group.watchers.add(watcher);
    there.push(groupOf(watcher));
    this.#keys.set(name, there);
  }

  remove(watcher: Watcher): void {
    if (!isOneKey(watcher)) return this.#ranges.remove(watcher);
    const name = toMapKey(watcher.from);
    const there = this.#keys.get(name) ?? [];
    for (const { watchers } of there) watchers.delete(watcher);
    if (there.every(({ watchers }) => watchers.size === 0)) this.#keys.delete(name);
  }

  /** Appends the groups that watch `key` to `found`. */
  find(key: Uint8Array, found: WatcherGroup[]): void {
    if (this.#keys.size > 0) {
      const there = this.#keys.get(toMapKey(key));
      if (there !== undefined) for (const group of there) found.push(group);
    }
    this.#ranges.find(key, found);
  }
}

function groupOf(watcher: Watcher): WatcherGroup {
  const { noPut, noDelete } = watcher.options;
  return { noPut, noDelete, watchers: new Set([watcher]) };
}

function hasSameFilters({ noPut, noDelete }: WatcherGroup, { options }: Watcher): boolean {
  return noPut === options.noPut && noDelete === options.noDelete;
}

interface Range extends WatcherGroup {
  readonly from: Uint8Array;
  readonly to: Uint8Array | null;
  /** The greatest end in this node's subtree. Null means unbounded. */
  reach: Uint8Array | null;
}

/**
 * An interval tree, stored as an array sorted by range start in which the middle of each part is its root. Ranges
 * change rarely, so the array is rebuilt after every change.
 */
class RangeIndex {
  readonly #byName = new Map<string, Range>();
  #sorted: Range[] | null = [];

  add(watcher: Watcher): void {
    const name = rangeName(watcher);
    const there = this.#byName.get(name);
    if (there !== undefined) {
      there.watchers.add(watcher);
      return;
    }
    const { from, to } = watcher;
    this.#byName.set(name, { ...groupOf(watcher), from, to, reach: to });
    this.#sorted = null;
  }

  remove(watcher: Watcher): void {
    const name = rangeName(watcher);
    const there = this.#byName.get(name);
    there?.watchers.delete(watcher);
    if (there?.watchers.size !== 0) return;
    this.#byName.delete(name);
    this.#sorted = null;
  }

  find(key: Uint8Array, found: WatcherGroup[]): void {
    const sorted = this.#inOrder();
    if (sorted.length > 0) findIn(sorted, 0, sorted.length, key, found);
  }

  #inOrder(): Range[] {
    if (this.#sorted !== null) return this.#sorted;
    const sorted = [...this.#byName.values()].sort((a, b) => compareBytes(a.from, b.from));
    setReach(sorted, 0, sorted.length);
    this.#sorted = sorted;
    return sorted;
  }
}

function findIn(
  sorted: Range[],
  low: number,
  high: number,
  key: Uint8Array,
  found: WatcherGroup[],
) {
  if (low >= high) return;
  const middle = (low + high) >>> 1;
  const range = sorted[middle]!;
  if (!isBefore(key, range.reach)) return;
  findIn(sorted, low, middle, key, found);
  if (compareBytes(range.from, key) > 0) return;
  if (isBefore(key, range.to)) found.push(range);
  findIn(sorted, middle + 1, high, key, found);
}

/** Returns the greatest end of the part; undefined for an empty one. */
function setReach(sorted: Range[], low: number, high: number): Uint8Array | null | undefined {
  if (low >= high) return undefined;
  const middle = (low + high) >>> 1;
  const range = sorted[middle]!;
  range.reach = range.to;
  for (const end of [setReach(sorted, low, middle), setReach(sorted, middle + 1, high)]) {
    if (end === undefined || range.reach === null) continue;
    if (end === null || compareBytes(end, range.reach) > 0) range.reach = end;
  }
  return range.reach;
}

function isBefore(key: Uint8Array, end: Uint8Array | null): boolean {
  return end === null || compareBytes(key, end) < 0;
}

function isOneKey({ from, to }: Watcher): boolean {
  return to !== null && compareBytes(successor(from), to) === 0;
}

function rangeName({ from, to, options }: Watcher): string {
  const kind = (options.noPut ? 1 : 0) + (options.noDelete ? 2 : 0);
  return `${kind}${from.length}:${toMapKey(from)}${to === null ? '' : `:${toMapKey(to)}`}`;
}
