// Snapshots that this node makes: when enough was applied since the last one, so that the log can
// be compacted (§5.1 of the dissertation), and when a follower needs one that no file holds.
//
//   machine in memory   writes a file, then the log before it may go
//   durable machine     its own flushed state is the snapshot; a file is made for followers only
//
// One is made at a time, a few pieces a turn.

import type { Clock } from '../../../base/clock.ts';
import { KontikiError } from '../../../base/errors.ts';
import { Pace } from '../../../base/pace.ts';
import { assert } from '../../raft/assert.ts';
import { isSameMark } from '../../raft/extensions/marks.ts';
import type { Input } from '../../raft/io.ts';
import { membersOf } from '../../raft/quorum.ts';
import type { LogIndex, SnapshotMeta } from '../../raft/types.ts';
import { isFull, type LogStore, type SnapshotWriter } from '../../storage/log-store.ts';
import type { Applier } from '../apply/applier.ts';
import type { DriverEvents, DriverLimits } from '../driver-types.ts';
import { storageError } from '../errors.ts';
import type { ClosingSnapshot, Machine } from '../machine.ts';
import { SnapshotBackoff } from './backoff.ts';

/** Replaying this many entries takes only a few milliseconds, so a snapshot that is this close counts as recent. */
const RECENT_ENTRIES = 1000;
/** A durable machine's file waits this long for a follower, such as the other members of a restored cluster. */
const UNUSED_MS = 30_000;

export interface MakerHost {
  step(input: Input): void;
  /** The core's log begins after this index. */
  compactedIndex(): LogIndex;
  /** A peer's snapshot is being written here: its partial file must stay. */
  isReceiving(): boolean;
  fail(error: KontikiError): void;
}

/** Makes this node's snapshots, to compact the log or for a follower that needs one. */
export class SnapshotMaker {
  readonly #machine: Machine;
  readonly #store: LogStore;
  readonly #clock: Clock;
  readonly #limits: DriverLimits;
  readonly #events: DriverEvents;
  readonly #applier: Applier;
  readonly #host: MakerHost;
  readonly #backoff: SnapshotBackoff;
  #lastIndex: LogIndex;
  /** The size of the log after its last compaction. */
  #compactedBytes = 0;
  /** The size of the last snapshot written by this node. Larger snapshots are taken less often. */
  #imageBytes = 0;
  #taking = false;
  /** Resolves when the snapshot that is being taken is complete, or has failed. */
  #taken: Promise<void> | null = null;
  #isWanted = false;
  /** The file that is being written; all requests for a snapshot share it. */
  #writing: Promise<SnapshotMeta | null> | null = null;
  /** A follower found the file of this index damaged, either on this node's disk or in transit. */
  #damagedIndex: LogIndex = 0;
  #unusedSince: number | null = null;
  #isRemoving = false;
  #stopped = false;

  constructor(
    parts: {
      readonly machine: Machine;
      readonly store: LogStore;
      readonly clock: Clock;
      readonly limits: DriverLimits;
      readonly events: DriverEvents;
      readonly applier: Applier;
      readonly lastIndex: LogIndex;
    },
    host: MakerHost,
  ) {
    this.#machine = parts.machine;
    this.#store = parts.store;
    this.#clock = parts.clock;
    this.#limits = parts.limits;
    this.#events = parts.events;
    this.#applier = parts.applier;
    this.#lastIndex = parts.lastIndex;
    this.#host = host;
    this.#backoff = new SnapshotBackoff(parts.clock, parts.events);
  }

  appliedTo(index: LogIndex): void {
    if (this.#taking || !this.#isDue(index)) return;
    if (this.#stopped || this.#applier.restoring) return;
    if (!this.#backoff.isActive && this.#machine.isReadyForSnapshot?.() === false) return;
    this.#taking = true;
    this.#taken = this.#take().catch(error => this.#failed(error));
  }

  /** Ends applying, and saves the final state, so that the next start replays nothing. */
  async takeLast({ keepsLogAfter }: ClosingSnapshot): Promise<void> {
    const applier = this.#applier;
    applier.isHeld = true;
    await applier.settled();
    await this.#taken;
    await this.#writing;
    const hasState =
      !applier.restoring && !applier.isRebuilding && !applier.isStalled && !applier.lacksState;
    if (!hasState || this.#stopped || this.#machine.applied.index <= this.#lastIndex) return;
    if (keepsLogAfter === null) return this.#takeOne();
    const newest = this.#store.newestSnapshot;
    if (newest?.last.index === keepsLogAfter) await this.#compact(newest);
    await this.#writeFile();
  }

  /** Requests a snapshot without waiting for snapshotCount, unless the last one is recent. */
  takeSoon(): void {
    this.#isWanted = true;
  }

  /**
   * Gives back the disk space of all entries that a durable machine has flushed, and of its snapshot files. The entries
   * for slow followers stay in memory only. A failure stops the node.
   */
  async releaseLog(): Promise<void> {
    try {
      const durable = await this.#machine.flush();
      if (this.#stopped || this.#logDependsOnFile) return;
      if (this.#applier.restoring || this.#applier.lacksState) return;
      // A snapshot in flight that found nothing left to compact would write a file instead.
      const isAhead = !this.#taking && durable.index > this.#lastIndex;
      if (isAhead) await this.#compact(this.#applier.metaAt(durable));
      if (!this.#stopped) await this.#store.releaseCompacted?.();
      this.#compactedBytes = this.#store.logBytes;
      if (!this.#stopped) await this.#removeOld({ keepsNewest: false });
    } catch (error) {
      this.#failed(error);
    }
  }

  /** Deletes the file of a durable machine once it is installed or sent. It is as large as the state. */
  sweep(now: number, isSending: boolean): void {
    const file = isSending || this.#isRemoving ? null : this.#redundantFile;
    this.#unusedSince = file === null ? null : (this.#unusedSince ?? now);
    if (file === null) return;
    if (now - this.#unusedSince! < UNUSED_MS && membersOf(file.config).length > 1) return;
    const isFlushed = this.#machine.durable.index >= file.last.index;
    if (!isFlushed && this.#machine.isReadyForSnapshot?.() === false) return;
    this.#isRemoving = true;
    this.#removeRedundant(isFlushed).catch(error => this.#failed(error));
  }

  async #removeRedundant(isFlushed: boolean): Promise<void> {
    if (!isFlushed) await this.#machine.flush();
    if (this.#redundantFile !== null) await this.#removeOld({ keepsNewest: false });
    this.#isRemoving = false;
  }

  /** The newest file, if a working durable machine has applied all that it holds. */
  get #redundantFile(): SnapshotMeta | null {
    if (this.#stopped || this.#logDependsOnFile) return null;
    const { restoring, isRebuilding, isStalled, lacksState } = this.#applier;
    if (restoring || isRebuilding || isStalled || lacksState) return null;
    const file = this.#store.newestSnapshot;
    return file !== null && file.last.index <= this.#machine.applied.index ? file : null;
  }

  #isDue(index: LogIndex): boolean {
    if (this.#isWanted && index - this.#lastIndex >= RECENT_ENTRIES) return true;
    if ((this.#machine.obsoleteIndex ?? 0) > this.#lastIndex) return true;
    const { snapshotCount, snapshotBytes } = this.#limits;
    if (index - this.#lastIndex >= snapshotCount) return true;
    const bytes = this.#store.logBytes - this.#compactedBytes;
    // A durable machine only has to flush, however large the last copy for a follower was.
    const imageBytes = this.#logDependsOnFile ? this.#imageBytes : 0;
    return bytes >= Math.max(snapshotBytes, imageBytes) && index > this.#lastIndex;
  }

  /** Records that a received snapshot was installed. */
  restored(meta: SnapshotMeta): void {
    this.#lastIndex = Math.max(this.#lastIndex, meta.last.index);
  }

  /** Records that a follower found the snapshot at this index damaged, so that it is not sent again. */
  markDamaged(index: LogIndex): void {
    this.#damagedIndex = index;
  }

  /** The index of the snapshot that is known to be damaged; 0 if none is. */
  get damagedIndex(): LogIndex {
    return this.#damagedIndex;
  }

  /** Whether a follower can catch up from this snapshot: the local log continues where it ends. */
  isUseful(meta: SnapshotMeta): boolean {
    // A file beyond this node's state may hold entries that a majority has lost. No leadership mark can detect that
    // yet.
    const reached = Math.max(this.#machine.applied.index, this.#host.compactedIndex());
    // If no new snapshot can be made, an old one serves.
    if (!this.#backoff.isActive && this.#machine.isSnapshotStale?.(meta.last.index)) return false;
    return meta.last.index <= reached && this.#isWorthKeeping(meta);
  }

  #isWorthKeeping(meta: SnapshotMeta): boolean {
    const { last } = meta;
    if (this.#applier.lacksState || this.#isOfOtherHistory(meta)) return false;
    return last.index >= this.#host.compactedIndex() && last.index !== this.#damagedIndex;
  }

  /** Detects a snapshot of another history, left over when a backup was put back. Its index may fit by chance. */
  #isOfOtherHistory({ last, marks }: SnapshotMeta): boolean {
    const inFile = marks?.at(-1);
    if (inFile === undefined) return false;
    const applied = this.#applier.metaAt(last).marks?.at(-1);
    return applied !== undefined && !isSameMark(inFile, applied);
  }

  /** Writes a snapshot for a follower that no existing file can serve; null if none can be made now. */
  async makeForFollower(): Promise<SnapshotMeta | null> {
    // A node that has lost its state can make no snapshot, and must not delete its damaged one yet.
    if (this.#applier.lacksState) return null;
    // A leader that has just restarted may have applied nothing yet.
    if (this.#machine.applied.index === 0) return null;
    // Useless files go first, to make room for the new one.
    await this.#removeOld();
    const meta = await this.#writeFile();
    if (meta === null || this.#stopped) return null;
    if (this.#logDependsOnFile) await this.#compact(meta);
    return meta;
  }

  stop(): void {
    this.#stopped = true;
  }

  async #take(): Promise<void> {
    await this.#takeOne();
    this.#taking = false;
  }

  async #takeOne(): Promise<void> {
    const durable = await this.#machine.flush();
    if (this.#stopped) return;
    const isDurable = durable.index > this.#lastIndex;
    const meta = isDurable ? this.#applier.metaAt(durable) : await this.#writeFile();
    if (meta !== null) await this.#compact(meta);
  }

  /** Compacts the log up to `meta`, whose state must be durable. */
  async #compact(meta: SnapshotMeta): Promise<void> {
    if (this.#stopped || meta.last.index <= this.#lastIndex) return;
    const inFile = this.#store.newestSnapshot?.last.index ?? 0;
    assert(
      meta.last.index <= Math.max(this.#machine.durable.index, inFile),
      'the log is compacted only up to a state that is flushed, or in a file',
    );
    this.#lastIndex = meta.last.index;
    this.#isWanted = false;
    this.#applier.forgetBefore(meta.last.index);
    const { obsoleteIndex = 0 } = this.#machine;
    this.#host.step({ kind: 'snapshotTaken', meta, ...(obsoleteIndex > 0 && { obsoleteIndex }) });
    await this.#store.compact(meta, this.#host.compactedIndex() + 1);
    this.#compactedBytes = this.#store.logBytes;
    this.#events.log?.('info', `log compacted up to index ${meta.last.index}`);
    if (!this.#stopped) await this.#removeOld();
  }

  /** Whether the log depends on a snapshot file, as it does for an in-memory machine. */
  get #logDependsOnFile(): boolean {
    return this.#machine.durable.index === 0;
  }

  /** Deletes old snapshot files. The newest is kept as long as a follower could catch up from it. */
  async #removeOld({ keepsNewest } = { keepsNewest: true }): Promise<void> {
    if (this.#host.isReceiving() || this.#writing !== null) return;
    // The log continues from a received snapshot that is not installed yet; another may be queued after it.
    if (this.#host.compactedIndex() > this.#machine.applied.index) return;
    const newest = this.#store.newestSnapshot;
    // A received file may be newer than the one that the log depends on.
    if (this.#logDependsOnFile && newest?.last.index !== this.#lastIndex) return;
    if (this.#logDependsOnFile && this.#isOfOtherHistory(newest!)) return;
    // A received file may be complete while the core has not been told of it yet.
    const mayGo = !keepsNewest && (newest?.last.index ?? 0) <= this.#machine.durable.index;
    const stays =
      newest !== null && (this.#logDependsOnFile || (!mayGo && this.#isWorthKeeping(newest)));
    await this.#store.removeSnapshotsExcept(stays ? newest.last : null);
  }

  /** Writes a file of the present state; null when none can be made now, and the request has to be repeated. */
  #writeFile(): Promise<SnapshotMeta | null> {
    this.#writing ??= this.#writeNewFile().finally(() => {
      this.#writing = null;
    });
    return this.#writing;
  }

  async #writeNewFile(): Promise<SnapshotMeta | null> {
    while (this.#applier.isMidBatch) {
      if (!(await this.#applier.settled())) throw new Error('stopped before a snapshot was made');
    }
    const { index } = this.#machine.applied;
    const newest = this.#store.newestSnapshot;
    // Check this before snapshot() is called, which holds resources until its content is read.
    const isThere = newest?.last.index === index && !this.#isOfOtherHistory(newest);
    if (isThere && index !== this.#damagedIndex) return newest;
    if (this.#applier.restoring || this.#applier.isStalled || this.#backoff.isActive) return null;
    let meta: SnapshotMeta;
    try {
      const image = this.#machine.snapshot();
      meta = this.#applier.metaAt(image.last);
      await this.#writeImage(meta, image.content());
    } catch (error) {
      if (isFull(error)) this.#backoff.diskFull(`a snapshot of the state at index ${index}`);
      else if (isEncodingError(error)) this.#backoff.encodingFailed(error.message);
      // A machine that has stalled has closed its files.
      else if (!this.#applier.isStalled) throw error;
      return null;
    }
    this.#backoff.reset();
    if (index === this.#damagedIndex) this.#damagedIndex = 0;
    return meta;
  }

  async #writeImage(meta: SnapshotMeta, content: AsyncIterable<Uint8Array>): Promise<void> {
    const pace = new Pace(this.#clock);
    let writer: SnapshotWriter | null = null;
    let bytes = 0;
    try {
      for await (const piece of content) {
        bytes += piece.length;
        // The file is created inside the loop, because leaving the loop releases the image, also on an error.
        writer ??= await this.#store.createSnapshot(meta);
        if (this.#stopped) break;
        await writer.write(piece);
        if (pace.isDue) await pace.turn();
      }
      writer ??= await this.#store.createSnapshot(meta);
      if (this.#stopped) await writer.abort();
      else await writer.finish();
      this.#imageBytes = bytes;
    } catch (error) {
      const tidied = writer?.abort();
      // A failure that stops the node must do so at once, without waiting for the file's removal.
      if (isFull(error) || isEncodingError(error)) await tidied;
      else tidied?.catch(() => {});
      throw error;
    }
  }

  #failed(error: unknown): void {
    if (!this.#stopped) this.#host.fail(storageError(error));
  }
}

/** Whether the user's state machine could not encode its state. The disk is not at fault. */
function isEncodingError(error: unknown): error is KontikiError {
  return error instanceof KontikiError && error.code === 'INVALID_STATE';
}
