// A simulated disk that can be slow, full, failing or silently corrupt. It tracks both the visible contents and those
// that survive a power loss, and completes each operation as a simulation event. It is separate from storage's memory
// disk so that a log write costs only one callback.

import { assert } from '../../../core/engine/raft/assert.ts';
import type { Disk, DiskFile, DiskLock, Done, Path } from '../../../core/engine/storage/disk.ts';
import { StorageError } from '../../../core/engine/storage/log-store.ts';
import {
  type Loss,
  type MemoryInode,
  SECTOR_BYTES,
} from '../../../core/engine/storage/memory/inode.ts';
import { type CrashTraces, MemoryTree } from '../../../core/engine/storage/memory/tree.ts';
import { mix32, type Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import { OPERATION_US, OpenFile } from './open-file.ts';

/** The current behaviour of a disk, which faults change. Times are in microseconds. */
export interface DiskBehaviour {
  /** The mean duration of a sync. */
  syncUs: number;
  /** Everything takes this many times longer. */
  slowness: number;
  /** Files can't grow whose paths begin with this: all of them, or snapshots only; null: none. */
  full: Path | null;
  /** The next sync fails. Its data stays visible, but never becomes durable. */
  failNextSync: boolean;
  /** The process dies at the n-th operation from now; 0: it doesn't. */
  dieAt: number;
  /** Whether the process dies before that operation takes effect; random if not set. */
  dieBefore?: boolean;
}

/** A write that is later lost (`stale`), or also lands at a wrong offset (`misdirected`). */
interface LatentDamage {
  readonly kind: 'stale' | 'misdirected';
  file: MemoryInode | null;
  offset: number;
  before: Uint8Array;
  written: Uint8Array;
  /** Writes to the file since then. The damage is applied only once it is no longer at the end of the log. */
  writesSince: number;
}

const OPERATION_US_MAX = 10_000_000;
const WRITES_BEFORE_DAMAGE = 3;
const LAST_BYTES = 100;
/** All other files are written by calls that return a promise. */
const LOG: Path = 'log/';

export class SimDisk implements Disk {
  readonly mood: DiskBehaviour;
  /** Called when `dieAt` is reached: the process must be killed at once. */
  onDeath: (() => void) | null = null;
  /** Called when the process is told that a sync failed. */
  onSyncError: (() => void) | null = null;
  /** A sync has failed in this incarnation: nothing may be acknowledged any more. */
  syncFailed = false;
  operations = 0;
  /** Writes of which a full disk took only a part. */
  shortWrites = 0;
  readonly #name: string;
  readonly #chance: Prng;
  #process: Process | null = null;
  #names = new MemoryTree();
  #locks = new Set<Path>();
  #halted = false;
  #latent: LatentDamage | null = null;

  constructor(name: string, chance: Prng, syncUs: number) {
    this.#name = name;
    this.#chance = chance;
    this.mood = { syncUs, slowness: 1, full: null, failNextSync: false, dieAt: 0 };
  }

  /** A new incarnation opens the disk. */
  attach(process: Process): void {
    this.#process = process;
    this.#halted = false;
    this.#locks = new Set();
    this.syncFailed = false;
    this.mood.failNextSync = false;
    this.mood.dieAt = 0;
  }

  /** Detaches the dead process. With `loss` null there is no power loss, and unsynced writes stay visible. */
  release(loss: Loss | null): CrashTraces {
    this.#process = null;
    if (loss !== null) return this.#names.crash(loss, this.#chance);
    this.#names.detach();
    return { renamesLost: 0, keptSome: false, toreSome: false };
  }

  /** A copy of what would survive a power loss now, for checks only. */
  cloneDurable(process: Process, chance: Prng): SimDisk {
    const copy = new SimDisk(`${this.#name}-image`, chance, 1);
    copy.#names = this.#names.cloneDurable();
    copy.attach(process);
    return copy;
  }

  /** All that is durable now, to put back later. */
  durableNames(): MemoryTree {
    return this.#names.cloneDurable();
  }

  /** Rolls the closed disk back to an earlier image: all files, or those under this prefix. */
  putBack(image: MemoryTree, prefix: string): void {
    this.#names.putBack(image, prefix);
  }

  get files(): ReadonlyMap<Path, MemoryInode> {
    return this.#names.files;
  }

  /** Bit rot: one bit of some durable byte changes. Returns where, null when there is nothing. */
  rot(chance: Prng, under: Path = ''): string | null {
    const path = this.#victim(chance, under);
    if (path === null) return null;
    const file = this.#names.get(path)!;
    const used = file.usedOffsets();
    if (used.length === 0) return null;
    // The last batch is where damage looks most like a write that a crash cut short.
    const offset = chance.pick(chance.chance(0.5) ? used.slice(-LAST_BYTES) : used);
    const byte = file.peekDurable(offset, 1);
    byte[0] = byte[0]! ^ (1 << chance.below(8));
    file.poke(offset, byte);
    return `${path} at ${offset}`;
  }

  /** Arranges for the next log write to be damaged, once later writes have followed it. */
  plant(kind: LatentDamage['kind']): void {
    const none = new Uint8Array(0);
    this.#latent = { kind, file: null, offset: 0, before: none, written: none, writesSince: 0 };
  }

  cancelLatentDamage(): void {
    this.#latent = null;
  }

  open(path: Path, create: 'new' | 'never' | 'ifMissing'): Promise<DiskFile> {
    const known = this.#names.get(path);
    if (known !== undefined || create === 'never') {
      return this.#readOnlyOperation(() => {
        if (known === undefined) throw this.#error(`${path} does not exist`);
        if (create === 'new') throw this.#error(`${path} exists already`);
        return new OpenFile(this, this.#process!, path, known);
      });
    }
    return this.#operate(OPERATION_US, () => {
      if (!this.#names.hasParent(path)) throw this.#error(`the directory of ${path} is missing`);
      return new OpenFile(this, this.#process!, path, this.#names.create(path));
    });
  }

  list(dir: Path): Promise<string[]> {
    return this.#readOnlyOperation(() => this.#names.list(dir));
  }

  makeDir(dir: Path): Promise<void> {
    return this.#operate(OPERATION_US, () => {
      if (!this.#names.hasParent(dir)) throw this.#error(`the directory of ${dir} is missing`);
      this.#names.makeDir(dir);
    });
  }

  remove(path: Path): Promise<void> {
    return this.#operate(OPERATION_US, () => {
      this.#existing(path);
      this.#names.remove(path);
    });
  }

  removeTree(dir: Path): Promise<void> {
    return this.#operate(OPERATION_US, () => this.#names.removeTree(dir));
  }

  rename(from: Path, to: Path): Promise<void> {
    return this.#operate(OPERATION_US, () => {
      const file = this.#existing(from);
      if (!this.#names.hasParent(to)) throw this.#error(`the directory of ${to} is missing`);
      this.#names.rename(from, to, file);
    });
  }

  syncDir(dir: Path): Promise<void> {
    // Changes made while the sync is in progress are not covered by it.
    const settle = this.#names.beginSync(dir);
    return this.#operate(this.#syncUs(), nothing, isDone => isDone && settle());
  }

  lock(path: Path): Promise<DiskLock> {
    return this.#readOnlyOperation(() => {
      if (this.#locks.has(path)) {
        throw new StorageError('LOCKED', `${this.describe(path)} is locked by another node`);
      }
      const locks = this.#locks.add(path);
      const release = async () => {
        locks.delete(path);
      };
      return { release };
    });
  }

  /** Always infinite: this disk reports that it is full only when a file grows. */
  async spareBytes(): Promise<number> {
    return Number.POSITIVE_INFINITY;
  }

  describe(path: Path): string {
    return path === '' ? this.#name : `${this.#name}/${path}`;
  }

  // -------------------------------------------------------------------------- for open files

  operateOn<T>(owner: Process, us: number, apply: () => T): Promise<T> {
    if (owner !== this.#process) return new Promise(() => {});
    return this.#operate(us, apply);
  }

  /** Closing is not counted as an operation, because a crash there changes nothing. */
  close(owner: Process): Promise<void> {
    if (owner !== this.#process || this.#halted) return new Promise(() => {});
    this.#recordActivity(owner);
    return Promise.resolve();
  }

  readOnlyOperationFor<T>(owner: Process, look: () => T): Promise<T> {
    return owner === this.#process ? this.#readOnlyOperation(look) : new Promise(() => {});
  }

  sync(owner: Process, file: MemoryInode): Promise<void> {
    if (owner !== this.#process) return new Promise(() => {});
    const mark = file.mark();
    return this.#operate(this.#syncUs(), nothing, isDone => {
      if (isDone) file.settle(mark);
      else file.fail(mark);
    });
  }

  /** The log's hot path: no promise. */
  writeAndSync(
    owner: Process,
    file: MemoryInode,
    offset: number,
    bytes: Uint8Array,
    done: Done,
  ): void {
    if (owner !== this.#process || this.#halted) return;
    const { world } = owner;
    const digest = digestOf(bytes);
    world.digest(digest);
    const dies = this.#countAndCheckDeath();
    if (dies && (this.mood.dieBefore ?? this.#chance.chance(0.5))) return;
    const error = this.growthError(LOG, file, offset + bytes.length);
    const before = this.#latent?.file === null ? file.peekDurable(offset, SECTOR_BYTES) : null;
    if (error === null) file.write(offset, bytes);
    else this.writeWhatFits(file, offset, bytes);
    if (dies) return;
    const mark = file.mark();
    owner.logWrites += 1;
    const fails = error === null && this.#takeSyncFailure();
    world.after(this.#durationUs(this.#syncUs()), 'written', owner, () => {
      // A real disk may read the buffer at any time until now.
      assert(digestOf(bytes) === digest, 'a buffer is not reused while it is being written');
      owner.logWrites -= 1;
      if (owner.calls > 0) owner.stirred = true;
      if (error !== null || fails) {
        owner.stirred = true;
        if (fails) {
          file.fail(mark);
          this.onSyncError?.();
        }
        return done(error ?? this.#error('input/output error'));
      }
      file.settle(mark);
      if (this.#latent !== null) this.#noteWrite(file, offset, bytes, before);
      done(null);
    });
  }

  /** A short write: a full disk accepts only the bytes that fit into the file's existing space. */
  writeWhatFits(file: MemoryInode, offset: number, bytes: Uint8Array): void {
    const fits = Math.min(bytes.length, file.size - offset);
    if (fits <= 0) return;
    this.shortWrites += 1;
    file.write(offset, bytes.subarray(0, fits));
  }

  /** Null, or why a file can't become this large. */
  growthError(path: Path, file: MemoryInode, size: number): StorageError | null {
    const { full } = this.mood;
    if (full === null || size <= file.size || !path.startsWith(full)) return null;
    return new StorageError('FULL', `no space left for ${this.describe(path)}`, { path });
  }

  // -------------------------------------------------------------------------- inside

  /**
   * Runs an operation that changes nothing on disk, so it takes no time and is not an event. The process can still be
   * made to die at it.
   */
  #readOnlyOperation<T>(look: () => T): Promise<T> {
    const process = this.#process;
    if (process === null || this.#halted || this.#countAndCheckDeath())
      return new Promise(() => {});
    this.#recordActivity(process);
    try {
      return Promise.resolve(look());
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #recordActivity(process: Process): void {
    process.world.activity += 1;
    process.stirred = true;
    process.touch();
  }

  /**
   * Runs a changing operation. `apply` takes effect at once; for a sync, `settle` is told at completion whether it
   * succeeded.
   */
  #operate<T>(us: number, apply: () => T, settle?: (isDone: boolean) => void): Promise<T> {
    const process = this.#process;
    if (process === null || this.#halted) return new Promise(() => {});
    process.touch();
    const dies = this.#countAndCheckDeath();
    if (dies && (this.mood.dieBefore ?? this.#chance.chance(0.5))) return new Promise(() => {});
    const fails = settle !== undefined && this.#takeSyncFailure();
    return new Promise<T>((resolve, reject) => {
      let finish: () => void;
      try {
        if (fails) throw this.#error('input/output error');
        const value = apply();
        finish = () => {
          settle?.(true);
          resolve(value);
        };
      } catch (error) {
        finish = () => {
          if (fails) {
            settle(false);
            this.onSyncError?.();
          }
          reject(error);
        };
      }
      if (dies) return;
      process.diskOperations += 1;
      process.world.after(this.#durationUs(us), 'disk', process, () => {
        process.diskOperations -= 1;
        process.stirred = true;
        finish();
      });
    });
  }

  /** The duration of an operation, capped however slow the disk is. */
  #durationUs(us: number): number {
    return Math.min(us * this.mood.slowness, OPERATION_US_MAX);
  }

  #syncUs(): number {
    return this.#chance.heavyTail(this.mood.syncUs);
  }

  /** True when the process dies with this operation. */
  #countAndCheckDeath(): boolean {
    this.operations += 1;
    if (this.mood.dieAt === 0) return false;
    if (--this.mood.dieAt > 0) return false;
    this.#halted = true;
    this.onDeath?.();
    return true;
  }

  #takeSyncFailure(): boolean {
    if (!this.mood.failNextSync) return false;
    this.mood.failNextSync = false;
    this.syncFailed = true;
    return true;
  }

  #noteWrite(
    file: MemoryInode,
    offset: number,
    bytes: Uint8Array,
    before: Uint8Array | null,
  ): void {
    const latent = this.#latent!;
    if (latent.file === null) {
      // The damage was planted while this write was in flight: it is meant for the next one.
      if (before === null) return;
      latent.file = file;
      latent.offset = offset;
      latent.before = before;
      latent.written = bytes.slice(0, SECTOR_BYTES);
      return;
    }
    // A start on a full disk writes the log's last batch again, which leaves it at the end.
    if (offset === latent.offset) return;
    if (file !== latent.file || ++latent.writesSince < WRITES_BEFORE_DAMAGE) return;
    this.#latent = null;
    if (latent.kind === 'stale') {
      file.poke(latent.offset, latent.before);
      return;
    }
    const target = latent.offset + SECTOR_BYTES * (1 + this.#chance.below(WRITES_BEFORE_DAMAGE));
    if (target >= offset) return;
    file.poke(target, latent.written);
  }

  /** Most damage hits the log, because that is where most bytes are. */
  #victim(chance: Prng, under: Path): Path | null {
    const paths = [...this.#names.files.keys()].filter(path => path.startsWith(under)).sort();
    const logs = paths.filter(path => path.startsWith('log/'));
    if (paths.length === 0) return null;
    if (logs.length === 0 || chance.chance(0.3)) return chance.pick(paths);
    return chance.chance(0.5) ? logs.at(-1)! : chance.pick(logs);
  }

  #existing(path: Path): MemoryInode {
    const file = this.#names.get(path);
    if (file === undefined) throw this.#error(`${path} does not exist`);
    return file;
  }

  #error(message: string): StorageError {
    return new StorageError('IO', `${this.#name}: ${message}`);
  }
}

function nothing(): void {}

/** A cheap digest of a batch: its length and the header bytes that hold a checksum. */
function digestOf(bytes: Uint8Array): number {
  let h = bytes.length;
  for (let i = 4; i < 12 && i < bytes.length; i++) h = mix32(h, bytes[i]!);
  return h;
}
