// An in-memory disk that tracks visible and durable content separately. The exhaustive crash tests use it, and the
// simulator's disk shares its files and directories. It is harsher than a real disk:
//
// - an unsynced write may survive whole, in part (any subset of its 512-byte sectors, the last of them cut at any
//   byte), or not at all, independently of other unsynced writes;
// - an unsynced creation, rename or removal may survive or not, independently of the others;
// - after a failed sync the file is as Linux leaves it: the new bytes are visible, and no later sync writes them;
// - every operation can be made to fail, to report false success, or to be the last one before a crash.

import type { Disk, DiskFile, DiskLock, Path } from '../disk.ts';
import { StorageError } from '../log-store.ts';
import { MemoryFile } from './file.ts';
import type { Chance, MemoryInode } from './inode.ts';
import { MemoryTree } from './tree.ts';

export type DiskOpKind =
  | 'open'
  | 'list'
  | 'makeDir'
  | 'remove'
  | 'removeTree'
  | 'rename'
  | 'syncDir'
  | 'lock'
  | 'size'
  | 'read'
  | 'write'
  | 'sync'
  | 'writeAndSync'
  | 'allocate'
  | 'truncate'
  | 'close';

export interface DiskOp {
  /** 1, 2, 3, ... over the life of the disk object. */
  readonly number: number;
  readonly kind: DiskOpKind;
  readonly path: Path;
  readonly offset: number;
  readonly length: number;
}

/**
 * A fault to inject into one operation of the disk.
 * - `fail`: the operation reports `error`; a write has put its first `writtenBytes` in place.
 * - `halt`: the process dies here. The operation and all later ones never complete; `applied` says
 *   whether this one still reached the disk. Follow with crash().
 * - `lie`: a sync reports success and makes nothing durable.
 */
export type Verdict =
  | { readonly kind: 'fail'; readonly error: Error; readonly writtenBytes?: number }
  | { readonly kind: 'halt'; readonly applied: boolean }
  | { readonly kind: 'lie' };

export interface MemoryDiskOptions {
  /** Decides when an operation completes; must not call `complete` before it returns. */
  readonly schedule?: (complete: () => void, op: DiskOp) => void;
  /** Called once before each operation; returns the fault to inject, or null. */
  readonly fault?: (op: DiskOp) => Verdict | null;
  /** The prefix of paths in messages. */
  readonly name?: string;
}

/**
 * The effect of a power loss on unsynced changes. `random`: any subset survives, as described above. `tornTail`: all
 * survive except the last write of each file, of which only a random prefix does.
 */
export type LossModel =
  | { readonly unsynced: 'lost' | 'kept' }
  | { readonly unsynced: 'random' | 'tornTail'; readonly random: () => number };

function microtask(complete: () => void): void {
  void Promise.resolve().then(complete);
}

/** An in-memory disk that can simulate crashes, power losses and failed operations. */
export class MemoryDisk implements Disk {
  /** This hook and `fault` may be replaced at any time. */
  schedule: (complete: () => void, op: DiskOp) => void;
  fault: ((op: DiskOp) => Verdict | null) | null;
  readonly #name: string;
  #names = new MemoryTree();
  #locks = new Set<Path>();
  #operations = 0;
  /** Incremented by each crash. Files opened in an earlier generation belong to a dead process. */
  #generation = 0;
  #halted = false;

  constructor(options: MemoryDiskOptions = {}) {
    this.schedule = options.schedule ?? microtask;
    this.fault = options.fault ?? null;
    this.#name = options.name ?? 'memory';
  }

  /** Operations begun so far. */
  get operations(): number {
    return this.#operations;
  }

  get halted(): boolean {
    return this.#halted;
  }

  /** Simulates a power loss: unsynced changes are lost according to `loss`, and all open files and locks are gone. */
  crash(loss: LossModel = { unsynced: 'lost' }): void {
    const { unsynced } = loss;
    const chance = chanceOf('random' in loss ? loss.random : () => 0);
    this.#names.crash(unsynced === 'random' ? 'torn' : unsynced, chance);
    this.#afterDeath();
  }

  /** Simulates kill -9: everything written stays, synced or not. */
  killProcess(): void {
    this.#afterDeath();
  }

  #afterDeath(): void {
    this.#generation += 1;
    this.#halted = false;
    this.#locks = new Set();
  }

  /** An independent copy of the visible and the durable content, without open files, locks and faults. */
  clone(options: MemoryDiskOptions = {}): MemoryDisk {
    const copy = new MemoryDisk({ name: this.#name, ...options });
    copy.#names = this.#names.clone();
    return copy;
  }

  /** All files that a program would see now, sorted. */
  files(): Path[] {
    return [...this.#names.files.keys()].sort();
  }

  /** A copy of a file's content as seen now; null when there is no such file. */
  peek(path: Path): Uint8Array | null {
    const file = this.#names.get(path);
    return file?.read(0, file.size).slice() ?? null;
  }

  /** Simulates bit rot: changes both the visible and the durable bytes. */
  poke(path: Path, offset: number, bytes: Uint8Array): void {
    this.#inode(path).poke(offset, bytes);
  }

  open(path: Path, create: 'new' | 'never' | 'ifMissing'): Promise<DiskFile> {
    return this.#operate(this.#op('open', path), () => {
      const known = this.#names.get(path);
      if (known !== undefined && create === 'new') throw this.#error(`${path} exists already`);
      if (known !== undefined) return new MemoryFile(this, this.#generation, path, known);
      if (create === 'never') throw this.#error(`${path} does not exist`);
      this.#checkParent(path);
      return new MemoryFile(this, this.#generation, path, this.#names.create(path));
    });
  }

  list(dir: Path): Promise<string[]> {
    return this.#operate(this.#op('list', dir), () => this.#names.list(dir));
  }

  makeDir(dir: Path): Promise<void> {
    return this.#operate(this.#op('makeDir', dir), () => {
      this.#checkParent(dir);
      this.#names.makeDir(dir);
    });
  }

  remove(path: Path): Promise<void> {
    return this.#operate(this.#op('remove', path), () => {
      this.#inode(path);
      this.#names.remove(path);
    });
  }

  removeTree(dir: Path): Promise<void> {
    return this.#operate(this.#op('removeTree', dir), () => this.#names.removeTree(dir));
  }

  rename(from: Path, to: Path): Promise<void> {
    return this.#operate(this.#op('rename', from), () => {
      const inode = this.#inode(from);
      this.#checkParent(to);
      this.#names.rename(from, to, inode);
    });
  }

  syncDir(dir: Path): Promise<void> {
    const op = this.#op('syncDir', dir);
    // Changes made while the sync is in progress are not covered by it.
    const settle = this.#names.beginSync(dir);
    return this.#operate(op, () => {}, settle);
  }

  lock(path: Path): Promise<DiskLock> {
    return this.#operate(this.#op('lock', path), () => {
      if (this.#locks.has(path)) {
        throw new StorageError('LOCKED', `${this.describe(path)} is locked by another node`);
      }
      const locks = this.#locks.add(path);
      return {
        release: () => {
          locks.delete(path);
          return Promise.resolve();
        },
      };
    });
  }

  async spareBytes(): Promise<number> {
    return Number.POSITIVE_INFINITY;
  }

  describe(path: Path): string {
    return path === '' ? this.#name : `${this.#name}/${path}`;
  }

  /** For MemoryFile only: an operation on an open file. */
  operateOn<T>(
    file: MemoryFile,
    kind: DiskOpKind,
    offset: number,
    bytes: Uint8Array | null,
    apply: () => T,
    settle?: () => void,
  ): Promise<T> {
    if (file.generation !== this.#generation) return new Promise(() => {});
    const op = this.#op(kind, file.path, offset, bytes?.length ?? 0);
    return this.#operate(op, apply, settle, written => {
      if (bytes !== null && written > 0) file.inode.write(offset, bytes.slice(0, written));
      if (kind === 'sync' || kind === 'writeAndSync') file.inode.fail(file.inode.mark());
    });
  }

  #op(kind: DiskOpKind, path: Path, offset = 0, length = 0): DiskOp {
    this.#operations += 1;
    return { number: this.#operations, kind, path, offset, length };
  }

  /** `apply` takes effect at once, `settle` (durability) when the operation completes. */
  #operate<T>(
    op: DiskOp,
    apply: () => T,
    settle?: () => void,
    applyPart?: (writtenBytes: number) => void,
  ): Promise<T> {
    const generation = this.#generation;
    return new Promise<T>((resolve, reject) => {
      if (this.#halted) return;
      const verdict = this.fault?.(op) ?? null;
      if (verdict?.kind === 'halt') {
        this.#halted = true;
        if (!verdict.applied) return;
      }
      let outcome: () => void;
      let failed = false;
      try {
        if (verdict?.kind === 'fail') {
          applyPart?.(verdict.writtenBytes ?? 0);
          throw verdict.error;
        }
        const value = apply();
        outcome = () => {
          if (verdict?.kind !== 'lie') settle?.();
          resolve(value);
        };
      } catch (error) {
        failed = true;
        outcome = () => reject(error);
      }
      if (verdict?.kind === 'halt') {
        if (!failed) settle?.();
        return;
      }
      this.schedule(() => {
        if (generation === this.#generation && !this.#halted) outcome();
      }, op);
    });
  }

  #checkParent(path: Path): void {
    if (!this.#names.hasParent(path)) throw this.#error(`the directory of ${path} is missing`);
  }

  #inode(path: Path): MemoryInode {
    const inode = this.#names.get(path);
    if (inode === undefined) throw this.#error(`${path} does not exist`);
    return inode;
  }

  #error(message: string): StorageError {
    return new StorageError('IO', `${this.#name}: ${message}`);
  }
}

function chanceOf(random: () => number): Chance {
  const below = (n: number) => Math.floor(random() * n);
  return {
    below,
    chance: probability => random() < probability,
    pick: items => items[below(items.length)]!,
  };
}
