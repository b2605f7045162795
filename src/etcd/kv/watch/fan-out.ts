// Delivers changes to the matching watchers that are in a given state, a whole revision at a time. Many may watch one
// key, so work is measured in watchers, and the caller yields between runs.

import { EventType } from '../../api/common.ts';
import type { JobPosition } from '../job.ts';
import type { Change } from '../mvcc/changes.ts';
import type { WatcherGroup, WatchIndex } from './key-index.ts';
import { Share, WatchedRevision } from './shared-events.ts';
import type { Watcher, WatcherState } from './watcher.ts';

const NO_WATCHERS: Iterator<Watcher> = [].values();

export class FanOut {
  readonly #index: WatchIndex;
  readonly #state: WatcherState;
  readonly #filled: (watcher: Watcher, revision: number) => void;
  readonly #batches: (readonly Change[])[] = [];
  #changes: readonly Change[] = [];
  /** The index in #changes of the next change to match. */
  #next = 0;
  #waiting = 0;
  /** Whether the last revision added is incomplete and continues in the next batch. */
  #isCut = false;
  #revision: number | null = null;
  /** The watched changes of the current revision. */
  #whole: WatchedRevision | null = null;
  /** Whether all changes of the current revision have been matched. #shares holds the groups not yet served. */
  #isWhole = false;
  readonly #shares = new Map<WatcherGroup, Share>();
  /** The remaining watchers of the group being served. #share holds their events. */
  #watchers = NO_WATCHERS;
  #share: Share | null = null;
  #lastDelivered = 0;
  /** The number of changes matched, and of groups and watchers served. */
  #served = 0;

  /** `filled` is called for each watcher whose queue is full. That watcher does not get the revision. */
  constructor(
    index: WatchIndex,
    state: WatcherState,
    filled: (watcher: Watcher, revision: number) => void,
  ) {
    this.#index = index;
    this.#state = state;
    this.#filled = filled;
  }

  /** The revision being delivered; all earlier ones are done. Null if nothing is pending. */
  get revision(): number | null {
    return this.#revision;
  }

  /** The last revision that was delivered, perhaps only to some watchers. */
  get lastDelivered(): number {
    return this.#lastDelivered;
  }

  get position(): JobPosition {
    return [this.#revision, this.#served];
  }

  /** The number of changes not yet matched against watchers. */
  get waiting(): number {
    return this.#waiting;
  }

  /**
   * Queues changes. If `isCut`, the last revision is incomplete, and its rest must be added after these are processed.
   */
  add(changes: readonly Change[], isCut = false): void {
    this.#batches.push(changes);
    this.#waiting += changes.length;
    this.#isCut = isCut;
  }

  /** Delivers to at most `watchersMax` watchers. Returns the unused budget, or 0 if there may be more to do. */
  run(watchersMax: number): number {
    let left = watchersMax;
    while (left > 0) {
      const { value: watcher } = this.#watchers.next();
      if (watcher !== undefined) this.#deliver(watcher);
      else if (!this.#isWhole || !this.#nextShare()) {
        const groups = this.#matchNext();
        if (groups === null) return left;
        left -= groups;
      }
      left -= 1;
      this.#served += 1;
    }
    return 0;
  }

  /** Discards all undelivered changes. */
  clear(): void {
    this.#batches.length = 0;
    this.#waiting = 0;
    this.#isCut = false;
    this.#end();
  }

  #deliver(watcher: Watcher): void {
    const share = this.#share!;
    // The watcher may have been created, or changed state, since the change was made.
    if (watcher.state !== this.#state || watcher.next > share.revision) return;
    if (!watcher.enqueue(share)) this.#filled(watcher, share.revision);
  }

  /** Moves to the next group of watchers for a complete revision. Returns false when all have been served. */
  #nextShare(): boolean {
    for (const [group, share] of this.#shares) {
      this.#shares.delete(group);
      this.#watchers = group.watchers.values();
      this.#share = share;
      this.#lastDelivered = share.revision;
      return true;
    }
    return false;
  }

  /** Matches the next change against the index. Returns the number of groups that watch its key, or null at the end. */
  #matchNext(): number | null {
    const change = this.#nextChange();
    if (change === undefined) {
      this.#end();
      return null;
    }
    const { main } = change.revision;
    this.#revision = main;
    if (this.#whole?.revision !== main) this.#whole = new WatchedRevision(main);
    const groups: WatcherGroup[] = [];
    this.#index.find(change.key, groups);
    const shares: Share[] = [];
    for (const group of groups) {
      if (wants(group, change)) shares.push(this.#shareOf(group, this.#whole));
    }
    if (shares.length > 0) this.#whole.add(change, shares);
    this.#isWhole = this.#isAtEnd;
    return groups.length;
  }

  #shareOf(group: WatcherGroup, whole: WatchedRevision): Share {
    let share = this.#shares.get(group);
    if (share !== undefined) return share;
    share = new Share(whole);
    this.#shares.set(group, share);
    return share;
  }

  #nextChange(): Change | undefined {
    if (this.#next === this.#changes.length) {
      this.#changes = this.#batches.shift() ?? [];
      this.#next = 0;
    }
    const change = this.#changes[this.#next];
    if (change === undefined) return undefined;
    this.#next += 1;
    this.#waiting -= 1;
    return change;
  }

  #end(): void {
    this.#changes = [];
    this.#next = 0;
    this.#revision = null;
    this.#isWhole = false;
    this.#watchers = NO_WATCHERS;
    this.#share = null;
    if (this.#isCut) return;
    this.#whole = null;
    this.#shares.clear();
  }

  /** Whether the current change is the last of its revision. */
  get #isAtEnd(): boolean {
    const next = this.#changes[this.#next];
    if (next === undefined) return !this.#isCut;
    return next.revision.main !== this.#changes[this.#next - 1]!.revision.main;
  }
}

function wants({ noPut, noDelete }: WatcherGroup, change: Change): boolean {
  return change.type === EventType.PUT ? !noPut : !noDelete;
}
