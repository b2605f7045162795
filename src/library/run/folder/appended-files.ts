// Rule `whole-comparison`: the large files whose writers can only append, so that only their ends need reading. That ends with the next open of
// the file. An event names no process, so the launcher keeps its own descriptor, and makes no such event itself.

import * as fs from 'node:fs';
import type { Item } from '../copy/tree.ts';
import type { AppendCheck } from '../process/open-files.ts';

interface Appended {
  readonly file: number;
  /** Null once another open was reported. */
  check: AppendCheck | null;
}

export class AppendedFiles {
  readonly #files = new Map<Item, Appended>();

  /** The launcher's descriptor, if the file still is only appended to. The caller must not close it. */
  descriptorOf(item: Item): number | undefined {
    const appended = this.#files.get(item);
    if (appended?.check?.()) return appended.file;
    this.forget(item);
    return undefined;
  }

  /** Takes the descriptor over. The caller has read the event of its own open, and then reads the whole file. */
  keep(item: Item, file: number, check: AppendCheck): void {
    this.#files.set(item, { file, check });
  }

  has(item: Item): boolean {
    return Boolean(this.#files.get(item)?.check);
  }

  /** Returns true if the file has counted as only appended to. */
  opened(item: Item): boolean {
    if (!this.has(item)) return false;
    this.#files.get(item)!.check = null;
    return true;
  }

  forget(item: Item): void {
    const appended = this.#files.get(item);
    if (appended !== undefined) fs.closeSync(appended.file);
    this.#files.delete(item);
  }

  close(): void {
    for (const item of this.#files.keys()) this.forget(item);
  }
}
