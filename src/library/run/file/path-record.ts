// The folder beside the database, in which a launcher records whose the file at its path is. A lock in it keeps a second
// launcher away. The record is a stored format.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { type NativeDatabase, sqlite } from '../../sqlite/native.ts';
import { syncDirectory } from '../../sqlite/storage/file-storage.ts';
import type { Position } from '../decisions/found-file.ts';
import { isBusy } from './busy.ts';

export interface Recorded {
  /** As in Found. */
  readonly cluster: number;
  /** An epoch has had the path, until the record's time of modification. */
  readonly isOwn?: true;
  /** A cluster of one has left the file, which then had this stamp. */
  readonly left?: Position & { readonly stamp: string };
}

const FORMAT = 1;
/** The application may outlive the last heartbeat by this much, so each heartbeat dates the record ahead. */
const AHEAD_MS = 5000;

/** Another launcher holds the lock. */
export class PathInUse extends Error {}

export class PathRecord {
  readonly path: string;
  readonly #folder: string;
  readonly #lock: NativeDatabase;
  #recorded: Recorded;

  /** Rule 15: throws PathInUse if another launcher uses the path. */
  constructor(file: string, folder: string) {
    this.#folder = folder;
    this.path = join(folder, 'record.json');
    let lock: NativeDatabase | undefined;
    try {
      fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
      lock = new (sqlite().DatabaseSync)(join(folder, 'lock'));
      // The system releases SQLite's lock when the process dies.
      lock.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    } catch (error) {
      lock?.close();
      if (isBusy(error)) throw new PathInUse(`another launcher uses ${file}`);
      throw invalid(
        `the launcher can't use the folder ${folder} (${messageOf(error)}). Keep the database in a writable folder, such as a volume.`,
      );
    }
    this.#lock = lock;
    this.#recorded = this.#read();
  }

  get recorded(): Recorded {
    return this.#recorded;
  }

  get modifiedMs(): number {
    return fs.statSync(this.path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  }

  write(recorded: Recorded): void {
    if (JSON.stringify(recorded) === JSON.stringify(this.#recorded)) return void this.touch();
    const text = JSON.stringify({ format: FORMAT, ...recorded });
    fs.writeFileSync(`${this.path}.new`, text, { flush: true });
    fs.renameSync(`${this.path}.new`, this.path);
    syncDirectory(this.#folder);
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
    this.#lock.close();
  }

  /** Without a record that it can read, the launcher takes any file for the user's. */
  #read(): Recorded {
    try {
      const { format, ...recorded } = JSON.parse(fs.readFileSync(this.path, 'utf8'));
      if (format === FORMAT) return recorded;
    } catch {}
    return { cluster: 0 };
  }
}
