// One file of the memory disk: its durable bytes, and the pending changes that a power loss may undo. Writes are the
// log's hot path and reads are rare, so the visible content is assembled only on a read. As on Linux, the changes of a
// failed sync stay visible and count as clean, so no later sync makes them durable.

export const SECTOR_BYTES = 512;
const SIZE_MAX = 1024 * 1024 * 1024;
const FIRST_BYTES = 8192;
const NOTHING = new Uint8Array(0);

interface Write {
  readonly offset: number;
  readonly bytes: Uint8Array;
}
/** A write, or a new size. */
type Change = Write | number;

/**
 * The effect of a power loss on an unsynced change. `torn`: any subset of its sectors survives, the last of them cut at
 * any byte. `tornTail`: all changes survive except the last write of each file, of which a prefix does.
 */
export type Loss = 'lost' | 'kept' | 'torn' | 'tornTail';

export interface Chance {
  /** An integer from 0 to n - 1. */
  below(n: number): number;
  chance(probability: number): boolean;
  pick<T>(items: readonly T[]): T;
}

interface Kept {
  some: boolean;
  all: boolean;
}

/** The content of a file. Bytes between the end of the array and `size` are zeros, so preallocation is free. */
class Image {
  size = 0;
  #bytes: Uint8Array = NOTHING;
  /** Copy-on-write: the bytes are shared with another image or a reader, so a write must copy them first. */
  #isShared = false;

  get written(): Uint8Array {
    return this.#bytes;
  }

  /** Returns a view of the bytes if possible, and marks them as shared. */
  read(offset: number, length: number): Uint8Array {
    const end = Math.max(offset, Math.min(this.size, offset + length));
    if (end <= this.#bytes.length) {
      this.#isShared = true;
      return this.#bytes.subarray(offset, end);
    }
    const result = new Uint8Array(end - offset);
    if (offset < this.#bytes.length) result.set(this.#bytes.subarray(offset));
    return result;
  }

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    if (this.#isShared || end > this.#bytes.length) this.#reserve(end);
    this.#bytes.set(bytes, offset);
    if (end > this.size) this.size = end;
  }

  resize(size: number): void {
    if (size < this.#bytes.length) {
      if (this.#isShared) this.#own(this.#bytes.slice(0, size));
      else this.#bytes.fill(0, size);
    }
    this.size = size;
  }

  apply(change: Change): void {
    if (typeof change === 'number') this.resize(change);
    else this.write(change.offset, change.bytes);
  }

  clone(): Image {
    const copy = new Image();
    copy.size = this.size;
    copy.#bytes = this.#bytes;
    copy.#isShared = true;
    this.#isShared = true;
    return copy;
  }

  /** Copies the bytes into an unshared array of at least `end` bytes. */
  #reserve(end: number): void {
    if (end > SIZE_MAX)
      throw new RangeError('the in-memory disk does not support files this large');
    const { length } = this.#bytes;
    const own = new Uint8Array(end <= length ? length : Math.max(end, 2 * length, FIRST_BYTES));
    own.set(this.#bytes);
    this.#own(own);
  }

  #own(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#isShared = false;
  }
}

/** The content of one file of a MemoryDisk: its durable bytes, and the changes that are not synced yet. */
export class MemoryInode {
  #durable = new Image();
  /** The page cache after a failed sync: readers see this image instead of the durable one. */
  #cached: Image | null = null;
  #pending: Change[] = [];
  /** The number of changes that are no longer pending. Pending changes are numbered from here. */
  #settled = 0;
  #size = 0;
  /** The visible content, cached between reads while changes are pending. */
  #visible: Image | null = null;

  get size(): number {
    return this.#size;
  }

  read(offset: number, length: number): Uint8Array {
    const base = this.#cached ?? this.#durable;
    if (this.#pending.length === 0) return base.read(offset, length);
    if (this.#visible === null) {
      this.#visible = base.clone();
      for (const change of this.#pending) this.#visible.apply(change);
    }
    return this.#visible.read(offset, length);
  }

  /** Adds a pending write. The caller must not change the bytes until they are durable. */
  write(offset: number, bytes: Uint8Array): void {
    this.#pending.push({ offset, bytes });
    this.#size = Math.max(this.#size, offset + bytes.length);
    this.#visible = null;
  }

  resize(size: number): void {
    this.#pending.push(size);
    this.#size = size;
    this.#visible = null;
  }

  /** Returns a position after all changes so far, for settle() or fail(). */
  mark(): number {
    return this.#settled + this.#pending.length;
  }

  /** Makes all changes up to the mark durable. */
  settle(mark: number): void {
    const count = mark - this.#settled;
    if (count <= 0) return;
    for (let i = 0; i < count; i++) this.#durable.apply(this.#pending[i]!);
    this.#forget(count);
  }

  /** The sync of all changes up to the mark has failed. */
  fail(mark: number): void {
    const count = mark - this.#settled;
    if (count <= 0) return;
    this.#cached ??= this.#durable.clone();
    this.#forget(count);
  }

  /** Removes the first `count` changes from the pending list, whether or not they became durable. */
  #forget(count: number): void {
    if (this.#cached !== null) {
      for (let i = 0; i < count; i++) this.#cached.apply(this.#pending[i]!);
    }
    if (count === this.#pending.length) this.#pending = [];
    else this.#pending.splice(0, count);
    this.#settled += count;
    this.#visible = null;
  }

  /** Simulates a power loss. Returns how much of the unsynced writes survived, for the loss model `torn`. */
  crash(loss: Loss, chance: Chance): Kept {
    const kept = { some: false, all: true };
    const last = loss === 'tornTail' ? this.#pending.findLast(isWrite) : undefined;
    for (const change of this.#pending) {
      if (change === last) this.#applyPrefix(change, chance);
      else if (loss === 'torn') this.#applySome(change, chance, kept);
      else if (loss !== 'lost') this.#durable.apply(change);
    }
    this.#settled += this.#pending.length;
    this.#pending = [];
    this.#cached = null;
    this.#visible = null;
    this.#size = this.#durable.size;
    return kept;
  }

  /** Copies the buffers of pending writes, which leftover callbacks of a killed process may still modify. */
  detach(): void {
    this.#pending = this.#pending.map(change =>
      typeof change === 'number' ? change : { offset: change.offset, bytes: change.bytes.slice() },
    );
  }

  /** Simulates bit rot: changes the durable bytes directly. */
  poke(offset: number, bytes: Uint8Array): void {
    this.#durable.write(offset, bytes);
    this.#cached?.write(offset, bytes);
    this.#visible = null;
  }

  /** The offsets of the non-zero durable bytes, as targets for injected damage. */
  usedOffsets(): number[] {
    const used: number[] = [];
    const { written } = this.#durable;
    for (let i = 0; i < Math.min(written.length, this.#durable.size); i++) {
      if (written[i] !== 0) used.push(i);
    }
    return used;
  }

  /** Returns a copy of durable bytes. */
  peekDurable(offset: number, length: number): Uint8Array {
    return this.#durable.read(offset, length).slice();
  }

  clone(): MemoryInode {
    const copy = this.cloneDurable();
    copy.#cached = this.#cached?.clone() ?? null;
    copy.#pending = [...this.#pending];
    copy.#settled = this.#settled;
    copy.#size = this.#size;
    return copy;
  }

  /** A copy of the file with only its durable content. */
  cloneDurable(): MemoryInode {
    const copy = new MemoryInode();
    copy.#durable = this.#durable.clone();
    copy.#size = this.#durable.size;
    return copy;
  }

  #applyPrefix({ offset, bytes }: Write, chance: Chance): void {
    this.#durable.write(offset, bytes.subarray(0, chance.below(bytes.length + 1)));
  }

  #applySome(change: Change, chance: Chance, kept: Kept): void {
    if (typeof change === 'number') {
      if (chance.chance(0.5)) this.#durable.resize(change);
      return;
    }
    // Losing all sectors, none and some are all worth testing.
    const share = chance.pick([0, 0.5, 0.9, 1]);
    const end = change.offset + change.bytes.length;
    for (let from = change.offset; from < end;) {
      const to = Math.min(end, (Math.floor(from / SECTOR_BYTES) + 1) * SECTOR_BYTES);
      if (chance.chance(share)) {
        const cut = chance.chance(0.1) ? from + chance.below(to - from) : to;
        const part = change.bytes.subarray(from - change.offset, cut - change.offset);
        this.#durable.write(from, part);
        kept.some = true;
        kept.all &&= cut === to;
      } else kept.all = false;
      from = to;
    }
  }
}

function isWrite(change: Change): change is Write {
  return typeof change !== 'number';
}
