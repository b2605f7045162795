// A log file, rotated with etcd's settings and file names. Writes are synchronous, because the last lines before a
// crash are the ones an operator needs.

import {
  closeSync,
  createReadStream,
  createWriteStream,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { dirname, join, parse, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

const DAY_MS = 86_400_000;
const FILE_MODE = 0o644;
const STAMP = /\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}/;

/** The keys of --log-rotation-config-json. */
export interface Rotation {
  /** In MiB. */
  readonly maxsize: number;
  /** In days; 0 is no limit, as for `maxbackups`. */
  readonly maxage: number;
  readonly maxbackups: number;
  readonly localtime: boolean;
  readonly compress: boolean;
}

/** A log file, with optional rotation. The constructor and write() throw the system's errors. */
export class LogFile {
  readonly #path: string;
  readonly #rotation: Rotation | null;
  readonly #onCleanupError: (error: Error) => void;
  #descriptor: number;
  #rotatedAtMs = 0;
  #cleanup: Promise<void> = Promise.resolve();

  constructor(path: string, rotation: Rotation | null, onCleanupError: (error: Error) => void) {
    this.#path = resolve(path);
    this.#rotation = rotation;
    this.#onCleanupError = onCleanupError;
    this.#descriptor = this.#open();
  }

  /** Resolves when older files are compressed and removed. */
  get cleanedUp(): Promise<void> {
    return this.#cleanup;
  }

  write(line: string | Uint8Array): void {
    if (this.#rotation !== null) this.#rotateIfFull(Buffer.byteLength(line), this.#rotation);
    writeFileSync(this.#descriptor, line);
  }

  #open(): number {
    mkdirSync(dirname(this.#path), { recursive: true });
    return openSync(this.#path, 'a', FILE_MODE);
  }

  #rotateIfFull(bytes: number, rotation: Rotation): void {
    const full = this.#descriptor;
    const { size } = fstatSync(full);
    if (size === 0 || size + bytes <= rotation.maxsize * 2 ** 20) return;
    this.#rotatedAtMs = Math.max(Date.now(), this.#rotatedAtMs + 1);
    if (existsSync(this.#path))
      renameSync(this.#path, this.#rotatedPath(stampOf(this.#rotatedAtMs, rotation)));
    this.#descriptor = this.#open();
    closeSync(full);
    this.#cleanup = this.#cleanup
      .then(() => this.#cleanUpRotated(rotation))
      .catch(this.#onCleanupError);
  }

  #rotatedPath(stamp: string): string {
    const { dir, name, ext } = parse(this.#path);
    return join(dir, `${name}-${stamp}${ext}`);
  }

  async #cleanUpRotated(rotation: Rotation): Promise<void> {
    const { maxage, maxbackups, compress } = rotation;
    const oldest = this.#rotatedPath(
      stampOf(maxage > 0 ? Date.now() - maxage * DAY_MS : 0, rotation),
    );
    for (const [newer, file] of (await this.#rotatedFiles()).entries()) {
      const isKept = file >= oldest && (maxbackups === 0 || newer < maxbackups);
      if (!isKept) await Promise.all([file, `${file}.gz`].map(path => rm(path, { force: true })));
      else if (compress && existsSync(file)) await compressFile(file);
    }
  }

  /** Lists the rotated files, newest first, without the `.gz` suffix. */
  async #rotatedFiles(): Promise<string[]> {
    const dir = dirname(this.#path);
    const names = new Set((await readdir(dir)).map(name => name.replace(/\.gz$/, '')));
    const own = [...names].filter(
      name => STAMP.test(name) && join(dir, name) === this.#rotatedPath(STAMP.exec(name)![0]),
    );
    return own
      .map(name => join(dir, name))
      .sort()
      .reverse();
  }
}

function stampOf(ms: number, { localtime }: Rotation): string {
  const offsetMs = localtime ? new Date(ms).getTimezoneOffset() * 60_000 : 0;
  return new Date(ms - offsetMs).toISOString().slice(0, -1).replaceAll(':', '-');
}

async function compressFile(file: string): Promise<void> {
  await pipeline(
    createReadStream(file),
    createGzip(),
    createWriteStream(`${file}.gz`, { mode: FILE_MODE }),
  );
  await rm(file);
}
