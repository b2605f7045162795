// Notices that an open file has left its path. Writes to it still succeed, but no restart would find them.

import fs from 'node:fs';
import { DisplacedFile } from './displaced-file.ts';
import { hasCode } from './files.ts';

export class FilePlace {
  readonly #path: string;
  readonly #realPath: string;
  readonly #opened: fs.Stats;

  /** Keep the file open, or another one may get its inode. Without a descriptor, it is the file that is at the path now. */
  constructor(path: string, descriptor?: number) {
    this.#path = path;
    this.#realPath = this.#existing(() => fs.realpathSync(path));
    this.#opened = descriptor === undefined ? fs.statSync(path) : fs.fstatSync(descriptor);
  }

  /** Returns the file's status, or throws DisplacedFile. It opens nothing, and so drops no lock. */
  check(): fs.Stats {
    // A deploy may remove an old release's link to the data.
    const found = this.#existing(
      () => fs.statSync(this.#path, { throwIfNoEntry: false }) ?? fs.statSync(this.#realPath),
    );
    if (found.ino === this.#opened.ino && found.dev === this.#opened.dev) return found;
    throw new DisplacedFile(this.#path);
  }

  #existing<T>(look: () => T): T {
    try {
      return look();
    } catch (cause) {
      throw hasCode(cause, 'ENOENT', 'ENOTDIR') ? new DisplacedFile(this.#path, { cause }) : cause;
    }
  }
}
