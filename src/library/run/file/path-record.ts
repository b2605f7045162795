// The folder beside the data, in which a launcher records whose the file or folder at its path is. A lock in it keeps a second
// launcher away. The record is a stored format.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';
import { writeDurably } from '../../../core/base/durable-files.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import { FilePlace } from '../../../core/base/system-file-place.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import type { FolderEntry, Path } from '../../run-format/folder-entries.ts';
import { type NativeDatabase, sqlite } from '../../sqlite/native.ts';
import type { Position } from '../decisions/found-file.ts';
import { isBusy } from './busy.ts';

export interface Recorded {
  /** As in Found. */
  readonly cluster: number;
  /** Without it, the rest of the record is about a single file. */
  readonly isFolder?: true;
  /** The folders that were there before the application's first start. */
  readonly folders?: readonly FolderEntry[];
  /** The paths of the placeholder, of which any may be missing. */
  readonly placeholder?: readonly Path[];
  /** An epoch has had the path, until the record's time of modification. */
  readonly isOwn?: true;
  /** The time at which that epoch got the folder, in milliseconds since 1970. */
  readonly since?: number;
  /** A cluster of one has left the file, which then had this stamp. */
  readonly left?: Position & { readonly stamp: string };
}

const RECORD = 'record.json';
const FORMAT = 1;
/** The application may outlive the last heartbeat by this much, so each heartbeat dates the record ahead. */
const AHEAD_MS = 5000;
const CHECK_MS = 1000;
const BATCH_DIGITS = 16;
/** It follows the digits from the start of an application until its first batch. */
const STARTING = 's';

/** Another launcher holds the lock. */
export class PathInUse extends Error {}

export class PathRecord {
  readonly path: string;
  readonly #lock: NativeDatabase;
  readonly #place: FilePlace;
  readonly #batchFile: number;
  readonly #lost = Promise.withResolvers<never>();
  /** Rejects once checkPlace() has failed. */
  readonly lost = this.#lost.promise;
  readonly #timer: NodeJS.Timeout;
  #recorded: Recorded;

  /** Rule `set-aside`: throws PathInUse if another launcher uses the path. */
  constructor(file: string, folder: string) {
    this.path = join(folder, RECORD);
    let lock: NativeDatabase | undefined;
    try {
      fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
      lock = new (sqlite().DatabaseSync)(join(folder, 'lock'));
      // The system releases SQLite's lock when the process dies.
      lock.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
      this.#place = new FilePlace(join(folder, 'lock'));
      const { O_RDWR, O_CREAT } = fs.constants;
      this.#batchFile = fs.openSync(join(folder, 'batch'), O_RDWR | O_CREAT, 0o600);
    } catch (error) {
      lock?.close();
      if (isBusy(error)) throw new PathInUse(`another launcher uses ${file}`);
      throw invalid(
        `the launcher can't use the folder ${folder} (${messageOf(error)}). Keep the data in a writable folder, such as a volume.`,
      );
    }
    this.#lock = lock;
    this.#recorded = recordedIn(folder);
    this.lost.catch(() => {});
    this.#timer = setInterval(() => {
      Promise.try(() => this.checkPlace()).catch(this.#lost.reject);
    }, CHECK_MS).unref();
  }

  /** Throws if the folder was deleted or replaced. Its records are then of another time, and its lock keeps nobody away. */
  checkPlace(): void {
    try {
      this.#place.check();
    } catch (cause) {
      throw new KontikiError('STORAGE_FAILED', 'unknown', `${messageOf(cause)}.`, { cause });
    }
  }

  /** The last batch of the launcher's own file. It is written without a sync, so a power loss may leave an earlier one. */
  get batch(): number {
    const digits = Buffer.alloc(BATCH_DIGITS);
    fs.readSync(this.#batchFile, digits, 0, BATCH_DIGITS, 0);
    return Number(digits.toString('latin1')) || 0;
  }

  set batch(batch: number) {
    this.#writeBatchFile(`${String(batch).padStart(BATCH_DIGITS, '0')} `, 0);
  }

  /** Whether an application has started on the data since that batch. */
  get hasStarted(): boolean {
    const flag = Buffer.alloc(1);
    fs.readSync(this.#batchFile, flag, 0, 1, BATCH_DIGITS);
    return flag.toString('latin1') === STARTING;
  }

  markStart(): void {
    this.#writeBatchFile(STARTING, BATCH_DIGITS);
  }

  get recorded(): Recorded {
    return this.#recorded;
  }

  get modifiedMs(): number {
    return fs.statSync(this.path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  }

  write(recorded: Recorded): void {
    this.checkPlace();
    if (JSON.stringify(recorded) === JSON.stringify(this.#recorded)) return void this.touch();
    writeDurably(systemHost, this.path, JSON.stringify({ format: FORMAT, ...recorded }));
    this.#recorded = recorded;
    this.touch();
  }

  touch(): void {
    const until = new Date(Date.now() + AHEAD_MS);
    try {
      if (this.#recorded.isOwn) fs.utimesSync(this.path, until, until);
    } catch {
      // The file will then count as the user's, and be kept.
    }
  }

  close(): void {
    clearInterval(this.#timer);
    fs.closeSync(this.#batchFile);
    this.#lock.close();
  }

  #writeBatchFile(text: string, at: number): void {
    try {
      fs.writeSync(this.#batchFile, text, at);
    } catch {
      // The batch is replicated, so a full disk is no reason to fail it.
    }
  }
}

/** Reads the record in a launcher's folder. Without a record that it can read, the launcher takes any file for the user's. */
export function recordedIn(folder: string): Recorded {
  try {
    const { format, ...recorded } = JSON.parse(fs.readFileSync(join(folder, RECORD), 'utf8'));
    if (format === FORMAT) return recorded;
  } catch {}
  return { cluster: 0 };
}
