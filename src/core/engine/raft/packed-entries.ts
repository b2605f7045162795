// The entries that a log keeps before its snapshot, in a compact form. Only lagging followers need them, there may be a
// million, and the objects of a small entry take several times as much memory as its data.

import type { Entry, EntryKind, LogIndex } from './types.ts';

const BLOCK_ENTRIES = 32;
/** Larger entries would gain little from being copied. */
const BLOCK_BYTES_MAX = 32 * 1024;
/** An entry's term, session and sequence, and the end of its data. */
const NUMBERS = 4;

interface PackedBlock {
  readonly first: LogIndex;
  readonly kinds: readonly EntryKind[];
  readonly numbers: Float64Array;
  readonly data: Uint8Array;
}

/** A block that is not packed has holes in the place of dropped entries. */
type Block = PackedBlock | (Entry | undefined)[];

/** Stores the entries that a log keeps before its snapshot in a compact form. */
export class PackedEntries {
  length = 0;
  readonly #blocks: Block[] = [];
  /** The entries of the first block that have been dropped. */
  #dropped = 0;

  /** Takes as many entries as fill whole blocks, and returns their number. */
  append(entries: readonly Entry[]): number {
    const count = entries.length - (entries.length % BLOCK_ENTRIES);
    for (let at = 0; at < count; at += BLOCK_ENTRIES)
      this.#blocks.push(pack(entries.slice(at, at + BLOCK_ENTRIES)));
    this.length += count;
    return count;
  }

  /** `position` is below the length. */
  at(position: number): Entry | undefined {
    if (position < 0) return undefined;
    const block = this.#blockAt(position);
    const i = (position + this.#dropped) % BLOCK_ENTRIES;
    if (!('numbers' in block)) return block[i];
    const { numbers } = block;
    const at = NUMBERS * i;
    return {
      term: integerAt(numbers, at),
      index: block.first + i,
      kind: block.kinds[i]!,
      data: block.data.subarray(startOf(block, i), startOf(block, i + 1)),
      session: integerAt(numbers, at + 1),
      sequence: integerAt(numbers, at + 2),
      config: null,
    };
  }

  /** The length of an entry's data, without creating the entry. */
  lengthAt(position: number): number {
    const block = this.#blockAt(position);
    const i = (position + this.#dropped) % BLOCK_ENTRIES;
    return 'numbers' in block ? startOf(block, i + 1) - startOf(block, i) : block[i]!.data.length;
  }

  /** Removes the first entries, at most all. */
  drop(count: number): void {
    const dropped = Math.min(count, this.length);
    this.length -= dropped;
    this.#blocks.splice(0, Math.floor((this.#dropped + dropped) / BLOCK_ENTRIES));
    this.#dropped = (this.#dropped + dropped) % BLOCK_ENTRIES;
    // A packed block is small, but the entries of any other can have any size.
    const [first] = this.#blocks;
    if (Array.isArray(first)) first.fill(undefined, 0, this.#dropped);
  }

  #blockAt(position: number): Block {
    return this.#blocks[Math.floor((position + this.#dropped) / BLOCK_ENTRIES)]!;
  }
}

/**
 * V8 reads a Float64Array as floating-point numbers. One entry with such a field would change the layout of all entries in
 * the process, and leave the code that handles them slow. Math.floor() returns a small integer where that is possible.
 */
function integerAt(numbers: Float64Array, at: number): number {
  return Math.floor(numbers[at]!);
}

function startOf({ numbers }: PackedBlock, i: number): number {
  return i === 0 ? 0 : integerAt(numbers, NUMBERS * i - 1);
}

function pack(entries: Entry[]): Block {
  const bytes = entries.reduce((sum, { data }) => sum + data.length, 0);
  if (bytes > BLOCK_BYTES_MAX || entries.some(({ config }) => config !== null)) return entries;
  const numbers = new Float64Array(NUMBERS * entries.length);
  const data = new Uint8Array(bytes);
  let end = 0;
  let at = 0;
  for (const entry of entries) {
    data.set(entry.data, end);
    end += entry.data.length;
    numbers[at++] = entry.term;
    numbers[at++] = entry.session;
    numbers[at++] = entry.sequence;
    numbers[at++] = end;
  }
  return { first: entries[0]!.index, kinds: entries.map(({ kind }) => kind), numbers, data };
}
