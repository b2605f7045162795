// Hands changes to all watchers in one state that ask for them, whole revisions at a time. Many may watch
// one key, so the work is counted by watchers, and the caller pauses in between to let other work run.

import { EventType } from '../../api/common.ts';
import type { Change } from '../mvcc/changes.ts';
import type { Audience, WatchIndex } from './key-index.ts';
import { Share, WatchedRevision } from './shared-events.ts';
import type { Watcher, WatcherState } from './watcher.ts';

const NOBODY: Iterator<Watcher> = [].values();

export class FanOut {
  readonly #index: WatchIndex;
  readonly #state: WatcherState;
  readonly #filled: (watcher: Watcher, revision: number) => void;
  readonly #batches: (readonly Change[])[] = [];
  #changes: readonly Change[] = [];
  /** Of the changes, the next one to look at. */
  #next = 0;
  #waiting = 0;
  /** The last revision goes on with the changes that come next. */
  #isCut = false;
  #revision: number | null = null;
  /** What is watched of the revision at hand, ... */
  #whole: WatchedRevision | null = null;
  /** ... whether all its changes are there, and for whom, of those who have not been told yet. */
  #isWhole = false;
  readonly #shares = new Map<Audience, Share>();
  /** Whose turn it is, and what they get. */
  #watchers = NOBODY;
  #share: Share | null = null;
  #told = 0;

  /** `filled` hears of each watcher whose queue has no room; it is not told of that revision. */
  constructor(
    index: WatchIndex,
    state: WatcherState,
    filled: (watcher: Watcher, revision: number) => void,
  ) {
    this.#index = index;
    this.#state = state;
    this.#filled = filled;
  }

  /** That of the change at hand: all before it are handed out. Null when all are. */
  get revision(): number | null {
    return this.#revision;
  }

  /** The one that was handed out last, be it in part. */
  get told(): number {
    return this.#told;
  }

  /** Changes that nobody was told of yet. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Of a revision that is cut, the rest must come next, when these are handed out. */
  add(changes: readonly Change[], isCut = false): void {
    this.#batches.push(changes);
    this.#waiting += changes.length;
    this.#isCut = isCut;
  }

  /** Hands out to so many watchers; what is left of that number, 0 if there may be more to do. */
  run(watchersMax: number): number {
    let left = watchersMax;
    while (left > 0) {
      const { value: watcher } = this.#watchers.next();
      if (watcher !== undefined) this.#hand(watcher);
      else if (!this.#isWhole || !this.#nextShare()) {
        const audiences = this.#look();
        if (audiences === null) return left;
        left -= audiences;
      }
      left -= 1;
    }
    return 0;
  }

  /** Forgets what is not handed out yet. */
  clear(): void {
    this.#batches.length = 0;
    this.#waiting = 0;
    this.#isCut = false;
    this.#end();
  }

  #hand(watcher: Watcher): void {
    const share = this.#share!;
    // Others may have come and gone since the change was made.
    if (watcher.state !== this.#state || watcher.next > share.revision) return;
    if (!watcher.enqueue(share)) this.#filled(watcher, share.revision);
  }

  /** When the revision is there as a whole: moves to the next audience; false when all are told. */
  #nextShare(): boolean {
    for (const [audience, share] of this.#shares) {
      this.#shares.delete(audience);
      this.#watchers = audience.watchers.values();
      this.#share = share;
      this.#told = share.revision;
      return true;
    }
    return false;
  }

  /** Notes the next change for all who watch its key, and says how many kinds of them there are. */
  #look(): number | null {
    const change = this.#nextChange();
    if (change === undefined) {
      this.#end();
      return null;
    }
    const { main } = change.revision;
    this.#revision = main;
    if (this.#whole?.revision !== main) this.#whole = new WatchedRevision(main);
    const audiences: Audience[] = [];
    this.#index.find(change.key, audiences);
    const shares: Share[] = [];
    for (const audience of audiences) {
      if (wants(audience, change)) shares.push(this.#shareOf(audience, this.#whole));
    }
    if (shares.length > 0) this.#whole.add(change, shares);
    this.#isWhole = this.#isAtEnd;
    return audiences.length;
  }

  #shareOf(audience: Audience, whole: WatchedRevision): Share {
    let share = this.#shares.get(audience);
    if (share !== undefined) return share;
    share = new Share(whole);
    this.#shares.set(audience, share);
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
    this.#watchers = NOBODY;
    this.#share = null;
    if (this.#isCut) return;
    this.#whole = null;
    this.#shares.clear();
  }

  /** The change at hand is the last one of its revision. */
  get #isAtEnd(): boolean {
    const next = this.#changes[this.#next];
    if (next === undefined) return !this.#isCut;
    return next.revision.main !== this.#changes[this.#next - 1]!.revision.main;
  }
}

function wants({ noPut, noDelete }: Audience, change: Change): boolean {
  return change.type === EventType.PUT ? !noPut : !noDelete;
}
