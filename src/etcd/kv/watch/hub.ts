// Dispatches events to all watchers of a store. Each receives every change of its keys from its start revision on:
// in order, exactly once and in whole revisions, however slow its consumer is.
//
//             restored, or too much at once
//      live -----------------------------------> behind ----> ended
//       |  <------------------------------------   ^  |     (compacted)
//       |        has read everything               |  |
//       |                       consumer has taken |  | queue is full
//       `------- queue is full -----------------> full
//
// Watchers never block the store. A slow watcher catches up from the history, and delivery to very many watchers is
// spread over several turns. The owner drives both by calling step().

import { assert } from '../../../core/engine/raft/assert.ts';
import { compareBytes } from '../bytes.ts';
import { type Job, type JobPosition, runSlice } from '../job.ts';
import type { KvMachine } from '../kv-machine.ts';
import type { Change } from '../mvcc/changes.ts';
import type { Revision } from '../mvcc/record.ts';
import { rangeBound } from '../mvcc/version-reader.ts';
import { ChangeWithPrevious } from './change-with-previous.ts';
import { FanOut } from './fan-out.ts';
import { WatchIndex } from './key-index.ts';
import { HeldShares, type Share } from './shared-events.ts';
import { type QueueLimits, Watcher, type WatchOptions } from './watcher.ts';

const QUEUE_EVENTS_MAX = 4096;
const QUEUE_BYTES_MAX = 4 * 1024 * 1024;
const ALL_BYTES_MAX = 256 * 1024 * 1024;
/** The limits for one step, in changes read and in watchers served. Each is about a millisecond of work. */
const STEP_CHANGES = 512;
const DELIVERIES_MAX = 2048;
/** With more undelivered changes than this, live watchers fall behind and read them from the history. */
const LIVE_CHANGES_MAX = 8192;
const FIRST_KEY = Uint8Array.of(0);

export interface WatchEvent {
  /** An EventType. */
  readonly type: number;
  readonly encodedKv: Uint8Array;
  /** Null: not asked for, there was none, or it was compacted. */
  readonly encodedPrevKv: Uint8Array | null;
  /** As encodeEventRecord() makes it. */
  readonly record: Uint8Array;
}

export interface WatchBatch {
  /** The revision of the last event. The watcher has now received everything up to it. */
  readonly revision: number;
  readonly events: readonly WatchEvent[];
  /** The events' size in memory, without previous values, which are read on demand. */
  readonly bytes: number;
  readonly shares: readonly Share[];
}

export interface WatchHubOptions extends Partial<QueueLimits> {
  readonly liveChangesMax?: number;
  /** The number of watchers served immediately after a change, and in each later step. */
  readonly deliveriesMax?: number;
  /**
   * The limit on queued bytes for all watches. Above it, slow watchers drop their queues and read from the history
   * later.
   */
  readonly allBytesMax?: number;
  /** Called with each change in the number of bytes held for all watches. */
  readonly held?: (bytes: number) => void;
  /** Called when step() has work again. It must only schedule the call, not make it. */
  readonly work?: () => void;
}

/** A group of watchers catching up from the history together. A large revision takes several steps. */
interface CatchUp {
  readonly watchers: readonly Watcher[];
  /** The next change to read. */
  from: Revision;
  /** Whether the revision of `from` is partly read already. */
  isCut: boolean;
}

export class WatchHub {
  readonly #machine: KvMachine;
  readonly #limits: QueueLimits;
  readonly #queued: HeldShares;
  readonly #liveChangesMax: number;
  readonly #deliveriesMax: number;
  readonly #work: () => void;
  readonly #index = new WatchIndex();
  readonly #watchers = new Set<Watcher>();
  /** The watchers that have to catch up, in round-robin order. */
  readonly #behind = new Set<Watcher>();
  #reading: CatchUp | null = null;
  #catchUpsEnded = 0;
  readonly #toReading: FanOut;
  readonly #toLive: FanOut;
  /** If set, changes after this revision were not queued, and live watchers must read them from the history. */
  #skipAfter: number | null = null;
  /** The last revision whose changes the hub has received. The store's revision is ahead of it during a batch. */
  #revision: number;
  #hasWork = false;

  /** Registers the hub as the machine's only change listener. */
  constructor(machine: KvMachine, options: WatchHubOptions = {}) {
    this.#machine = machine;
    this.#limits = {
      queueEventsMax: options.queueEventsMax ?? QUEUE_EVENTS_MAX,
      queueBytesMax: options.queueBytesMax ?? QUEUE_BYTES_MAX,
    };
    this.#queued = new HeldShares(options.allBytesMax ?? ALL_BYTES_MAX, options.held ?? nothing);
    this.#liveChangesMax = options.liveChangesMax ?? LIVE_CHANGES_MAX;
    this.#deliveriesMax = options.deliveriesMax ?? DELIVERIES_MAX;
    this.#work = options.work ?? nothing;
    this.#revision = machine.store.revision;
    const filled = (watcher: Watcher, revision: number) => this.#filled(watcher, revision);
    this.#toLive = new FanOut(this.#index, 'live', filled);
    this.#toReading = new FanOut(this.#index, 'reading', filled);
    machine.changes(
      changes => this.#changed(changes),
      () => this.#restored(),
    );
  }

  /** The hub's current revision. A watch without a start revision begins after it. */
  get revision(): number {
    return this.#revision;
  }

  get size(): number {
    return this.#watchers.size;
  }

  /** The number of watchers that are not live. */
  get slow(): number {
    let count = 0;
    for (const { state } of this.#watchers) if (state !== 'live') count++;
    return count;
  }

  /** The bytes of queued changes. A change queued for several watchers counts once. */
  get queuedBytes(): number {
    return this.#queued.bytes;
  }

  /**
   * Creates a watcher, or returns null for an empty range. If its start revision is compacted, it is created as
   * `ended`.
   */
  create(options: WatchOptions, ready: (watcher: Watcher) => void): Watcher | null {
    const { key, rangeEnd, startRevision } = options;
    const from = key.length === 0 ? FIRST_KEY : key;
    const to = rangeBound(from, rangeEnd);
    if (to !== null && compareBytes(from, to) >= 0) return null;
    const next = startRevision === 0 ? this.#revision + 1 : startRevision;
    // Revision 1 is the empty store and has no events. Clients take 0 for "no revision".
    const createdAt = Math.max(1, Math.min(this.#revision, next - 1));
    const watcher = new Watcher({
      options,
      from,
      to,
      next,
      createdAt,
      limits: this.#limits,
      all: this.#queued,
      ready,
    });
    this.#watchers.add(watcher);
    this.#index.add(watcher);
    if (next <= this.#revision && !this.#endIfCompacted(watcher)) this.#fallBehind(watcher);
    return watcher;
  }

  cancel(watcher: Watcher): void {
    watcher.state = 'ended';
    watcher.drop();
    this.#watchers.delete(watcher);
    this.#behind.delete(watcher);
    this.#index.remove(watcher);
  }

  /** Whole revisions from the watcher's queue, at least one if there is any; null when it is empty. */
  take(watcher: Watcher, eventsMax: number, bytesMax: number): WatchBatch | null {
    const taken = watcher.dequeue(eventsMax, bytesMax);
    if (watcher.state === 'full' && watcher.hasRoom) this.#fallBehind(watcher);
    if (taken === null || !watcher.options.prevKv) return taken;
    const { revision, bytes, shares } = taken;
    const events = taken.events.map(change => new ChangeWithPrevious(change, this.#machine));
    return { revision, events, bytes, shares };
  }

  /** Keeps a taken batch charged to the hub's memory total until the returned function is called. */
  keep({ shares }: WatchBatch): () => void {
    return this.#queued.keep(shares);
  }

  /**
   * Returns the revision up to which these watchers have taken all events. Returns null if one is behind, has queued
   * events, or starts in the future.
   */
  progress(watchers: Iterable<Watcher>): number | null {
    const revision = this.#deliveredRevision;
    for (const { state, isDrained, next, options } of watchers) {
      if (state !== 'live' || !isDrained || next > revision + 1) return null;
      if (options.startRevision > revision) return null;
    }
    return revision;
  }

  /**
   * Delivers pending changes to live watchers, and reads up to `changesMax` changes for lagging ones. Returns true if
   * there is more to do.
   */
  step(changesMax: number = STEP_CHANGES): boolean {
    const position = (): JobPosition => this.#position;
    const job: Job<'done'> = {
      get position() {
        return position();
      },
      step: budget => this.#deliverSome(budget),
    };
    return runSlice(job, changesMax) === null;
  }

  #deliverSome(changesMax: number): 'done' | null {
    this.#deliverLive();
    this.#reading ??= this.#begin();
    if (this.#reading !== null) this.#continueCatchUp(this.#reading, changesMax);
    this.#hasWork = this.#toLive.revision !== null || this.#behind.size > 0;
    return this.#hasWork ? null : 'done';
  }

  get #position(): JobPosition {
    const { main = null, sub = null } = this.#reading?.from ?? {};
    return [...this.#toLive.position, ...this.#toReading.position, main, sub, this.#catchUpsEnded];
  }

  /** Stops all delivery, so that the store can be closed. */
  close(): void {
    this.#machine.changes(null);
    this.#behind.clear();
    this.#reading = null;
  }

  // -------------------------------------------------------------------------- live watchers

  #changed(changes: readonly Change[] | null): void {
    const before = this.#revision;
    assert((changes?.[0]?.revision.main ?? Infinity) > before, 'the hub gets each revision once');
    this.#revision = changes?.at(-1)?.revision.main ?? this.#machine.store.revision;
    const waiting = this.#toLive.waiting + (changes?.length ?? 0);
    if (changes === null || waiting > this.#liveChangesMax) this.#skipAfter ??= before;
    else if (this.#skipAfter === null) this.#toLive.add(changes);
    this.#deliverLive();
    if (this.#toLive.revision !== null) this.#askForWork();
  }

  /** Handles an installed snapshot. The store has jumped ahead, so watchers must catch up from its history. */
  #restored(): void {
    if (this.#reading !== null) this.#abortCatchUp(this.#reading);
    this.#changed(null);
  }

  /** The revision up to which all changes have been delivered to live watchers. */
  get #deliveredRevision(): number {
    const { revision } = this.#toLive;
    return revision === null ? this.#revision : revision - 1;
  }

  #deliverLive(): void {
    const isOver = this.#deliver(this.#toLive);
    if (!isOver || this.#skipAfter === null) return;
    const next = this.#skipAfter + 1;
    this.#skipAfter = null;
    for (const watcher of this.#watchers) {
      if (watcher.state !== 'live') continue;
      watcher.next = Math.max(watcher.next, next);
      if (watcher.next <= this.#revision) this.#fallBehind(watcher);
    }
  }

  /** Runs one step of a fan-out. Returns true if it is finished. */
  #deliver(some: FanOut): boolean {
    const isOver = some.run(this.#deliveriesMax) > 0;
    if (this.#queued.isExceeded) this.#freeMemory(some.lastDelivered);
    return isOver;
  }

  /**
   * Frees memory by dropping queued events, which are later read from the history. Spares revision `delivered`.
   */
  #freeMemory(delivered: number): void {
    for (const watcher of this.#watchers) {
      const { firstSpare } = watcher;
      if (firstSpare === null || firstSpare === delivered) continue;
      watcher.giveBack();
      if (watcher.state !== 'ended') this.#filled(watcher, firstSpare);
      if (this.#queued.bytes * 2 <= this.#queued.max) return;
    }
    this.#dropSurplus(delivered);
  }

  /**
   * Drops even the first queued revision of some watchers. Many watches that each keep one revision can exceed the
   * limit.
   */
  #dropSurplus(delivered: number): void {
    const surplus = this.#queued.surplus();
    if (surplus.size === 0) return;
    for (const watcher of this.#watchers) {
      const { firstQueued } = watcher;
      if (firstQueued === null || firstQueued.revision === delivered) continue;
      if (!surplus.has(firstQueued)) continue;
      watcher.drop();
      if (watcher.state !== 'ended') this.#filled(watcher, firstQueued.revision);
    }
  }

  /** Marks a watcher whose queue can't take this revision. It later resumes from that revision. */
  #filled(watcher: Watcher, revision: number): void {
    assert(revision >= watcher.options.startRevision, 'a watcher resumes within its range');
    watcher.state = 'full';
    watcher.next = revision;
    this.#behind.delete(watcher);
  }

  // -------------------------------------------------------------------------- catching up

  #fallBehind(watcher: Watcher): void {
    watcher.state = 'behind';
    this.#behind.add(watcher);
    this.#askForWork();
  }

  #askForWork(): void {
    if (this.#hasWork) return;
    this.#hasWork = true;
    this.#work();
  }

  /** Picks the next lagging watcher and moves it to the back. Ends those whose revision was compacted. */
  #nextLagging(): Watcher | undefined {
    for (const watcher of this.#behind) {
      this.#behind.delete(watcher);
      if (!this.#endIfCompacted(watcher)) {
        this.#behind.add(watcher);
        return watcher;
      }
      watcher.ready(watcher);
    }
    return undefined;
  }

  /** Starts a catch-up for the next lagging watcher, together with all that are no further behind. */
  #begin(): CatchUp | null {
    const first = this.#nextLagging();
    if (first === undefined) return null;
    const watchers = [...this.#behind].filter(watcher => watcher.next >= first.next);
    for (const watcher of watchers) watcher.state = 'reading';
    return { watchers, from: { main: first.next, sub: 0 }, isCut: false };
  }

  #continueCatchUp(reading: CatchUp, changesMax: number): void {
    if (this.#toReading.revision === null && !this.#read(reading, changesMax)) {
      return this.#abortCatchUp(reading);
    }
    if (!this.#deliver(this.#toReading) || reading.isCut) return;
    this.#finish(reading.watchers, reading.from.main - 1);
  }

  /** Reads the next changes from the history. Returns false if they have been compacted. */
  #read(reading: CatchUp, changesMax: number): boolean {
    const { from } = reading;
    if (from.main < this.#machine.store.compactRevision) return false;
    const { changes, next } = this.#machine.history(from, this.#revision, changesMax);
    reading.from = next ?? { main: this.#revision + 1, sub: 0 };
    reading.isCut = next !== null && next.main === changes.at(-1)?.revision.main;
    this.#toReading.add(changes, reading.isCut);
    return true;
  }

  /** Ends a catch-up that delivered everything through `upTo`. Watchers whose queue filled up are skipped. */
  #finish(watchers: readonly Watcher[], upTo: number): void {
    this.#reading = null;
    this.#catchUpsEnded += 1;
    for (const watcher of watchers) {
      if (watcher.state !== 'reading') continue;
      watcher.next = Math.max(watcher.next, upTo + 1);
      watcher.state = watcher.next > this.#revision ? 'live' : 'behind';
      if (watcher.state === 'live') this.#behind.delete(watcher);
    }
  }

  /** Aborts a catch-up, possibly within a revision whose remaining changes may be gone. */
  #abortCatchUp({ watchers, from }: CatchUp): void {
    const revision = this.#toReading.revision ?? from.main;
    this.#toReading.clear();
    this.#finish(watchers, revision - 1);
  }

  /** Ends a watch that lacks compacted changes. The compacted revision itself can still be read. */
  #endIfCompacted(watcher: Watcher): boolean {
    const { compactRevision } = this.#machine.store;
    if (watcher.next >= compactRevision) return false;
    watcher.state = 'ended';
    watcher.compactRevision = compactRevision;
    this.#index.remove(watcher);
    return true;
  }
}

function nothing(): void {}
