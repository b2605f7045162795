// The time and the random numbers of a command. Both come from the stamp that its proposer has put into the log entry,
// so they are equal on all nodes and in every replay.

import { createHash } from '../../../core/base/hashes.ts';
import { ByteWriter } from '../../../core/engine/wire/bytes.ts';
import type { Stamp } from '../formats/stamp.ts';
import type { ApplyContext } from './state-machine.ts';

/** Marks a state machine whose commands are proposed with a stamp. It is shared by all copies of the package. */
export const NEEDS_STAMPS: unique symbol = Symbol.for('kontiki.needsStamps');

/** Thrown by a state machine that has changed nothing, and has to get the command again with `isDirect`. */
export const RUN_DIRECTLY: unique symbol = Symbol.for('kontiki.runDirectly');

export interface CommandContext extends ApplyContext {
  /** The clock of the node that proposed the command, in milliseconds since 1970. It can be behind that of an earlier command. */
  readonly now: number;
  /** Returns the command's next random number in [0, 1). Only a reader of the log can predict it. */
  readonly random: () => number;
}

/** The context that a node passes to apply(). */
export interface StampedContext extends ApplyContext {
  readonly stamp?: Stamp;
  /** The node rebuilds the state if the command throws, so the machine need not take its changes back. */
  readonly isDirect?: true;
}

/**
 * Creates a command's context, with its time and random numbers. It avoids spreads and getters, each of which costs V8 as
 * much as a simple command.
 */
export function commandContext({ index, term, trace, stamp }: StampedContext): CommandContext {
  const random =
    stamp?.extraSeed === undefined
      ? narrowGenerator(stamp?.seed ?? 0, stamp?.time ?? 0, index)
      : wideGenerator(stamp, index);
  const now = stamp?.time ?? 0;
  const context =
    trace === undefined ? { index, term, random, now } : { index, term, trace, random, now };
  return stamp === undefined ? Object.defineProperty(context, 'now', { get: noTime }) : context;
}

function noTime(): never {
  throw new Error('the command has no time, because a node without objectMachine() proposed it.');
}

/** SHA-256 of the seed, the index and a counter, with 53 bits in each number. Logs are replayed with it, so its sequence must never change. */
function wideGenerator({ seed, extraSeed }: Stamp, index: number): () => number {
  let block: DataView;
  let count = 0;
  return () => {
    if (count % 4 === 0) {
      const input = new ByteWriter(32);
      for (const word of [seed, ...extraSeed!]) input.u32(word);
      input.varint(index);
      input.varint(count);
      const digest = createHash('sha256').update(input.view()).digest();
      block = new DataView(digest.buffer, digest.byteOffset);
    }
    const at = 8 * (count++ % 4);
    return ((block.getUint32(at) >>> 5) * 2 ** 26 + (block.getUint32(at + 4) >>> 6)) / 2 ** 53;
  };
}

/** Small Fast Counter, for the entries whose seed has 32 bits. Its sequence must never change either. */
function narrowGenerator(seed: number, time: number, index: number): () => number {
  let a = seed | 0;
  let b = time | 0;
  let c = index | 0;
  let counter = 0;
  const next = (): number => {
    const sum = (a + b + ++counter) | 0;
    a = b ^ (b >>> 9);
    b = (c + (c << 3)) | 0;
    c = (((c << 21) | (c >>> 11)) + sum) | 0;
    return sum >>> 0;
  };
  return () => {
    while (counter < 15) next();
    return ((next() >>> 5) * 2 ** 26 + (next() >>> 6)) / 2 ** 53;
  };
}
