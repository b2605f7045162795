// Folds a large array onto its last 3,344 bytes without changing its CRC-32C, by XORs of 16 bytes.
//
// x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of the CRC's polynomial, and so is its 128th power, in which
// each exponent counts 16-byte words. So a word may be taken away if it is XORed into the words 65, 155, 170, 195 and
// 209 places behind it. The work is done in WebAssembly's memory:
//
//     window: the last 209 words taken away | a block of the input | the tail

import { FOLD_MODULE } from './fold-module.ts';

export const WORD_BYTES = 16;
const WINDOW_BYTES = 209 * WORD_BYTES;
/** Window and block stay in the processor's nearest cache. */
const BLOCK_BYTES = 24 * 1024;
const TAIL_AT = WINDOW_BYTES + BLOCK_BYTES;

interface Folder {
  readonly memory: Uint8Array;
  fold(window: number, into: number, end: number): void;
}

declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (
    module: object,
  ) => { exports: Pick<Folder, 'fold'> & { memory: { buffer: ArrayBuffer } } };
};

let folder: Folder | null | undefined;

/**
 * Returns a short array whose CRC from a zero register equals that of `input` from `register`; valid until the next
 * call. `input` must be more than 209 whole words. Null if WebAssembly or its SIMD instructions are unavailable.
 */
export function folded(input: Uint8Array, register: number): Uint8Array | null {
  if (folder === undefined) folder = load();
  if (folder === null) return null;
  const { memory, fold } = folder;
  takeAway(folder, input.subarray(0, -WINDOW_BYTES), register);
  // The tail's words are kept, so they are not XORed into each other.
  memory.fill(0, WINDOW_BYTES, 2 * WINDOW_BYTES);
  memory.set(input.subarray(-WINDOW_BYTES), TAIL_AT);
  fold(0, TAIL_AT, TAIL_AT + WINDOW_BYTES);
  return memory.subarray(TAIL_AT, TAIL_AT + WINDOW_BYTES);
}

function takeAway({ memory, fold }: Folder, head: Uint8Array, register: number): void {
  memory.fill(0, 0, WINDOW_BYTES);
  // The first word of the window reaches the first word of the input, and no other.
  for (let i = 0; i < 4; i++) memory[i] = register >>> (8 * i);
  for (let at = 0; at < head.length; at += BLOCK_BYTES) {
    const block = head.subarray(at, at + BLOCK_BYTES);
    memory.set(block, WINDOW_BYTES);
    fold(0, WINDOW_BYTES, WINDOW_BYTES + block.length);
    memory.copyWithin(0, block.length, block.length + WINDOW_BYTES);
  }
}

function load(): Folder | null {
  try {
    const bytes = Uint8Array.from(atob(FOLD_MODULE), character => character.charCodeAt(0));
    const { memory, fold } = new WebAssembly.Instance(new WebAssembly.Module(bytes)).exports;
    return { memory: new Uint8Array(memory.buffer), fold };
  } catch {
    return null;
  }
}
