// Works out what a power cut would leave of a real directory, at each call of `systemFiles`. SQLite needs real files, so
// they are only watched:
//
// - a change of a name is durable after a sync of its directory, and until then survives independently of the others;
// - the content of a new file, and what is appended to a WAL, is durable after a sync of that file;
// - what SQLite writes into a database that it has created, or that was synced before, is durable at once.

import fs from 'node:fs';
import { basename, join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { hasCode } from '../../src/core/base/files.ts';
import { systemFiles } from '../../src/core/base/system-files.ts';
import { DATABASE_FILE } from '../../src/library/sqlite/storage/file-storage.ts';

/** The contents by relative path, parents first. A directory has null. */
export type Tree = ReadonlyMap<string, Buffer | null>;

export interface Loss {
  /** Whether a directory's unsynced change survives, given its position among them. */
  keepsName(position: number, count: number): boolean;
  /** The share of a file's unsynced bytes that survives. */
  keptShare(): number;
}

type Names = Map<string, Inode>;

/** A creation has no `from`, and a removal no `to`. */
interface Change {
  readonly inode: Inode;
  readonly from: string | undefined;
  readonly to: string | undefined;
}

interface Inode {
  /** It stays open, which keeps the content of a removed file, and its number unique. */
  readonly descriptor: number;
  readonly isWal: boolean;
  durableBytes: number;
  readonly directory: { seen: Names; durable: Names; changes: Change[] } | null;
}

const CHANGING = ['mkdir', 'mkdirSync', 'rename', 'renameSync', 'rm', 'rmSync'] as const;

export class PowerCuts {
  readonly #root: string;
  readonly #inodes = new Map<number, Inode>();
  readonly #onCut: () => void;
  #isWatching = true;

  /** All that `root` has now counts as durable. `onCut` is called before and after each call, and may use tree(). */
  constructor(root: string, onCut: () => void) {
    this.#root = root;
    this.#onCut = onCut;
    this.#scan(root);
    for (const inode of this.#inodes.values()) this.#beginSync(inode)();
    this.#spy();
    onTestFinished(() => {
      this.stop();
      for (const { descriptor } of this.#inodes.values()) fs.closeSync(descriptor);
    });
  }

  cut(): void {
    if (!this.#isWatching) return;
    this.#scan(this.#root);
    this.#onCut();
  }

  stop(): void {
    this.#isWatching = false;
  }

  tree(loss: Loss): Tree {
    const tree = new Map<string, Buffer | null>();
    const add = (path: string, { descriptor, durableBytes, directory }: Inode): void => {
      if (directory === null) {
        const bytes = Buffer.alloc(fs.fstatSync(descriptor).size);
        fs.readSync(descriptor, bytes, 0, bytes.length, 0);
        const durable = Math.min(durableBytes, bytes.length);
        const kept = Math.floor(loss.keptShare() * (bytes.length - durable));
        return void tree.set(path, bytes.subarray(0, durable + kept));
      }
      tree.set(path, null);
      const names = new Map(directory.durable);
      for (const [i, { inode, from, to }] of directory.changes.entries()) {
        if (!loss.keepsName(i, directory.changes.length)) continue;
        if (from !== undefined && names.get(from) === inode) names.delete(from);
        if (to !== undefined) names.set(to, inode);
      }
      for (const name of [...names.keys()].sort()) add(join(path, name), names.get(name)!);
    };
    add('.', this.#find(this.#root)!);
    return tree;
  }

  #spy(): void {
    const real = { ...systemFiles };
    for (const method of CHANGING)
      vi.spyOn(systemFiles, method).mockImplementation(((...args: never[]) =>
        this.#around(() => Reflect.apply(real[method], real, args))) as never);
    for (const method of [
      'syncDirectory',
      'syncDirectorySync',
      'syncDescriptor',
      'syncDescriptorSync',
    ] as const)
      vi.spyOn(systemFiles, method).mockImplementation(((file: never) =>
        this.#around(() => real[method](file), file)) as never);
    vi.spyOn(systemFiles, 'writeFile').mockImplementation(async (path, data, options) => {
      await this.#around(() => real.writeFile(path, data, options));
      if (options?.flush) this.#around(() => {}, path);
    });
    vi.spyOn(systemFiles, 'create').mockImplementation(async (path, mode) => {
      const file = await this.#around(() => real.create(path, mode));
      return {
        appendFile: bytes => this.#around(() => file.appendFile(bytes)),
        datasync: () => this.#around(() => file.datasync(), path),
        sync: () => this.#around(() => file.sync(), path),
        close: () => file.close(),
      };
    });
  }

  /** @param synced The file or directory that the call syncs. */
  #around<T>(call: () => T, synced?: string | number): T {
    this.cut();
    const inode = synced === undefined ? undefined : this.#find(synced);
    const endSync = inode && this.#beginSync(inode);
    const ended = <R>(result: R): R => {
      endSync?.();
      this.cut();
      return result;
    };
    const result = call();
    return result instanceof Promise ? (result.then(ended) as T) : ended(result);
  }

  /** A sync covers only what came before its start. */
  #beginSync(inode: Inode): () => void {
    const { directory } = inode;
    if (directory === null) {
      const bytes = inode.isWal ? fs.fstatSync(inode.descriptor).size : Infinity;
      return () => void (inode.durableBytes = Math.max(inode.durableBytes, bytes));
    }
    const { seen } = directory;
    const last = directory.changes.at(-1);
    return () => {
      const covered = last === undefined ? 0 : directory.changes.indexOf(last) + 1;
      if (directory.changes.splice(0, covered).length > 0) directory.durable = seen;
    };
  }

  #find(file: string | number): Inode | undefined {
    return this.#inodes.get(
      (typeof file === 'string' ? fs.statSync(file) : fs.fstatSync(file)).ino,
    );
  }

  /** Notes the changes of names since the last look. Undefined if another thread has just removed the file. */
  #scan(path: string): Inode | undefined {
    const inode = this.#open(path);
    if (!inode?.directory) return inode;
    const { seen: before, changes } = inode.directory;
    const seen: Names = new Map();
    // SQLite makes the index of a WAL again.
    for (const name of fs.readdirSync(path).filter(name => !name.endsWith('-shm'))) {
      const child = this.#scan(join(path, name));
      if (child !== undefined) seen.set(name, child);
    }
    const nameIn = (names: Names, child: Inode) =>
      names.keys().find(name => names.get(name) === child);
    for (const child of new Set([...before.values(), ...seen.values()])) {
      const change = { inode: child, from: nameIn(before, child), to: nameIn(seen, child) };
      const isReplaced = change.to === undefined && seen.has(change.from!);
      if (change.from !== change.to && !isReplaced) changes.push(change);
      // SQLite syncs a WAL before it moves its pages into the database.
      if (change.to === undefined && child.isWal) child.durableBytes = Infinity;
    }
    inode.directory.seen = seen;
    return inode;
  }

  #open(path: string): Inode | undefined {
    try {
      const known = this.#find(path);
      if (known !== undefined) return known;
      const descriptor = fs.openSync(path, 'r');
      const stats = fs.fstatSync(descriptor);
      const inode: Inode = {
        descriptor,
        isWal: path.endsWith('-wal'),
        durableBytes: basename(path) === DATABASE_FILE ? Infinity : 0,
        directory: stats.isDirectory()
          ? { seen: new Map(), durable: new Map(), changes: [] }
          : null,
      };
      this.#inodes.set(stats.ino, inode);
      return inode;
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return undefined;
      throw error;
    }
  }
}

export function writeTree(root: string, tree: Tree): void {
  for (const [path, content] of tree)
    if (content === null) fs.mkdirSync(join(root, path), { recursive: true });
    else fs.writeFileSync(join(root, path), content);
}
