// Follows the commits of other processes to a SQLite file in WAL mode.
//
// Rule `held-read`: one of two connections always has a read transaction. SQLite does not begin the WAL again while a reader uses it,
// and does not checkpoint while a reader ignores it, so no frame is overwritten before it is read.
// Rule `read-only-wal`: closing any descriptor of these files drops the locks of the whole process. Nothing else in it may open them.

import * as fs from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FileSize } from '../../run-format/page-tables.ts';
import { type NativeDatabase, resultCodeOf, sqlite } from '../../sqlite/native.ts';
import { Background } from '../../sqlite/storage/background.ts';
import { isBusy } from '../file/busy.ts';
import { differingParts, headerOf } from '../file/file-pages.ts';
import type { Changes, StoredFile } from '../launcher/site.ts';
import type { Part } from '../state/page-writer.ts';
import { LockGuard, type Locks } from './lock-guard.ts';
import { MEMORY_BYTES_MAX, UnsentPages } from './unsent-pages.ts';
import { HEADER_BYTES, readPosition, type WalPosition } from './wal-index.ts';

export const ENDS = ['', '-wal', '-shm'];
/** The most that is read in one turn of the event loop. */
const READ_BYTES = 1024 * 1024;
/** A checkpoint of more than this runs in a thread. */
const BLOCKING_BYTES_MAX = 16 * 1024 * 1024;
const SQLITE_NOTADB = 26;

export interface ReaderSettings {
  readonly path: string;
  readonly spillPath: string;
  readonly stored: StoredFile;
  /** The time of modification that the file had when it was written from `stored`. */
  readonly writtenAtMs: number | null;
  readonly locks?: Locks;
  /** The reader throws NotInWalMode instead of switching the file. */
  readonly keepsMode?: boolean;
}

/** The error that one of the database's files is no longer at its path. */
export class Replaced extends Error {}

export class NotInWalMode extends Error {}

export class WalReader implements Changes {
  /** True while a batch is being read and replicated. */
  isSending = false;
  readonly #settings: ReaderSettings;
  readonly #connections: NativeDatabase[] = [];
  readonly #descriptors: number[] = [];
  readonly #inodes: string;
  readonly #guard: LockGuard;
  /** The index before the last move. */
  #movedAt: WalPosition | null = null;
  #isCheckpointing = false;
  readonly #background = new Background();
  #held: NativeDatabase;
  #spare: NativeDatabase;
  #salt: bigint;
  #framesRead: number;
  #size: FileSize;
  #unsent: UnsentPages;
  /** The WAL was wholly in the database when the present read transaction began, so that transaction ignores it. */
  #ignoresWal = false;
  #isFirst = true;
  /** The next batch ends here. Until it is taken, the read transaction stays. */
  #mark: WalPosition | null = null;
  /** The index and the database as they were at one moment between checkpoints. */
  #checkpointed: { position: WalPosition; readonly modifiedMs: number } | null = null;
  #failure: unknown = null;
  /** Reads and moves come one at a time. Neither of these rejects. */
  #lastRead: Promise<unknown> = Promise.resolve();
  #lastCheckpoint: Promise<unknown> = Promise.resolve();

  /** Switches the file to WAL, unless it keeps its mode. Throws SQLite's error if it is busy. */
  constructor(settings: ReaderSettings) {
    this.#settings = settings;
    this.#guard = new LockGuard(settings.locks);
    try {
      this.#held = this.#connect();
      this.#spare = this.#connect();
      if (settings.keepsMode && !isInWalMode(this.#held)) throw new NotInWalMode(settings.path);
      const { journal_mode: mode } = this.#spare.prepare('PRAGMA journal_mode = WAL').get()!;
      if (mode !== 'wal') throw new Error(`${settings.path} can't use WAL on this file system`);
      beginRead(this.#held);
      for (const end of ENDS) this.#descriptors.push(fs.openSync(settings.path + end, 'r'));
      this.#inodes = this.#descriptors.map(one => fs.fstatSync(one).ino).join();
      // The frames that are in the database already may be overwritten at any time.
      const { salt, frames, copied } = readPosition(this.#descriptors[2]!);
      this.#salt = salt;
      // A writer that begins the WAL again resets the frames first.
      this.#framesRead = Math.min(copied, frames);
      const pageCount = Number(this.#held.prepare('PRAGMA page_count').get()!['page_count']);
      this.#size = { pageSize: headerOf(this.#descriptors[0]!)!.pageSize, pageCount };
      this.#checkedPosition();
    } catch (error) {
      this.#closeFiles();
      throw error;
    }
    this.#unsent = new UnsentPages(settings.spillPath);
  }

  get hasChanges(): boolean {
    const hasNew = ({ salt, frames }: WalPosition) =>
      frames > (salt === this.#salt ? this.#framesRead : 0);
    return hasNew(this.#position()) || hasNew(this.#checkedPosition()) || !this.#unsent.isEmpty;
  }

  /** A process that has lost its locks. While there is one, the read transaction stays, and the WAL grows. */
  get loser(): number | undefined {
    return this.#guard.loser;
  }

  get unsentBytes(): number {
    return this.#unsent.bytes;
  }

  /** The size of the WAL, or 0 if nothing here keeps the next writer from beginning it again. */
  get walBytes(): number {
    const { frames, copied, pageSize } = this.#checkedPosition();
    return frames === copied && this.#ignoresWal ? 0 : frames * pageSize;
  }

  /** Those of the files that it has opened, in the order of ENDS. */
  get stats(): fs.BigIntStats[] {
    return this.#descriptors.map(one => fs.fstatSync(one, { bigint: true }));
  }

  checkFiles(): void {
    this.#checkedPosition();
  }

  /** Rule `consistent-cut`: fixes the end of the next batch, and returns a string that identifies it. */
  mark(): string {
    this.#mark = this.#position();
    return `${this.#mark.salt}/${this.#mark.frames}`;
  }

  unmark(): void {
    this.#mark = null;
  }

  async *take(): AsyncGenerator<Part, void> {
    let unsent: UnsentPages | null = null;
    this.isSending = true;
    try {
      const isFirst = this.#isFirst;
      this.#isFirst = false;
      // A page that a checkpoint writes during this comparison is among the frames, which come after it.
      if (isFirst) yield* this.#changedPages();
      let size = this.#size;
      unsent = await this.#inTurn(async () => {
        await this.#readFrames();
        this.#mark = null;
        const taken = this.#unsent;
        this.#unsent = new UnsentPages(this.#settings.spillPath);
        size = this.#size;
        return taken;
      });
      if (isFirst || !unsent.isEmpty) yield* unsent.parts(size);
    } finally {
      unsent?.close();
      this.isSending = false;
    }
  }

  /** Replaces the read transaction by a newer one. The application's checkpoints wait for that. */
  move(isUrgent = false): Promise<void> {
    return this.#inTurn(async () => {
      const before = this.#checkedPosition();
      if (this.#mark !== null) return;
      // A read of new frames takes over a slot of the index that looks free, and so would unprotect a reader without locks.
      const hasNewFrames =
        before.salt !== this.#movedAt?.salt || before.frames !== this.#movedAt.frames;
      const mayMove =
        before.isSettled && (isUrgent || this.#guard.isDue) && this.#guard.allows(hasNewFrames);
      if (!mayMove || !tryToBeginRead(this.#spare)) return this.#readFrames();
      this.#guard.confirm();
      this.#movedAt = before;
      await this.#readFrames();
      this.#held.exec('COMMIT');
      [this.#held, this.#spare] = [this.#spare, this.#held];
      const { salt, frames } = before;
      this.#ignoresWal =
        frames === before.copied && salt === this.#salt && frames === this.#framesRead;
    });
  }

  /** Copies the WAL into the database. If no commit comes in between, the next writer begins the WAL again. */
  async checkpoint(): Promise<void> {
    await this.move(true);
    const { frames, copied, pageSize } = this.#checkedPosition();
    if ((frames - copied) * pageSize > BLOCKING_BYTES_MAX && this.#guard.allows(true)) {
      this.#isCheckpointing = true;
      const script = [['PRAGMA wal_checkpoint(PASSIVE)']] as const;
      this.#lastCheckpoint = this.#background.run(this.#settings.path, script).catch(() => {});
      await this.#lastCheckpoint;
      this.#checkedPosition();
      this.#isCheckpointing = false;
    }
    await this.#inTurn(async () => {
      if (!this.#checkedPosition().isSettled || !this.#guard.allows(true)) return;
      try {
        this.#spare.exec('PRAGMA wal_checkpoint(PASSIVE)');
      } catch (error) {
        if (!isBusy(error)) throw error;
      }
      this.#guard.confirm();
    });
    await this.move(true);
  }

  /** If no other process has the file open, SQLite moves the WAL into it and deletes the WAL. */
  async close(): Promise<void> {
    this.#failure ??= new Error('the file is closed');
    await Promise.all([this.#lastRead, this.#lastCheckpoint]);
    await this.#background.close();
    this.#unsent.close();
    this.#closeFiles();
  }

  #connect(): NativeDatabase {
    const connection = new (sqlite().DatabaseSync)(this.#settings.path, { defensive: false });
    this.#connections.push(connection);
    // The schema may be one that only the application's SQLite can parse. The file is a copy, so it needs no sync.
    connection.exec('PRAGMA writable_schema = ON; PRAGMA synchronous = OFF');
    return connection;
  }

  #closeFiles(): void {
    for (const connection of this.#connections.splice(0)) connection.close();
    for (const descriptor of this.#descriptors.splice(0)) fs.closeSync(descriptor);
  }

  #changedPages(): AsyncIterable<Part> | Part[] {
    const { stored, writtenAtMs } = this.#settings;
    const main = this.#descriptors[0]!;
    const hasSamePages = stored.pageSize === this.#size.pageSize;
    if (hasSamePages && fs.fstatSync(main).mtimeMs === writtenAtMs) return [];
    return differingParts(main, this.#size.pageSize, stored);
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#lastRead.then(work).catch(error => {
      const failure = this.#explained(error);
      this.#failure ??= failure;
      throw failure;
    });
    this.#lastRead = result.catch(() => {});
    return result;
  }

  /** SQLite can meet an overwritten file before #check() does. Only the error of #check() has advice. */
  #explained(error: unknown): unknown {
    const code = resultCodeOf(error);
    if (code === null) return error;
    try {
      this.#checkedPosition();
    } catch (fault) {
      return fault;
    }
    // #check() misses a write that it takes for a checkpoint's, or that has left the file's time as it was.
    return code === SQLITE_NOTADB ? overwrittenError(this.#settings.path) : error;
  }

  /** Reads up to the last commit. */
  async #readFrames(): Promise<void> {
    const present = this.#checkedPosition();
    const { salt, frames, pageSize, pageCount } = this.#mark ?? present;
    if (salt !== this.#salt) [this.#salt, this.#framesRead] = [salt, 0];
    const frameBytes = HEADER_BYTES.frame + pageSize;
    // Many frames pass through one buffer, because they are read faster than V8 would free new ones.
    const areMany = (frames - this.#framesRead) * pageSize > MEMORY_BYTES_MAX;
    const shared = areMany ? Buffer.allocUnsafe((READ_BYTES / pageSize) * frameBytes) : null;
    while (this.#framesRead < frames) {
      const count = Math.min(READ_BYTES / pageSize, frames - this.#framesRead);
      const bytes =
        shared?.subarray(0, count * frameBytes) ?? Buffer.allocUnsafe(count * frameBytes);
      const offset = HEADER_BYTES.wal + this.#framesRead * frameBytes;
      if (fs.readSync(this.#descriptors[1]!, bytes, 0, bytes.length, offset) < bytes.length)
        throw new Error(`${this.#settings.path}-wal is shorter than its index says`);
      for (let at = 0; at < bytes.length; at += frameBytes)
        this.#unsent.add(
          bytes.readUInt32BE(at),
          bytes.subarray(at + HEADER_BYTES.frame, at + frameBytes),
        );
      if (areMany) this.#unsent.spill();
      this.#framesRead += count;
      this.#size = { pageSize, pageCount };
      if (this.#framesRead < frames) await nextTurn();
      if (this.#failure !== null) throw this.#failure;
    }
  }

  /** Only for callers that lead to a batch, which checks the files before it reads them. */
  #position(): WalPosition {
    if (this.#failure !== null) throw this.#failure;
    return readPosition(this.#descriptors[2]!);
  }

  /** Rule `epoch-end`: throws, now and from then on, if the WAL no longer has all changes of the file. */
  #checkedPosition(): WalPosition {
    if (this.#failure !== null) throw this.#failure;
    try {
      return this.#check();
    } catch (error) {
      this.#failure = error;
      throw error;
    }
  }

  #check(): WalPosition {
    const { path } = this.#settings;
    const index = this.#descriptors[2]!;
    const stats = ENDS.map(end => fs.statSync(path + end, { throwIfNoEntry: false }));
    if (stats.map(one => one?.ino).join() !== this.#inodes)
      throw new Replaced(`${path} or its WAL was deleted or replaced. ${USE_REPLACE}`);
    if (this.#isCheckpointing) this.#guard.confirm();
    const position = readPosition(index);
    if (position.salt === this.#salt && position.frames < this.#framesRead)
      throw new Error(`the WAL of ${path} has gone back`);
    // Only a checkpoint may write the database, and it raises `attempted` first. None can come between the last check and
    // a new beginning of the WAL, or after that and before the next move, because the read transaction then ignores the WAL.
    const known = this.#checkpointed;
    if (
      known !== null &&
      (position.salt !== known.position.salt || position.attempted <= known.position.attempted)
    ) {
      if (stats[0]!.mtimeMs !== known.modifiedMs) throw overwrittenError(path);
      known.position = position;
      return position;
    }
    const modifiedMs = fs.fstatSync(this.#descriptors[0]!).mtimeMs;
    const isQuiet =
      position.copied === position.attempted && isSameCheckpoint(position, readPosition(index));
    this.#checkpointed = isQuiet ? { position, modifiedMs } : null;
    return position;
  }
}

const USE_REPLACE =
  'The cluster keeps its own copy. To load another database, use `kontiki replace`. A driver that writes the whole file, such as sql.js, does not work';

function overwrittenError(path: string): Error {
  return new Error(`${path} was overwritten without its WAL. ${USE_REPLACE}`);
}

function isSameCheckpoint(one: WalPosition, other: WalPosition): boolean {
  return (
    one.salt === other.salt && one.copied === other.copied && one.attempted === other.attempted
  );
}

/** A connection that has read a file in WAL mode keeps the others from leaving that mode. */
function isInWalMode(db: NativeDatabase): boolean {
  db.exec('PRAGMA schema_version');
  return db.prepare('PRAGMA journal_mode').get()!['journal_mode'] === 'wal';
}

function beginRead(connection: NativeDatabase): void {
  connection.exec('BEGIN');
  try {
    connection.exec('PRAGMA schema_version');
  } catch (error) {
    if (connection.isTransaction) connection.exec('ROLLBACK');
    throw error;
  }
}

function tryToBeginRead(connection: NativeDatabase): boolean {
  try {
    beginRead(connection);
    return true;
  } catch (error) {
    if (isBusy(error)) return false;
    throw error;
  }
}
