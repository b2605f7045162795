// Opens a data directory: takes its lock, checks its identity, recovers the log, and lists the snapshots.
//
//   identity       cluster id, node id, replica id, whether the node has had a log
//   followed       the recovered cluster that has replaced this node's, if any (recovery-record.ts)
//   condemned      why this data must never be used again, if so (data-loss-marker.ts)
//   diverged       why this node's history conflicts with its cluster's, if so (notes.ts)
//   answers        checksums of the state machine's recent results (notes.ts)
//   damaged-N/     the files of a former replica, after an automatic repair, perhaps with the file UNVERIFIED (set-aside.ts)
//   removed-N/     the files of a removed replica, after automatic membership has added the node again
//   salvaged-N/    the files that a recovery from damage has replaced (salvage/rewrite.ts)
//   lock           held while the store is open
//   log/           segments of the write-ahead log (log/segment.ts, log/recovery.ts)
//   snapshots/     snapshot files (snapshots/files.ts)

import type { Stopwatch } from '../../base/stopwatch.ts';
import type { LogId, LogIndex, NodeId, PersistentState, SnapshotMeta } from '../raft/types.ts';
import { derivedBirth } from '../wire/derived-identity.ts';
import { FORMATS_MIN } from '../wire/message.ts';
import { checkNoDataLossMarker, writeDataLossMarker } from './data-loss-marker.ts';
import type { Disk, DiskLock, Done } from './disk.ts';
import {
  type Adopts,
  checkIdentity,
  IDENTITY_FILE,
  readIdentity,
  type StoredIdentity,
  writeIdentity,
} from './identity.ts';
import { SECTOR_BYTES } from './log/batch.ts';
import { type RecoveredLog, recoverLog } from './log/recovery.ts';
import { ALIGN_BYTES_MAX, LOG_DIR } from './log/segment.ts';
import { Wal, type WalOptions } from './log/wal.ts';
import {
  DAMAGE_ADVICE,
  type Identity,
  isFull,
  type LogBatch,
  type LogStore,
  type NoteName,
  type Notes,
  type RecoveryRecord,
  type SnapshotReader,
  type SnapshotWriter,
  StorageError,
} from './log-store.ts';
import { readNotes, writeNote } from './notes.ts';
import { readRecoveryRecord, writeRecoveryRecord } from './recovery-record.ts';
import { findUnverified, hasSetAside, type UnverifiedFolders } from './set-aside.ts';
import { removeReceivedParts, SNAPSHOT_DIR, SnapshotFiles } from './snapshots/files.ts';

export interface LogStoreOptions {
  /**
   * The full size of a log segment; the first segments of a process are smaller. Larger segments roll over less often,
   * and smaller ones release disk space sooner.
   */
  readonly segmentBytes?: number;
  /** Every write begins at a multiple of this: the disk's page, at least a sector. */
  readonly alignBytes?: number;
  /** Entries before the newest compaction that a restart still returns, if they are on disk. */
  readonly trailingEntries?: number;
  /** Queued data is written and synced in batches of about this size. */
  readonly batchBytesTarget?: number;
}

export interface OpenLogStore {
  readonly disk: Disk;
  /** The identity for a new directory. An existing directory must match it, except for the ids in `adopts`. */
  readonly identity: Identity;
  readonly adopts?: Adopts;
  readonly options?: LogStoreOptions;
  /** Receives warnings for the operator, such as a truncated log tail or an ignored file. */
  readonly log?: (line: string) => void;
  /** Called with the directory locked if the log has no room to open. Then opening is tried again. */
  readonly makeRoom?: (() => Promise<void>) | undefined;
}

export const BATCH_BYTES_TARGET = 4 * 1024 * 1024;

export const LOG_DEFAULTS = {
  segmentBytes: 16 * 1024 * 1024,
  alignBytes: 4096,
  trailingEntries: 5000,
  batchBytesTarget: BATCH_BYTES_TARGET,
} satisfies WalOptions;

const LOCK = 'lock';

export async function openLogStore(request: OpenLogStore): Promise<FileLogStore> {
  const { disk } = request;
  const options = { ...LOG_DEFAULTS, ...request.options };
  checkOptions(options);
  const lock = await disk.lock(LOCK);
  try {
    const names = await disk.list('');
    await checkNoDataLossMarker(disk, names);
    const notes = await readNotes(disk, names);
    const stored = await claimDirectory(request);
    const { begun: _, ...identity } = stored;
    const recover = () => recoverFiles(request, options, stored);
    const files = await recover().catch(async error => {
      if (!isFull(error)) throw error;
      // Free space by deleting partly received snapshots: the log needs the room, and a peer can send them again.
      if (!(await removeReceivedParts(disk)) && request.makeRoom === undefined) throw error;
      await request.makeRoom?.();
      return recover();
    });
    return new FileLogStore({
      disk,
      identity,
      lock,
      notes,
      hasSetAside: hasSetAside(names),
      unverified: await findUnverified(disk, names),
      ...files,
    });
  } catch (error) {
    await lock.release();
    throw error;
  }
}

async function recoverFiles(
  { disk, log }: OpenLogStore,
  options: WalOptions,
  stored: StoredIdentity,
) {
  const identity = { clusterId: stored.clusterId, nodeId: stored.nodeId };
  const snapshots = new SnapshotFiles(disk, identity.clusterId);
  await snapshots.open();
  const recovered = await recoverLog(disk, identity, options.trailingEntries);
  await checkLogExists(disk, stored, recovered);
  for (const note of [...snapshots.warnings, ...recovered.warnings]) log?.(note);
  const wal = new Wal(disk, identity, options, recovered);
  await wal.start();
  return { snapshots, wal, recovered: recovered.state };
}

function checkOptions(options: WalOptions): void {
  const { segmentBytes, alignBytes, trailingEntries, batchBytesTarget } = options;
  const aligned = alignBytes % SECTOR_BYTES === 0 && alignBytes > 0;
  if (!aligned || alignBytes > ALIGN_BYTES_MAX) {
    throw new RangeError(
      `alignBytes must be a multiple of ${SECTOR_BYTES} up to ${ALIGN_BYTES_MAX}`,
    );
  }
  if (!Number.isSafeInteger(segmentBytes) || segmentBytes < 4 * alignBytes) {
    throw new RangeError('segmentBytes must be at least four times alignBytes');
  }
  if (!Number.isSafeInteger(trailingEntries) || trailingEntries < 0) {
    throw new RangeError('trailingEntries must be at least 0');
  }
  if (!Number.isSafeInteger(batchBytesTarget) || batchBytesTarget < 1) {
    throw new RangeError('batchBytesTarget must be at least 1');
  }
}

/** Creates what a new directory lacks; refuses one that belongs to another node. */
async function claimDirectory({
  disk,
  identity,
  adopts = 'nothing',
}: OpenLogStore): Promise<StoredIdentity> {
  const names = await disk.list('');
  const known = await ownerOf(disk, names);
  if (known !== null) checkIdentity(disk, known, identity, adopts);
  const stored =
    known === null ? null : { ...withBirth(known), heir: await readRecoveryRecord(disk, names) };
  // Once a log exists, the identity file and the subdirectories are durable. Before that, a killed process may have
  // left them unsynced.
  const isWhole = names.includes(LOG_DIR) && names.includes(SNAPSHOT_DIR);
  if (stored?.begun === true && isWhole) return stored;
  await disk.makeDir(LOG_DIR);
  await disk.makeDir(SNAPSHOT_DIR);
  await disk.syncDir('');
  if (stored !== null) return stored;
  // Only a directory without any log is new. A log without an identity was tampered with.
  if (await hasLog(disk)) {
    throw new StorageError(
      'CORRUPT',
      `${disk.describe('')} has a log, but its identity file is missing. ${DAMAGE_ADVICE}`,
    );
  }
  const fresh = { ...identity, begun: false };
  await writeIdentity(disk, fresh);
  return fresh;
}

/**
 * The stored identity, or null. One that a refused recovery left in an empty directory has no cluster id, and is
 * ignored.
 */
async function ownerOf(disk: Disk, names: readonly string[]): Promise<StoredIdentity | null> {
  const known = await readIdentity(disk, names);
  if (known === null || known.clusterId !== 0 || known.begun) return known;
  return names.includes(LOG_DIR) && (await hasLog(disk)) ? known : null;
}

async function hasLog(disk: Disk): Promise<boolean> {
  return (await disk.list(LOG_DIR)).some(name => !name.startsWith(LOCK));
}

function withBirth(known: StoredIdentity): StoredIdentity {
  return { ...known, birth: known.birth ?? derivedBirth(known.clusterId, known.nodeId) };
}

async function checkLogExists(
  disk: Disk,
  stored: StoredIdentity,
  recovered: RecoveredLog,
): Promise<void> {
  if (recovered.state !== null && !stored.begun) {
    // The node crashed after writing the log's first batch, before it updated the identity file.
    return writeIdentity(disk, { ...stored, begun: true });
  }
  if (recovered.state !== null || !stored.begun) return;
  throw new StorageError(
    'CORRUPT',
    `${disk.describe(LOG_DIR)} is empty, but node ${stored.nodeId} has run before: its log was ` +
      `lost, and with it its votes. ${DAMAGE_ADVICE}`,
  );
}

interface Parts {
  readonly unverified: readonly string[];
  readonly hasSetAside: boolean;
  readonly disk: Disk;
  readonly identity: Identity;
  readonly lock: DiskLock;
  readonly notes: Notes;
  readonly snapshots: SnapshotFiles;
  readonly wal: Wal;
  readonly recovered: PersistentState | null;
}

/** The log store in a data directory, with its write-ahead log and its snapshot files. */
export class FileLogStore implements LogStore, UnverifiedFolders {
  #identity: Identity;
  readonly hasSetAside: boolean;
  readonly unverified: readonly string[];
  readonly recovered: PersistentState | null;
  readonly notes: Notes;
  readonly #disk: Disk;
  readonly #lock: DiskLock;
  readonly #snapshots: SnapshotFiles;
  readonly #wal: Wal;
  readonly #unwritten = new Map<NoteName, string | null>();
  #closed: Promise<void> | null = null;
  #hasLog: boolean;
  #floorRecorded: Promise<void> = Promise.resolve();
  /** Serializes the writes of small files: resolves when the latest one has finished. */
  #lastSmallWrite: Promise<void> = Promise.resolve();

  constructor({ disk, identity, lock, notes, snapshots, wal, recovered, ...setAside }: Parts) {
    this.hasSetAside = setAside.hasSetAside;
    this.unverified = setAside.unverified;
    this.notes = notes;
    this.#identity = identity;
    this.recovered = recovered;
    this.#hasLog = recovered !== null;
    this.#disk = disk;
    this.#lock = lock;
    this.#snapshots = snapshots;
    this.#wal = wal;
  }

  get identity(): Identity {
    return this.#identity;
  }

  async findUnverified(): Promise<string[]> {
    return findUnverified(this.#disk, await this.#disk.list(''));
  }

  timeSyncs(stopwatch: Stopwatch): void {
    this.#wal.stopwatch = stopwatch;
  }

  get onFailure(): ((error: Error) => void) | null {
    return this.#wal.onFailure;
  }

  set onFailure(callback: ((error: Error) => void) | null) {
    this.#wal.onFailure = callback;
  }

  get newestSnapshot(): SnapshotMeta | null {
    return this.#snapshots.newest;
  }

  get logBytes(): number {
    return this.#wal.usedBytes;
  }

  /** Bytes appended and not yet durable; the driver holds back when there are too many. */
  get queuedBytes(): number {
    return this.#wal.queuedBytes;
  }

  /** The error that ended all writing; null while the log is alive. */
  get failure(): StorageError | null {
    return this.#wal.failure;
  }

  async bootstrap(state: PersistentState): Promise<void> {
    await this.#wal.bootstrap(state.hardState, state.snapshot, state.entries);
    if (state.snapshot.config.voters.length > 0 && this.#isBelowFloor)
      this.#identity = { ...this.#identity, formats: FORMATS_MIN };
    await writeIdentity(this.#disk, { ...this.identity, begun: true });
    this.#hasLog = true;
  }

  append(batch: LogBatch, done: Done): void {
    if (batch.entries.length > 0 || batch.snapshot !== null) this.#recordFloor();
    this.#wal.append(batch, done);
  }

  get #isBelowFloor(): boolean {
    return (this.#identity.formats ?? 0) < FORMATS_MIN;
  }

  /**
   * A release that would misread new entries and snapshots must refuse the directory before it holds one. The format is not
   * recorded earlier, so that a node which has only waited beside a cluster of such a release can go back to it.
   */
  #recordFloor(): void {
    if (!this.#isBelowFloor || !this.#hasLog) return;
    this.#floorRecorded = this.useFormats(FORMATS_MIN);
    this.#wal.holdUntil(this.#floorRecorded);
  }

  async #afterFloor(create: () => Promise<SnapshotWriter>): Promise<SnapshotWriter> {
    this.#recordFloor();
    await this.#floorRecorded;
    return create();
  }

  flush(): void {
    this.#wal.flush();
  }

  compact(meta: SnapshotMeta, from: LogIndex = 0): Promise<void> {
    return this.#wal.compact(meta, from);
  }

  releaseCompacted(): Promise<void> {
    return this.#wal.releaseCompacted();
  }

  createSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter> {
    return this.#afterFloor(() => this.#snapshots.create(meta));
  }

  receiveSnapshot(from: NodeId, meta: SnapshotMeta): Promise<SnapshotWriter> {
    return this.#afterFloor(() => this.#snapshots.receive(from, meta));
  }

  openSnapshot(meta: SnapshotMeta): Promise<SnapshotReader | null> {
    return this.#snapshots.openReader(meta);
  }

  removeSnapshotsExcept(keep: LogId | null): Promise<void> {
    return this.#snapshots.removeExcept(keep);
  }

  condemn(reason: string): Promise<void> {
    return this.#queueSmallWrite(() => writeDataLossMarker(this.#disk, reason));
  }

  keepHeir(heir: RecoveryRecord | null): Promise<void> {
    return this.#queueSmallWrite(() => writeRecoveryRecord(this.#disk, heir));
  }

  keepNote(name: NoteName, text: string | null): Promise<void> {
    // Coalesce queued writes: if the disk stalls, only the newest text is written.
    const isWaiting = this.#unwritten.has(name);
    this.#unwritten.set(name, text);
    if (isWaiting) return this.#lastSmallWrite;
    return this.#queueSmallWrite(() => {
      const newest = this.#unwritten.get(name) ?? null;
      this.#unwritten.delete(name);
      return writeNote(this.#disk, name, newest);
    });
  }

  useFormats(formats: number): Promise<void> {
    this.#identity = { ...this.#identity, formats };
    return this.#queueSmallWrite(() =>
      writeIdentity(this.#disk, { ...this.#identity, begun: true }),
    );
  }

  #queueSmallWrite(write: () => Promise<void>): Promise<void> {
    const written = this.#lastSmallWrite.then(write);
    this.#lastSmallWrite = written.catch(() => {});
    return written;
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  discard(): Promise<void> {
    this.#closed ??= this.#close(() => this.#removeLogAndIdentity());
    return this.#closed;
  }

  /** In this order, a crash leaves a directory that opens as unused or as new. */
  async #removeLogAndIdentity(): Promise<void> {
    const disk = this.#disk;
    await writeIdentity(disk, { ...this.#identity, begun: false });
    const files = (await disk.list(LOG_DIR)).filter(name => !name.startsWith(LOCK));
    for (const name of files.sort().reverse()) {
      await disk.remove(`${LOG_DIR}/${name}`);
      await disk.syncDir(LOG_DIR);
    }
    await writeNote(disk, IDENTITY_FILE, null);
  }

  async #close(whileLocked?: () => Promise<void>): Promise<void> {
    try {
      await this.#lastSmallWrite;
      await this.#wal.close();
      await this.#snapshots.close();
      if (whileLocked !== undefined) await whileLocked();
    } finally {
      await this.#lock.release();
    }
  }
}
