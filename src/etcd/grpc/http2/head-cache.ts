// Caches the parsed form of recent header blocks. The calls on a warm connection repeat the same few bytes of table
// indices, and comparing them is far cheaper than decoding and validating them. An entry is valid only while the HPACK
// table is unchanged.
import type { HpackDecoder } from '../hpack/decoder.ts';
import type { HeaderField } from '../hpack/table.ts';

const ENTRIES = 16;
const BLOCK_BYTES_MAX = 1024;

interface Entry<T> {
  readonly block: Uint8Array;
  readonly generation: number;
  readonly head: T;
}

export class HeadCache<T> {
  readonly #decoder: HpackDecoder;
  readonly #build: (fields: readonly HeaderField[] | null) => T;
  readonly #entries: Entry<T>[] = [];
  #next = 0;

  /** @param build Parses the fields. It gets null if the header list was over its limit. */
  constructor(decoder: HpackDecoder, build: (fields: readonly HeaderField[] | null) => T) {
    this.#decoder = decoder;
    this.#build = build;
  }

  /** Returns the parsed block. The result is shared between calls, and must not be modified. */
  read(bytes: Uint8Array, start: number, end: number): T {
    const generation = this.#decoder.generation;
    const entries = this.#entries;
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      if (entry.generation === generation && sameBytes(entry.block, bytes, start, end)) {
        return entry.head;
      }
    }
    const head = this.#build(this.#decoder.decode(bytes, start, end));
    if (this.#decoder.generation === generation && end - start <= BLOCK_BYTES_MAX) {
      this.#entries[this.#next] = { block: bytes.slice(start, end), generation, head };
      this.#next = (this.#next + 1) % ENTRIES;
    }
    return head;
  }
}

function sameBytes(block: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (block.length !== end - start) return false;
  for (let i = 0; i < block.length; i++) {
    if (block[i] !== bytes[start + i]) return false;
  }
  return true;
}
