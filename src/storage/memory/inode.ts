// One file of a disk in memory: the durable bytes, and the changes that a power loss may take back. Reads are rare
// (recovery, snapshots) and writes are the log's hot path, so what programs see is put together only when somebody
// reads. A sync that fails leaves its changes as Linux does: they are seen, and count as written, so that no later
// sync makes them durable.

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
 * What a power loss does to a change that was not synced. `torn`: any subset of its sectors stays, the last of
 * them cut at any byte. `tornTail`: all stays but the last write of each file, of which a part does.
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

/** Bytes beyond the array up to `size` are zeros, so that preallocation costs nothing. */
class Image {
  size = 0;
  #bytes: Uint8Array = NOTHING;
  /** Another image has the same bytes: a write copies them first. */
  #isShared = false;

  get written(): Uint8Array {
    return this.#bytes;
  }

  /** Shares the bytes where it can: the next write then copies them. */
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

  /** Bytes of its own, at least up to `end`. */
  #reserve(end: number): void {
    if (end > SIZE_MAX) throw new RangeError('a disk in memory has no room for files this large');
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

export class MemoryInode {
  #durable = new Image();
  /** After a failed sync: what is seen instead of the durable bytes. */
  #cached: Image | null = null;
  #pending: Change[] = [];
  /** Changes that became durable so far; pending ones are numbered on from here. */
  #settled = 0;
  #size = 0;
  /** What programs see, while somebody reads and something is pending. */
  #seen: Image | null = null;

  get size(): number {
    return this.#size;
  }

  read(offset: number, length: number): Uint8Array {
    const base = this.#cached ?? this.#durable;
    if (this.#pending.length === 0) return base.read(offset, length);
    if (this.#seen === null) {
      this.#seen = base.clone();
      for (const change of this.#pending) this.#seen.apply(change);
    }
    return this.#seen.read(offset, length);
  }

  /** The caller never changes the bytes before they are durable. */
  write(offset: number, bytes: Uint8Array): void {
    this.#pending.push({ offset, bytes });
    this.#size = Math.max(this.#size, offset + bytes.length);
    this.#seen = null;
  }

  resize(size: number): void {
    this.#pending.push(size);
    this.#size = size;
    this.#seen = null;
  }

  /** Names the changes made so far, for settle(). */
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

  /** The first pending changes are clean, durable or not. */
  #forget(count: number): void {
    if (this.#cached !== null) {
      for (let i = 0; i < count; i++) this.#cached.apply(this.#pending[i]!);
    }
    if (count === this.#pending.length) this.#pending = [];
    else this.#pending.splice(0, count);
    this.#settled += count;
    this.#seen = null;
  }

  /** What stayed of the writes that were not synced, if the loss left it to chance. */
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
    this.#seen = null;
    this.#size = this.#durable.size;
    return kept;
  }

  /** A dead process may have handed over buffers that its ghosts still write to. */
  detach(): void {
    this.#pending = this.#pending.map(change =>
      typeof change === 'number' ? change : { offset: change.offset, bytes: change.bytes.slice() },
    );
  }

  /** Damage behind everyone's back. */
  poke(offset: number, bytes: Uint8Array): void {
    this.#durable.write(offset, bytes);
    this.#cached?.write(offset, bytes);
    this.#seen = null;
  }

  /** Where there is anything to damage: offsets of durable bytes that are not zero. */
  usedOffsets(): number[] {
    const used: number[] = [];
    const { written } = this.#durable;
    for (let i = 0; i < Math.min(written.length, this.#durable.size); i++) {
      if (written[i] !== 0) used.push(i);
    }
    return used;
  }

  /** A copy. */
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

  /** A copy without what is not durable. */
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
    // Nothing, everything and anything between are equally worth a try.
    const share = chance.pick([0, 0.5, 0.9, 1]);
    const end = change.offset + change.bytes.length;
    for (let from = change.offset; from < end; ) {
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
