// The application's database file, and the recognition of its other spellings.

import { existsSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** SQLite's limit. */
const LINKS_MAX = 200;
const WATCH_MS = 10_000;

export class DatabaseFile {
  readonly path: string;
  readonly #onOther: (path: string) => void;
  /** By absolute path. Knex asks for each query. */
  readonly #known = new Map<string, boolean>();

  /** @param onOther Called once for each other file that the application opens. */
  constructor(path: string, onOther: (path: string) => void) {
    this.path = resolve(path);
    this.#onOther = onOther;
  }

  /** An empty file, as a container's mount may need, has no data to lose. */
  get hasData(): boolean {
    return this.#versions().length > 0;
  }

  /** Calls `onWrite` after something has written to the file. Its removal does not count. */
  watch(onWrite: () => void): void {
    let known = this.#versions();
    const check = (): void => {
      const before = known;
      try {
        known = this.#versions();
      } catch {
        // The node does not need the file, so its volume may be gone.
      }
      if (known.some(version => !before.includes(version))) onWrite();
    };
    setInterval(check, WATCH_MS).unref();
  }

  /** Describes the file and its WAL, if they have data. */
  #versions(): string[] {
    return ['', '-wal'].flatMap(end => {
      const stats = statSync(realPathOf(this.path) + end, { throwIfNoEntry: false });
      return stats?.isFile() && stats.size > 0 ? `${end} ${stats.size} ${stats.mtimeMs}` : [];
    });
  }

  /** As isNamedBy(), for a name that may never be opened. */
  is(name: unknown): boolean {
    const path = pathOf(name);
    return path !== null && realPathOf(path) === realPathOf(this.path);
  }

  /** @param name A path, a `file:` URI, or whatever else a driver was given. */
  isNamedBy(name: unknown): boolean {
    const path = pathOf(name);
    if (path === null) return false;
    let isSame = this.#known.get(path);
    if (isSame !== undefined) return isSame;
    isSame = this.is(name);
    this.#known.set(path, isSame);
    if (!isSame) this.#onOther(path);
    return isSame;
  }
}

/** Null for a database in memory. */
function pathOf(name: unknown): string | null {
  if (name instanceof URL) return name.protocol === 'file:' ? fileURLToPath(name) : null;
  if (typeof name !== 'string' && !Buffer.isBuffer(name)) return null;
  const text = name.toString().trim();
  // better-sqlite3 takes a whole database as a buffer.
  if (text.includes('\0')) return null;
  const [, uriPath] = /^file:(?:\/\/[^/]*)?([^?#]*)/.exec(text) ?? [];
  const path = uriPath === undefined ? text : decoded(uriPath);
  return path === '' || path === ':memory:' ? null : resolve(path);
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** As realpath(), but the file, its folders and the target of a link need not exist. */
function realPathOf(path: string, links = 0): string {
  if (existsSync(path)) return realpathSync(path);
  if (dirname(path) === path) return path;
  const folder = realPathOf(dirname(path), links);
  const target = links < LINKS_MAX ? linkTargetOf(path) : null;
  return target === null
    ? join(folder, basename(path))
    : realPathOf(resolve(folder, target), links + 1);
}

function linkTargetOf(path: string): string | null {
  try {
    return readlinkSync(path);
  } catch {
    return null;
  }
}
