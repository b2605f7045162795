// Warns once of each file of the application that a launcher without --dir does not replicate.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import type { Log } from '../../../core/base/log.ts';
import { isInside } from '../../../core/base/system-path.ts';
import { openedBy } from '../process/process-list.ts';
import { headerAt } from './file-pages.ts';
import { ALL_ENDS, statOf } from './sqlite-files.ts';

const NAMES_MAX = 10;
const WARNED_MAX = 1000;

export class OtherState {
  readonly #path: string;
  readonly #own: readonly string[];
  readonly #log: Log;
  readonly #warned = new Set<string>();

  /** @param own The launcher's folders. */
  constructor(path: string, own: readonly string[], log: Log) {
    this.#path = path;
    this.#own = own;
    this.#log = log;
  }

  /** @param pids The application's processes. */
  check(pids: readonly number[]): void {
    for (const path of this.#unwarned(databasesOf(pids, [this.#path])))
      this.#log(
        'warn',
        `the application has opened the SQLite file ${path}, which is not replicated. Only ${this.#path} survives a failover, unless you use --dir`,
      );
    const beside = this.#unwarned(this.#neighbours());
    if (beside.length === 0) return;
    const more = beside.length > NAMES_MAX ? ` and ${beside.length - NAMES_MAX} more` : '';
    this.#log(
      'warn',
      `these are beside the database, but are not replicated: ${beside.slice(0, NAMES_MAX).join(', ')}${more}. If the application changes them, use --dir`,
    );
  }

  #neighbours(): string[] {
    const folder = dirname(this.#path);
    try {
      const paths = fs.readdirSync(folder).map(name => join(folder, name));
      const isOwn = (path: string) => this.#own.some(own => isInside(own, path));
      const isSideFile = (path: string) => /-(wal|shm|journal)$|\/lost\+found$/.test(path);
      return paths.filter(path => path !== this.#path && !isSideFile(path) && !isOwn(path));
    } catch {
      return [];
    }
  }

  #unwarned(paths: readonly string[]): string[] {
    if (this.#warned.size >= WARNED_MAX) return [];
    const fresh = paths.filter(path => !this.#warned.has(path));
    for (const path of fresh) this.#warned.add(path);
    return fresh;
  }
}

/** The SQLite files that these processes have open, except those at `own`. */
export function databasesOf(
  pids: readonly number[],
  own: readonly string[],
  matters: (path: string) => boolean = () => true,
): string[] {
  // Rule `read-only-wal`: opening one of these under any name would drop the launcher's locks.
  const inodes = own.flatMap(path => ALL_ENDS.map(end => statOf(path + end)?.ino));
  return openedBy(pids).filter(path => {
    try {
      const stat = path.startsWith('/') && matters(path) ? statOf(path) : undefined;
      return stat?.isFile() === true && !inodes.includes(stat.ino) && headerAt(path) !== null;
    } catch {
      return false;
    }
  });
}
