// A database in a directory. A commit goes to SQLite's WAL without a sync, because the Raft log has its commands. A crash
// therefore loses only the newest transactions, and flush() syncs the WAL before the log is compacted.
//
// Only SQLite opens the database file: closing another descriptor of it would release SQLite's locks.

import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';
import { renameDurably, writeSynced } from '../../../core/base/durable-files.ts';
import { stoppedError } from '../../../core/base/errors.ts';
import { FilePlace } from '../../../core/base/system-file-place.ts';
import { systemFiles } from '../../../core/base/system-files.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { hasPermissionModel } from '../../../core/base/system-permissions.ts';
import { Connection } from '../engine/connection.ts';
import { damagedError } from '../engine/failures.ts';
import { checksIntegrity } from '../engine/full-text.ts';
import type { Query, Result } from '../engine/query.ts';
import { releaseTemporaryDirectory, useTemporaryDirectory } from '../engine/temporary-directory.ts';
import { sqlite } from '../native.ts';
import { Background } from './background.ts';
import { Checkpoints, WAL_BYTES_KEPT } from './checkpoints.ts';
import { FileExport } from './file-export.ts';
import { type ProcessSnapshot, ProcessSnapshots } from './process-snapshots.ts';
import { type ReadSnapshot, ReadSnapshots } from './read-snapshots.ts';
import { NoProcessError, ReportProcesses } from './report-processes.ts';
import { makeShrinkable, pragmaOf, releasePages, SHRINKABLE } from './shrinking.ts';
import { BUSY_MS, type DatabaseStorage, replaceRecords, type StorageEvents } from './storage.ts';

export const DATABASE_FILE = 'state.sqlite';
const DAMAGED_FILE = 'DAMAGED';
/** The prefix of the files that a start deletes. */
const TEMPORARY = 'temporary-';
const SPAWN_PAUSE_MS = 60_000;

const WRITER_SETTINGS = `
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = NORMAL;
  PRAGMA wal_autocheckpoint = 0;
  PRAGMA cache_size = -16384;`;

/** The size of the WAL's file says nothing, because the file is reused. */
const WAL_PAGES = 'PRAGMA wal_checkpoint(NOOP)';
const WAL_HEADER_BYTES = { file: 32, page: 24 };

export class FileStorage implements DatabaseStorage {
  readonly name: string;
  readonly isInMemory = false;
  writer!: Connection;
  #reader!: Connection;
  #wal = -1;
  #places: FilePlace[] = [];
  #pageBytes = 0;
  #hasDroppedDraft = false;
  #isReleasing = false;
  #checkpoints!: Checkpoints;
  readonly #directory: string;
  readonly #events: StorageEvents;
  readonly #reports: ReportProcesses;
  /** Apart, so that tools and the service's own reports do not wait for each other. */
  readonly #remoteReads: ReportProcesses;
  /** For transactions that come in one request, and for those that stay open between requests. */
  readonly #batchSnapshots: ProcessSnapshots;
  readonly #openSnapshots: ProcessSnapshots;
  #spawnAgainAt = 0;
  readonly #snapshots = new ReadSnapshots(
    () => this.#openReader(),
    () => this.#checkpoints.readersEnded(),
  );
  readonly #background = new Background();
  /** The copies that still read the database, and so keep its WAL from beginning again. */
  readonly #exports = new Set<FileExport>();
  /** The flushes and the import in progress. They never reject. */
  readonly #work = new Set<Promise<unknown>>();
  readonly #flushes = new Set<Promise<unknown>>();
  #temporaryFiles = 0;
  readonly #closing = new AbortController();

  constructor(directory: string, events: StorageEvents) {
    if (hasPermissionModel())
      throw invalid(
        "kontiki/sqlite can't run under Node's permission model, which disables fsync.",
      );
    this.name = join(directory, DATABASE_FILE);
    this.#reports = new ReportProcesses(this.name);
    this.#remoteReads = new ReportProcesses(this.name);
    this.#batchSnapshots = new ProcessSnapshots(this.name);
    this.#openSnapshots = new ProcessSnapshots(this.name);
    this.#directory = resolve(directory);
    this.#events = events;
    systemFiles.mkdirSync(directory, 0o700);
    this.activate();
    const names = fs.readdirSync(directory);
    if (names.includes(DAMAGED_FILE)) this.#checkIntegrity();
    for (const name of names.filter(name => name.startsWith(TEMPORARY)))
      systemFiles.rmSync(join(directory, name));
    if (events.shrinks) makeShrinkable(this.name, this.temporaryFile());
    systemFiles.syncDirectorySync(dirname(directory));
    this.#connect();
  }

  get paused(): Promise<void> | null {
    return this.#checkpoints.paused;
  }

  get diskBytes(): number {
    const sizeOf = (file: string) => (fs.existsSync(file) ? fs.statSync(file).size : 0);
    return sizeOf(this.name) + sizeOf(`${this.name}-wal`);
  }

  activate(): void {
    useTemporaryDirectory(this.#directory);
  }

  read<T>(run: (connection: Connection) => T, sql = '', snapshot?: ReadSnapshot): T {
    const reader = snapshot?.connection ?? this.#reader;
    if (checksIntegrity(sql)) reader.resetSchema();
    return run(reader);
  }

  /** Snapshots that always overlap would never let the WAL begin again. */
  openSnapshot(isBesideProcess: boolean): ReadSnapshot | null {
    if (isBesideProcess) return this.#snapshots.open(true);
    return this.#checkpoints.isOverdue ? null : this.#snapshots.open();
  }

  report(query: Query, ended: AbortSignal): Promise<Result> {
    return this.#reports.run(query, ended);
  }

  remoteRead(
    query: Query,
    ended: AbortSignal,
    onRan: (ms: number) => void,
  ): Promise<Result | null> {
    return this.#ifProcessStarts(() => this.#remoteReads.run(query, ended, onRan));
  }

  async openProcessSnapshot(isWhole: boolean, ended: AbortSignal): Promise<ProcessSnapshot | null> {
    const snapshots = isWhole ? this.#batchSnapshots : this.#openSnapshots;
    if (!isWhole && snapshots.isFull) return null;
    return this.#ifProcessStarts(() => snapshots.open(ended));
  }

  get #processes(): readonly (ReportProcesses | ProcessSnapshots)[] {
    return [this.#reports, this.#remoteReads, this.#batchSnapshots, this.#openSnapshots];
  }

  async #ifProcessStarts<T>(run: () => Promise<T>): Promise<T | null> {
    if (performance.now() < this.#spawnAgainAt) return null;
    return run().catch(error => {
      if (!(error instanceof NoProcessError)) throw error;
      this.#spawnAgainAt = performance.now() + SPAWN_PAUSE_MS;
      return null;
    });
  }

  temporaryFile(): string {
    return join(this.#directory, `${TEMPORARY}${++this.#temporaryFiles}`);
  }

  committing(): void {
    if (!this.#events.shrinks) return;
    const wasReleasing = this.#isReleasing;
    this.#isReleasing = releasePages(pragmaOf(sql => this.writer.own(sql)));
    if (wasReleasing && !this.#isReleasing) this.#checkpoints.makeDue();
  }

  committed(hasNewSchema: boolean): number {
    this.#checkPlaces();
    if (hasNewSchema) {
      // SQLite does not tell other connections of new statistics.
      this.#reader.resetSchema();
      for (const readers of [this.#snapshots, ...this.#processes]) readers.schemaChanged();
    }
    if (this.#hasDroppedDraft) this.#trimWal(WAL_BYTES_KEPT);
    const pages = Math.max(0, Number(this.writer.own(WAL_PAGES).get()!['log']));
    const bytes = this.#checkpoints.committed(pages * this.#pageBytes);
    if (this.#exports.size === 0 && !this.#closing.signal.aborted) this.#checkpoints.startIfDue();
    return bytes;
  }

  draftDropped(isFull: boolean): void {
    this.#hasDroppedDraft = true;
    if (!this.writer.native.isTransaction) this.#trimWal(isFull ? 0 : WAL_BYTES_KEPT);
  }

  /** A transaction that has left the WAL is durable already, because a checkpoint syncs the database. */
  flush(): Promise<void> {
    return tracked(
      this.#flushes,
      systemFiles.syncDescriptor(this.#wal).then(() => this.#checkPlaces()),
    );
  }

  exportState(): AsyncIterable<Uint8Array> {
    const copy = new FileExport(this.name, this.temporaryFile(), this.#events);
    this.#exports.add(copy);
    void copy.copied.then(() => this.#exports.delete(copy));
    return copy.content();
  }

  importState(
    bytes: AsyncIterable<Uint8Array>,
    records: ReadonlyMap<string, Uint8Array>,
  ): Promise<void> {
    return tracked(this.#work, this.#import(bytes, records));
  }

  markDamaged(reason: string): void {
    try {
      fs.writeFileSync(join(this.#directory, DAMAGED_FILE), `${reason}\n`);
    } catch {
      // The node stops again when it meets the damage again.
    }
  }

  async close(): Promise<void> {
    this.#closing.abort(stoppedError('not-applied'));
    for (const copy of this.#exports) void copy.discard();
    await Promise.all(this.#work);
    await this.#whenIdle(() => this.#disconnect());
    await this.#background.close();
    releaseTemporaryDirectory(this.#directory);
  }

  /**
   * Cuts off the pages after the last commit, which no connection reads. Call it between transactions. A checkpoint
   * could not do this on a full disk, or beside a long read.
   */
  #trimWal(keptBytes: number): void {
    this.#hasDroppedDraft = false;
    const { size } = fs.fstatSync(this.#wal);
    if (size <= keptBytes) return;
    const { busy, log } = this.writer.own(WAL_PAGES).get()!;
    if (Number(busy) !== 0 || Number(log) < 0) return;
    const used = WAL_HEADER_BYTES.file + Number(log) * (WAL_HEADER_BYTES.page + this.#pageBytes);
    if (size > used + keptBytes) fs.ftruncateSync(this.#wal, Math.max(used, keptBytes));
  }

  #checkPlaces(): void {
    for (const place of this.#places) place.check();
  }

  /** Reads the whole database, so it runs only after SQLite has reported damage. */
  #checkIntegrity(): void {
    const db = new (sqlite().DatabaseSync)(this.name, { timeout: BUSY_MS });
    try {
      const [found] = Object.values(db.prepare('PRAGMA integrity_check(1)').get()!);
      if (found !== 'ok') throw damagedError(this.name, String(found).replaceAll('\n', ' '));
    } finally {
      db.close();
    }
    fs.rmSync(join(this.#directory, DAMAGED_FILE));
  }

  async #import(
    bytes: AsyncIterable<Uint8Array>,
    records: ReadonlyMap<string, Uint8Array>,
  ): Promise<void> {
    const incoming = this.temporaryFile();
    const old = this.temporaryFile();
    try {
      await writeSynced(systemHost, incoming, { content: bytes, signal: this.#closing.signal });
      await this.#background.run(incoming, replaceRecords(records));
      await this.#whenIdle(() => this.#swap(incoming, old));
    } finally {
      for (const file of [incoming, old]) await systemFiles.rm(file);
    }
  }

  /** The old WAL must never lie beside the new database, not even after a power loss. A crash in between leaves none. */
  #swap(incoming: string, old: string): void {
    this.#disconnect();
    renameDurably(systemHost, this.name, old);
    for (const end of ['-wal', '-shm']) systemFiles.rmSync(this.name + end);
    systemFiles.syncDirectorySync(this.#directory);
    // #connect() syncs the directory.
    systemFiles.renameSync(incoming, this.name);
    this.#connect();
  }

  /** Calls `run` when no other thread and no report uses the files. */
  async #whenIdle(run: () => void): Promise<void> {
    for (;;) {
      const copies = [...this.#exports].map(({ copied }) => copied);
      const reports = this.#processes.flatMap(one => one.stop() ?? []);
      const busy = [this.#checkpoints.running ?? [], copies, [...this.#flushes], reports].flat();
      if (busy.length === 0) return run();
      await Promise.all(busy);
    }
  }

  #connect(): void {
    const { DatabaseSync } = sqlite();
    const { hasDrafts } = this.#events;
    const isNew = !fs.existsSync(this.name);
    try {
      this.writer = new Connection(new DatabaseSync(this.name, { timeout: BUSY_MS }), hasDrafts);
      if (this.#events.shrinks && isNew) this.writer.native.exec(SHRINKABLE);
      this.writer.native.exec(WRITER_SETTINGS);
      this.#events.connected(this.writer);
      this.#pageBytes = Number(this.writer.own('PRAGMA page_size').get()!['page_size']);
      this.#reader = this.#openReader();
      this.#wal = fs.openSync(`${this.name}-wal`, 'r+');
      const path = join(this.#directory, DATABASE_FILE);
      this.#places = [new FilePlace(path), new FilePlace(`${path}-wal`)];
      this.#trimWal(0);
      systemFiles.syncDirectorySync(this.#directory);
    } catch (error) {
      this.#disconnect();
      throw error;
    }
    this.#checkpoints = new Checkpoints(this.name, this.#background, this.#events, [
      this.#remoteReads,
      this.#batchSnapshots,
      this.#openSnapshots,
    ]);
  }

  #openReader(): Connection {
    const native = new (sqlite().DatabaseSync)(this.name, { readOnly: true, timeout: BUSY_MS });
    return new Connection(native, this.#events.hasDrafts);
  }

  /** The writer closes last, and so moves the WAL into the database. */
  #disconnect(): void {
    if (this.#wal >= 0) fs.closeSync(this.#wal);
    this.#wal = -1;
    this.#snapshots.close();
    this.#reader?.close();
    this.writer?.close();
  }
}

function tracked<T>(all: Set<Promise<unknown>>, work: Promise<T>): Promise<T> {
  const ended: Promise<unknown> = work.catch(() => {}).then(() => all.delete(ended));
  all.add(ended);
  return work;
}
