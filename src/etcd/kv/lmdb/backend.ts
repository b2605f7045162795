// The tables in LMDB: for servers. Writes go into an overlay in memory that reads look into first;
// the overlay is written to LMDB as one transaction when it is old or large enough, on LMDB's own
// thread. LMDB thus always holds the state of some commit(), at most a little behind, and the Raft
// log has what it lacks. Nothing here waits for a disk on the thread that applies commands.

import type { Timer } from '../../../core/base/clock.ts';
import type { Stopwatch } from '../../../core/base/stopwatch.ts';
import {
  type Backend,
  BackendError,
  type BackendSize,
  type Count,
  type Position,
  type Replacement,
  type Snapshot,
  type Table,
} from '../backend/backend.ts';
import type { Cursor } from '../backend/cursor.ts';
import { LayeredView, Overlay } from '../backend/overlay.ts';
import {
  adoptBuilding,
  discardBuilding,
  type EnvironmentOptions,
  LmdbEnvironment,
  openBuilding,
  openNewest,
} from './environment.ts';
import { writeFailure } from './failures.ts';
import type { DatabaseHost } from './host.ts';
import { LiveCopy } from './live-copy.ts';
import { LmdbReplacement } from './replacement.ts';
import type { LmdbView } from './view.ts';

export interface LmdbOptions {
  /** How long a commit may wait before it is written. */
  readonly flushIntervalMs?: number;
  /** Pending changes that start a write at once. */
  readonly flushChangesMax?: number;
  /** The address space reserved for the file. A larger file has to be remapped as it grows. */
  readonly mapBytes?: number;
  /** The number of LMDB read transactions that snapshots may hold before the backend refuses further long reads. */
  readonly heldStatesMax?: number;
  /** A group of more changes than this is written in parts. */
  readonly partChangesMax?: number;
  /** The bytes that a defragmentation copies in one step. */
  readonly copyChunkBytes?: number;
  /** Opens a database in which an earlier read has found damage, to read its intact records. */
  readonly acceptsDamage?: boolean;
}

/** Each write costs two syncs and a page for each changed key, on the disk that the log waits for. */
const FLUSH_INTERVAL_MS = 500;
/** The part of the interval by which a write may come early. */
const FLUSH_JITTER = 0.5;
const FLUSH_BYTES_MAX = 4 * 1024 * 1024;
/**
 * The pending changes that trigger a write. Lower values cost throughput: with 1536 (and layers of 6144), LMDB fell
 * behind and random puts took twice the main thread's time.
 */
const FLUSH_CHANGES_MAX = 4096;
/**
 * When the disk is behind, changes queue up in layers, so that no single turn has to hand all of them to LMDB. Each
 * layer adds a lookup to every read, so layers grow with the queue, up to this factor.
 */
const LAYER_GROWTH_MAX = 16;
export const MAP_BYTES = 64 * 1024 ** 3;
/** Each read transaction takes 64 bytes of LMDB's reader table, which every write scans. */
const HELD_STATES_MAX = 4096;
/**
 * Read transactions reserved for uses that can't be refused: the newest state, a long command's view, and Raft
 * snapshots.
 */
const RESERVED_STATES = 64;

/**
 * A group of changes above these limits is written in parts, so that no command has to hold all its changes in memory.
 */
const PART_CHANGES_MAX = 16_384;
const PART_BYTES_MAX = 16 * 1024 * 1024;

const COPY_CHUNK_BYTES = 1024 * 1024;

interface Layer {
  readonly changes: Overlay;
  /** The last commit in it; null when it ends in the middle of a group. */
  readonly at: Position | null;
  readonly commits: number;
}

interface Waiter {
  readonly commit: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class LmdbBackend implements Backend {
  readonly #host: DatabaseHost;
  readonly #directory: string;
  readonly #flushIntervalMs: number;
  readonly #flushChangesMax: number;
  readonly #heldStatesMax: number;
  readonly #partChangesMax: number;
  readonly #copyChunkBytes: number;
  readonly #options: EnvironmentOptions;
  #environment: LmdbEnvironment;
  #base: LmdbView;
  /** The open layer, which receives new changes. */
  #active = new Overlay();
  /** Closed layers waiting for the current write to finish, oldest first. */
  #waiting: Layer[] = [];
  /** Changes that are being written now; null when none are. */
  #writing: Overlay | null = null;
  #view: LayeredView;

  /** The last commit() that is on disk. */
  #durable: Position;
  #committed: Position;
  /** The number of commits so far. Commits are counted because a position may repeat. */
  #commits = 0;
  #durableCommits = 0;
  /** Whether there are writes since the last commit(). */
  #hasUncommitted = false;
  /** How many changes #active had at the last commit, and their bytes. */
  #committedChanges = 0;
  #committedBytes = 0;
  #waiters: Waiter[] = [];
  #timer: Timer | null = null;
  #failure: BackendError | null = null;
  #isClosed = false;
  #isAborted = false;
  #stopwatch: Stopwatch | null = null;
  #onDamage: ((error: BackendError) => void) | null = null;
  /** Resolves when the environments that were replaced are closed and removed. */
  #retiring: Promise<unknown> = Promise.resolve();
  #isReplacing = false;
  #defragmenting: Promise<void> | null = null;
  #copy: LiveCopy | null = null;
  /** Whether the file holds only a part of a group of changes. */
  #hasPartialGroup = false;
  /** Set while a defragmentation waits for the file to be idle at a commit. */
  #onHeld: (() => void) | null = null;
  /** No layer is written while a defragmentation switches files. Changes wait in memory, as for a slow disk. */
  #isHeld = false;

  constructor(host: DatabaseHost, directory: string, options: LmdbOptions = {}) {
    this.#host = host;
    this.#directory = directory;
    this.#flushIntervalMs = options.flushIntervalMs ?? FLUSH_INTERVAL_MS;
    this.#flushChangesMax = options.flushChangesMax ?? FLUSH_CHANGES_MAX;
    this.#heldStatesMax = options.heldStatesMax ?? HELD_STATES_MAX;
    this.#partChangesMax = options.partChangesMax ?? PART_CHANGES_MAX;
    this.#copyChunkBytes = options.copyChunkBytes ?? COPY_CHUNK_BYTES;
    const viewsMax = this.#heldStatesMax + RESERVED_STATES;
    // A snapshot may still read an environment that was replaced, and its damage is of no consequence.
    const onDamage = (error: BackendError) =>
      error === this.#environment.damage && this.#onDamage?.(error);
    this.#options = { host, mapBytes: options.mapBytes ?? MAP_BYTES, viewsMax, onDamage };
    this.#environment = openNewest(directory, this.#options, options.acceptsDamage);
    this.#base = this.#environment.view();
    this.#view = new LayeredView([this.#active], this.#base);
    this.#durable = this.#environment.position();
    this.#committed = this.#durable;
  }

  get durable(): Position {
    return this.#durable;
  }

  get pendingBytes(): number {
    let bytes = this.#active.bytes + (this.#writing?.bytes ?? 0);
    for (let i = 0; i < this.#waiting.length; i++) bytes += this.#waiting[i]!.changes.bytes;
    return bytes;
  }

  get isAtSnapshotLimit(): boolean {
    return this.#environment.views >= this.#heldStatesMax;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.#view.get(table, key);
  }

  peek(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.#view.peek(table, key);
  }

  scan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    return this.#view.scan(table, from, to);
  }

  peekScan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    return this.#view.peekScan(table, from, to);
  }

  count(table: Table, from: Uint8Array, to: Uint8Array | null, max: number): Count {
    return this.#view.count(table, from, to, max);
  }

  reportDamage(error: BackendError): void {
    this.#view.reportDamage(error);
  }

  put(table: Table, key: Uint8Array, value: Uint8Array, isNew: boolean): void {
    this.#active.put(table, key, value, isNew);
    this.#changed();
  }

  remove(table: Table, key: Uint8Array): void {
    this.#active.remove(table, key);
    this.#changed();
  }

  commit(at: Position): void {
    const failure = this.#failure ?? this.#environment.damage;
    if (failure !== null) throw failure;
    this.#hasUncommitted = false;
    this.#committed = at;
    this.#commits++;
    const { changes, bytes } = this.#active;
    this.#committedChanges = changes;
    this.#committedBytes = bytes;
    if (this.#writing !== null) {
      if (changes >= this.#layerChangesMax()) this.#closeLayer(at);
      this.#prepareNext();
    } else this.#scheduleWrite();
  }

  flush(): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    if (this.#durableCommits === this.#commits) return Promise.resolve();
    const done = new Promise<void>((resolve, reject) => {
      this.#waiters.push({ commit: this.#commits, resolve, reject });
    });
    if (this.#writing === null) this.#startWriting();
    return done;
  }

  snapshot(): Snapshot {
    const layers = [this.#active.freeze(), ...this.#closedLayers()];
    return new LmdbSnapshot(layers, this.#base, this.#environment);
  }

  async replace(): Promise<Replacement> {
    this.#isReplacing = true;
    if (this.#defragmenting !== null) await this.#defragmentationEnded();
    const building = openBuilding(this.#directory, this.#options);
    return new LmdbReplacement(building, {
      finish: async switched =>
        this.#adopt(await adoptBuilding(this.#host, this.#directory), switched),
      abandon: () => {
        this.#isReplacing = false;
        discardBuilding(this.#host, this.#directory);
      },
    });
  }

  defragment(onProgress: (copiedBytes: number) => void = () => {}): Promise<void> {
    this.#defragmenting ??= this.#defragment(onProgress).finally(() => {
      this.#defragmenting = null;
    });
    return this.#defragmenting;
  }

  timeCommits(stopwatch: Stopwatch): void {
    this.#stopwatch = stopwatch;
  }

  onDamage(listener: (error: BackendError) => void): void {
    this.#onDamage = listener;
  }

  size(): BackendSize {
    return this.#environment.sizes();
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#defragmenting !== null) await this.#defragmentationEnded();
    try {
      if (this.#hasUncommitted) this.#abort();
      else await this.flush();
    } finally {
      this.#stopTimer();
      this.#base.release();
      await this.#environment.release();
      await this.#retiring;
    }
  }

  /** A replacement has no free pages either, so it makes a defragmentation pointless. */
  get #mayDefragment(): boolean {
    if (this.#failure !== null) throw this.#failure;
    return !this.#isClosed && !this.#isReplacing;
  }

  async #defragment(onProgress: (copiedBytes: number) => void): Promise<void> {
    if (!this.#mayDefragment) return;
    const copy = new LiveCopy(this.#directory, this.#options, this.size().inUseBytes);
    this.#copy = copy;
    let isCopied = false;
    try {
      while (!copy.isComplete && this.#mayDefragment) {
        await copy.step(this.#base, this.#copyChunkBytes);
        onProgress(copy.copiedBytes);
      }
      if (this.#mayDefragment) await this.#holdWrites();
      if (!this.#mayDefragment) return;
      await copy.finish(this.#durable);
      isCopied = true;
      await this.#switchToCopy();
    } finally {
      this.#copy = null;
      this.#resumeWrites();
      if (!isCopied) await copy.abandon();
    }
  }

  /** Resolves when the file is idle at a commit, or when the defragmentation has to end. */
  #holdWrites(): Promise<void> {
    return new Promise(resolve => {
      this.#onHeld = resolve;
      this.#holdIfWanted();
    });
  }

  #holdIfWanted(): void {
    if (this.#onHeld === null || this.#writing !== null || this.#hasPartialGroup) return;
    this.#isHeld = true;
    this.#onHeld();
  }

  #resumeWrites(): void {
    this.#onHeld = null;
    // After a failure nothing may be written any more.
    if (!this.#isHeld || this.#failure !== null) return;
    this.#isHeld = false;
    this.#writeNext();
  }

  /** Both files hold the same state, so a crash may leave either. */
  async #switchToCopy(): Promise<void> {
    try {
      this.#openState(await adoptBuilding(this.#host, this.#directory));
      this.#renewView();
    } catch (cause) {
      // The next start may choose the copy, so the old file must not get ahead of it.
      this.#fail(cause);
      throw this.#failure;
    }
    this.#resumeWrites();
    await this.#retiring;
  }

  async #defragmentationEnded(): Promise<void> {
    this.#onHeld?.();
    await this.#defragmenting?.catch(() => {});
  }

  get #isUrgent(): boolean {
    const { changes, bytes } = this.#active;
    return this.#waiters.length > 0 || changes >= this.#flushChangesMax || bytes >= FLUSH_BYTES_MAX;
  }

  #changed(): void {
    this.#hasUncommitted = true;
    const { changes, bytes } = this.#active;
    const isLarge = changes - this.#committedChanges >= this.#partChangesMax;
    if (!isLarge && bytes - this.#committedBytes < PART_BYTES_MAX) return;
    this.#closeLayer(null);
    if (this.#writing === null) this.#startWriting();
  }

  #startWriting(): void {
    this.#stopTimer();
    if (this.#isHeld) return;
    if (this.#waiting.length === 0) {
      // Only a group that spans several turns can be unfinished here.
      if (this.#hasUncommitted && this.#active.changes === 0) return;
      this.#closeLayer(this.#hasUncommitted ? null : this.#committed);
    }
    const layer = this.#waiting.shift()!;
    const { changes, at } = layer;
    this.#writing = changes;
    this.#stopwatch?.start();
    const environment = this.#environment;
    const finish = () => {
      if (environment !== this.#environment) return;
      environment.checkPlace();
      this.#finishWriting(layer);
    };
    const isPart = at === null;
    (isPart ? environment.writePart(changes, this.#base) : environment.write(changes, at))
      .then(finish)
      .catch((cause: unknown) => {
        // Damage to an environment that was replaced meanwhile is of no consequence.
        if (environment === this.#environment || cause !== environment.damage) this.#fail(cause);
      });
    this.#prepareNext();
  }

  #prepareNext(): void {
    const [next] = this.#waiting;
    if (next !== undefined && next.at !== null) this.#environment.prepare(next.changes, next.at);
  }

  #finishWriting({ changes, at, commits }: Layer): void {
    if (this.#isAborted) return;
    this.#stopwatch?.stop();
    const old = this.#base;
    this.#base = this.#environment.view();
    old.release();
    this.#writing = null;
    this.#renewView();
    this.#copy?.written(changes);
    this.#hasPartialGroup = at === null;
    if (at !== null) this.#becameDurable(at, commits);
    this.#holdIfWanted();
    this.#writeNext();
  }

  #writeNext(): void {
    if (this.#waiting.length > 0) return this.#startWriting();
    if (this.#commits !== this.#durableCommits) this.#scheduleWrite();
  }

  /**
   * A write slows the member's log for a moment. All members apply a command at about the same time, so with a fixed
   * delay they would all be slow at once. With a random one, the others usually form a quorum meanwhile.
   */
  #scheduleWrite(): void {
    if (this.#isUrgent) return this.#startWriting();
    if (this.#timer !== null) return;
    const delayMs = this.#flushIntervalMs * (1 - FLUSH_JITTER * this.#host.random());
    this.#timer = this.#host.background.after(delayMs, () => this.#startWriting());
  }

  /** The number of changes at which the active layer is closed. */
  #layerChangesMax(): number {
    const growth = Math.min(LAYER_GROWTH_MAX, Math.max(1, this.#waiting.length));
    return this.#flushChangesMax * growth;
  }

  #closeLayer(at: Position | null): void {
    this.#waiting.push({ changes: this.#active, at, commits: this.#commits });
    this.#beginLayer();
    this.#renewView();
  }

  #beginLayer(): void {
    this.#active = new Overlay();
    this.#committedChanges = 0;
    this.#committedBytes = 0;
  }

  /** Returns the closed layers, newest first. */
  #closedLayers(): Overlay[] {
    const layers = this.#waiting.map(({ changes }) => changes).reverse();
    if (this.#writing !== null) layers.push(this.#writing);
    return layers;
  }

  #renewView(): void {
    this.#view = new LayeredView([this.#active, ...this.#closedLayers()], this.#base);
  }

  #becameDurable(at: Position, commits: number): void {
    this.#durable = at;
    this.#durableCommits = commits;
    const done = this.#waiters.filter(waiter => waiter.commit <= commits);
    this.#waiters = this.#waiters.filter(waiter => waiter.commit > commits);
    for (const waiter of done) waiter.resolve();
  }

  /** A write that failed may or may not be on the disk: nothing after it can be trusted. */
  #fail(cause: unknown): void {
    this.#failure = this.#environment.damage ?? writeFailure(this.#host, this.#directory, cause);
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) waiter.reject(this.#failure);
    this.#onHeld?.();
  }

  /** Rejects all pending flushes. A write in progress continues, but its result is ignored. */
  #abort(): void {
    this.#isAborted = true;
    const waiters = this.#waiters;
    this.#waiters = [];
    const error = new BackendError('closed in the middle of a group of changes');
    for (const waiter of waiters) waiter.reject(error);
  }

  #stopTimer(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /**
   * Switches to the newly built environment and discards the old one's pending changes. All of this happens in one
   * turn, so that no commit, read or write completion sees a mix of old and new contents.
   */
  #adopt(path: string, switched: () => void): void {
    this.#openState(path);
    this.#stopTimer();
    this.#isReplacing = false;
    this.#hasPartialGroup = false;
    this.#beginLayer();
    this.#waiting = [];
    this.#writing = null;
    this.#renewView();
    this.#hasUncommitted = false;
    this.#committed = this.#environment.position();
    this.#becameDurable(this.#committed, this.#commits);
    switched();
  }

  /** Replaces the environment below the layers, and removes the old one. */
  #openState(path: string): void {
    const old = this.#environment;
    this.#environment = new LmdbEnvironment(path, { ...this.#options, isOurs: true });
    this.#base.release();
    this.#base = this.#environment.view();
    this.#retiring = Promise.all([this.#retiring, removeOld(old)]);
  }
}

/** A snapshot may still read the old files; they vanish from the disk when it closes them. */
async function removeOld(old: LmdbEnvironment): Promise<void> {
  try {
    await old.release();
    await old.host.files.rmTree(old.path);
  } catch {
    // This only wastes space until the next start, which removes old state directories.
  }
}

class LmdbSnapshot extends LayeredView implements Snapshot {
  readonly #base: LmdbView;
  readonly #environment: LmdbEnvironment;
  #isReleased = false;

  constructor(layers: readonly Overlay[], base: LmdbView, environment: LmdbEnvironment) {
    super(layers, base);
    this.#base = base;
    this.#environment = environment;
    base.use();
    environment.use();
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#base.release();
    // This may close an environment that was replaced; nobody waits for that.
    this.#environment.release().catch(() => {});
  }
}
