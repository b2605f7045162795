// All watches of a store. Each is told every change of its keys from its first revision on, in order,
// once, and never a part of a revision; however slow its consumer is, and whether the changes are
// made now or were made long ago.
//
//             restored, or too much at once
//      live -----------------------------------> behind ----> ended
//       |  <------------------------------------   ^  |     (compacted)
//       |        has read everything               |  |
//       |                       consumer has taken |  | queue is full
//       `------- queue is full -----------------> full
//
// The store is never held up by watchers: a slow one reads the rest from the history later, and
// where very many are to be told, some hear of it a little later. The owner does both in steps, in turns
// of its own.

import { compareBytes } from '../bytes.ts';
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
/** Changes that a step reads, and watchers that are told in one go: each about a millisecond. */
const STEP_CHANGES = 512;
const TOLD_MAX = 2048;
/** More than this wait for no watcher: they are read in steps by all of them. */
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
  /** That of the last event: everything up to it has now been taken. */
  readonly revision: number;
  readonly events: readonly WatchEvent[];
  /** What they take in memory, without what was before them: that is read when it is asked for. */
  readonly bytes: number;
  readonly shares: readonly Share[];
}

export interface WatchHubOptions extends Partial<QueueLimits> {
  readonly liveChangesMax?: number;
  /** So many watchers are told as a change is made, and in each step; the others in the next ones. */
  readonly toldMax?: number;
  /** Beyond this for all watches together, those who take too slowly read again later. */
  readonly allBytesMax?: number;
  /** Hears how the bytes that wait for all watches change. */
  readonly held?: (bytes: number) => void;
  /** Called when step() has something to do again. Must only take note of it. */
  readonly work?: () => void;
}

/** Watchers that read on together. A revision with many changes takes them several steps. */
interface Reading {
  readonly watchers: readonly Watcher[];
  /** Where to read on. */
  from: Revision;
  /** Changes of that revision were read already. */
  isCut: boolean;
}

export class WatchHub {
  readonly #machine: KvMachine;
  readonly #limits: QueueLimits;
  readonly #queued: HeldShares;
  readonly #liveChangesMax: number;
  readonly #toldMax: number;
  readonly #work: () => void;
  readonly #index = new WatchIndex();
  readonly #watchers = new Set<Watcher>();
  /** In the order in which they get their turn. */
  readonly #behind = new Set<Watcher>();
  #reading: Reading | null = null;
  readonly #toReading: FanOut;
  readonly #toLive: FanOut;
  /** Live watchers will have to read what comes after this revision; null: it is handed to them. */
  #skipAfter: number | null = null;
  /**
   * The revision up to which changes are known here. Not the store's: that one moves on inside of a
   * batch, before its changes are told.
   */
  #revision: number;
  #hasWork = false;

  /** The one listener of the machine from now on. */
  constructor(machine: KvMachine, options: WatchHubOptions = {}) {
    this.#machine = machine;
    this.#limits = {
      queueEventsMax: options.queueEventsMax ?? QUEUE_EVENTS_MAX,
      queueBytesMax: options.queueBytesMax ?? QUEUE_BYTES_MAX,
    };
    this.#queued = new HeldShares(options.allBytesMax ?? ALL_BYTES_MAX, options.held ?? nothing);
    this.#liveChangesMax = options.liveChangesMax ?? LIVE_CHANGES_MAX;
    this.#toldMax = options.toldMax ?? TOLD_MAX;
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

  /** A new watch `from now on` begins after it. */
  get revision(): number {
    return this.#revision;
  }

  get size(): number {
    return this.#watchers.size;
  }

  /** Watchers that have not been told everything yet. */
  get slow(): number {
    let count = 0;
    for (const { state } of this.#watchers) if (state !== 'live') count++;
    return count;
  }

  /** Bytes of changes that wait to be taken. What several watches wait for is there once. */
  get queuedBytes(): number {
    return this.#queued.bytes;
  }

  /** Null when the range is empty. A watch whose beginning is compacted is created, and has ended. */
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
    if (next <= this.#revision && !this.#isOver(watcher)) this.#fallBehind(watcher);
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
    if (taken === null) return null;
    if (!watcher.options.prevKv) return { ...taken, events: taken.changes };
    const events = taken.changes.map(change => new ChangeWithPrevious(change, this.#machine));
    return { ...taken, events };
  }

  /** Has what was taken on the account of all watches until the function is called. */
  keep({ shares }: WatchBatch): () => void {
    return this.#queued.keep(shares);
  }

  /**
   * The revision up to which these watchers have taken everything; null when one of them has not, or
   * has not come to its beginning yet.
   */
  progress(watchers: Iterable<Watcher>): number | null {
    const revision = this.#toldRevision;
    for (const { state, isDrained, next, options } of watchers) {
      if (state !== 'live' || !isDrained || next > revision + 1) return null;
      if (options.startRevision > revision) return null;
    }
    return revision;
  }

  /**
   * Tells those who have not heard of the newest changes yet, and reads so many changes for those who
   * are behind; true when it should be called again.
   */
  step(changesMax: number = STEP_CHANGES): boolean {
    this.#tellLive();
    this.#reading ??= this.#begin();
    if (this.#reading !== null) this.#readOn(this.#reading, changesMax);
    this.#hasWork = this.#toLive.revision !== null || this.#behind.size > 0;
    return this.#hasWork;
  }

  /** Nobody is told anything any more: the store may be closed now. */
  close(): void {
    this.#machine.changes(null);
    this.#behind.clear();
    this.#reading = null;
  }

  // -------------------------------------------------------------------------- the present

  #changed(changes: readonly Change[] | null): void {
    const before = this.#revision;
    this.#revision = changes?.at(-1)?.revision.main ?? this.#machine.store.revision;
    const waiting = this.#toLive.waiting + (changes?.length ?? 0);
    if (changes === null || waiting > this.#liveChangesMax) this.#skipAfter ??= before;
    else if (this.#skipAfter === null) this.#toLive.add(changes);
    this.#tellLive();
    if (this.#toLive.revision !== null) this.#askForWork();
  }

  /** The store's content is another one, of a later time; where its changes begin, nobody knows. */
  #restored(): void {
    if (this.#reading !== null) this.#breakOff(this.#reading);
    this.#changed(null);
  }

  /** Live watchers know everything up to here. */
  get #toldRevision(): number {
    const { revision } = this.#toLive;
    return revision === null ? this.#revision : revision - 1;
  }

  #tellLive(): void {
    const isOver = this.#tell(this.#toLive);
    if (!isOver || this.#skipAfter === null) return;
    const next = this.#skipAfter + 1;
    this.#skipAfter = null;
    for (const watcher of this.#watchers) {
      if (watcher.state !== 'live') continue;
      watcher.next = Math.max(watcher.next, next);
      if (watcher.next <= this.#revision) this.#fallBehind(watcher);
    }
  }

  /** True when everybody was told. */
  #tell(some: FanOut): boolean {
    const isOver = some.run(this.#toldMax) > 0;
    if (this.#queued.isExceeded) this.#relieve(some.told);
    return isOver;
  }

  /** The history has what others than those of this revision wait with. They read it when they come to it. */
  #relieve(told: number): void {
    for (const watcher of this.#watchers) {
      const { firstSpare } = watcher;
      if (firstSpare === null || firstSpare === told) continue;
      watcher.giveBack();
      if (watcher.state !== 'ended') this.#filled(watcher, firstSpare);
      if (this.#queued.bytes * 2 <= this.#queued.max) return;
    }
    this.#dropSurplus(told);
  }

  /** Very many watches of a slow consumer may keep a revision each, which is too much together. */
  #dropSurplus(told: number): void {
    const surplus = this.#queued.surplus();
    if (surplus.size === 0) return;
    for (const watcher of this.#watchers) {
      const { firstQueued } = watcher;
      if (firstQueued === null || firstQueued.revision === told) continue;
      if (!surplus.has(firstQueued)) continue;
      watcher.drop();
      if (watcher.state !== 'ended') this.#filled(watcher, firstQueued.revision);
    }
  }

  /** A queue without room for this revision: its watcher reads on from there. */
  #filled(watcher: Watcher, revision: number): void {
    watcher.state = 'full';
    watcher.next = revision;
    this.#behind.delete(watcher);
  }

  // -------------------------------------------------------------------------- the past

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

  /** Whose turn it is; the last in line from now on. */
  #takeTurn(): Watcher | undefined {
    for (const watcher of this.#behind) {
      this.#behind.delete(watcher);
      if (!this.#isOver(watcher)) {
        this.#behind.add(watcher);
        return watcher;
      }
      watcher.ready(watcher);
    }
    return undefined;
  }

  /** All who lack nothing before it read together with the one whose turn it is. */
  #begin(): Reading | null {
    const first = this.#takeTurn();
    if (first === undefined) return null;
    const watchers = [...this.#behind].filter(watcher => watcher.next >= first.next);
    for (const watcher of watchers) watcher.state = 'reading';
    return { watchers, from: { main: first.next, sub: 0 }, isCut: false };
  }

  #readOn(reading: Reading, changesMax: number): void {
    if (this.#toReading.revision === null && !this.#read(reading, changesMax)) {
      return this.#breakOff(reading);
    }
    if (!this.#tell(this.#toReading) || reading.isCut) return;
    this.#finish(reading.watchers, reading.from.main - 1);
  }

  /** False when a compaction has overtaken it. */
  #read(reading: Reading, changesMax: number): boolean {
    const { from } = reading;
    if (from.main < this.#machine.store.compactRevision) return false;
    const { changes, next } = this.#machine.history(from, this.#revision, changesMax);
    reading.from = next ?? { main: this.#revision + 1, sub: 0 };
    reading.isCut = next !== null && next.main === changes.at(-1)?.revision.main;
    this.#toReading.add(changes, reading.isCut);
    return true;
  }

  /** They have been told everything up to there, but for those whose queue was full before. */
  #finish(watchers: readonly Watcher[], upTo: number): void {
    this.#reading = null;
    for (const watcher of watchers) {
      if (watcher.state !== 'reading') continue;
      watcher.next = Math.max(watcher.next, upTo + 1);
      watcher.state = watcher.next > this.#revision ? 'live' : 'behind';
      if (watcher.state === 'live') this.#behind.delete(watcher);
    }
  }

  /** In the middle of a revision, of which the rest may be gone. */
  #breakOff({ watchers, from }: Reading): void {
    const revision = this.#toReading.revision ?? from.main;
    this.#toReading.clear();
    this.#finish(watchers, revision - 1);
  }

  /** Ends a watch that lacks compacted changes. The compacted revision itself can still be read. */
  #isOver(watcher: Watcher): boolean {
    const { compactRevision } = this.#machine.store;
    if (watcher.next >= compactRevision) return false;
    watcher.state = 'ended';
    watcher.compactRevision = compactRevision;
    this.#index.remove(watcher);
    return true;
  }
}

function nothing(): void {}
