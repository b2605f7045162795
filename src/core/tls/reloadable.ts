// A value built from files that an operator may replace while the process runs: certificates, keys, secrets.

import { readFileSync } from 'node:fs';

/** The error for a TLS or secret file that can't be used. The message names the file. */
export class TlsFileError extends Error {
  override readonly name = 'TlsFileError';
}

/** Reading four small files takes about 0.1 ms, too much to repeat for each of a thousand connections. */
const RELOAD_EVERY_MS = 1000;

export class Reloadable<T> {
  readonly #files: readonly (string | undefined)[];
  readonly #make: (content: readonly Buffer[]) => T;
  readonly #log: (problem: string) => void;
  readonly #isStale: (value: T) => boolean;
  #value: T;
  #content: readonly Buffer[];
  #readAtMs = performance.now();
  #problem = '';

  /**
   * `make` gets the contents of the files in order, and throws a TlsFileError if they are unusable. The constructor
   * rethrows that error; on a later reload it is logged once and the old value is kept. A value that `isStale` is
   * rebuilt even if no file has changed.
   */
  constructor(
    files: readonly (string | undefined)[],
    make: (content: readonly Buffer[]) => T,
    log: (problem: string) => void,
    isStale: (value: T) => boolean = () => false,
  ) {
    this.#isStale = isStale;
    this.#files = files;
    this.#make = make;
    this.#log = log;
    this.#content = files.map(contentOf);
    this.#value = make(this.#content);
  }

  /** The current value. The files are checked for changes at most once a second. */
  get current(): T {
    const now = performance.now();
    if (now - this.#readAtMs < RELOAD_EVERY_MS) return this.#value;
    this.#readAtMs = now;
    try {
      this.#reload();
      this.#problem = '';
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#problem)
        this.#log(`${message}; the previously loaded content stays in use`);
      this.#problem = message;
    }
    return this.#value;
  }

  #reload(): void {
    const content = this.#files.map(contentOf);
    const isSame = content.every((bytes, i) => bytes.equals(this.#content[i]!));
    if (isSame && !this.#isStale(this.#value)) return;
    this.#value = this.#make(content);
    this.#content = content;
  }
}

function contentOf(file: string | undefined): Buffer {
  if (file === undefined) return Buffer.alloc(0);
  try {
    return readFileSync(file);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reasons: Record<string, string> = {
      ENOENT: 'there is no such file',
      EACCES: 'this user may not read it',
      EISDIR: 'it is a directory',
    };
    throw new TlsFileError(`can't read ${file}: ${reasons[code ?? ''] ?? message}`);
  }
}
