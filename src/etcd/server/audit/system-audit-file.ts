// The files of the audit log: FILE, and FILE.1 to FILE.N from the newest to the oldest. Unlike the server's
// own log they are written off the main thread, so that a stalled disk stalls nothing else.

import { appendFile, mkdir, open, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { AuditConfig } from '../config/config.ts';

const FILE_MODE = 0o600;
/** The size of the file's tail that is read at startup, to avoid logging replayed commands twice. */
const TAIL_BYTES = 8 * 1024 * 1024;

export class AuditFile {
  readonly #config: AuditConfig;
  /** A crash or a full disk may have left half a line. */
  #isTorn = false;

  constructor(config: AuditConfig) {
    this.#config = config;
  }

  /** Creates the file if necessary. Resolves to its last complete lines. */
  async open(): Promise<string[]> {
    const { path } = this.#config;
    await mkdir(dirname(path), { recursive: true });
    const found = await stat(path).catch(unlessMissing);
    if (found?.isFile() === false) throw new Error(`${path} is not a regular file`);
    const lines = (await tailOf(path)).split('\n');
    this.#isTorn = lines.pop() !== '';
    return lines;
  }

  /**
   * Appends lines. Reopens the file by name each time, so that another program may rotate it. Calls must not overlap.
   */
  async append(lines: string): Promise<void> {
    const { path, fileBytesMax } = this.#config;
    const size = (await stat(path).catch(unlessMissing))?.size ?? 0;
    const isFull = size > 0 && size + Buffer.byteLength(lines) > fileBytesMax;
    if (isFull) await this.#rotate();
    const text = this.#isTorn && size > 0 && !isFull ? `\n${lines}` : lines;
    this.#isTorn = true;
    await appendFile(path, text, { mode: FILE_MODE });
    this.#isTorn = false;
  }

  async #rotate(): Promise<void> {
    const { path, olderFilesMax } = this.#config;
    const nameOf = (age: number): string => (age === 0 ? path : `${path}.${age}`);
    await rm(nameOf(olderFilesMax), { force: true });
    for (let age = olderFilesMax; age > 0; age--)
      await rename(nameOf(age - 1), nameOf(age)).catch(unlessMissing);
  }
}

async function tailOf(path: string): Promise<string> {
  const file = await open(path, 'a+', FILE_MODE);
  try {
    const { size } = await file.stat();
    const tail = Buffer.alloc(Math.min(size, TAIL_BYTES));
    await file.read(tail, 0, tail.length, size - tail.length);
    return tail.toString();
  } finally {
    await file.close();
  }
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
