// The time and the random numbers of a command. Both come from the stamp that its proposer has put into the log entry,
// so they are equal on all nodes and in every replay.

import type { Stamp } from '../formats/stamp.ts';
import type { ApplyContext } from './state-machine.ts';

/** Marks a state machine whose commands are proposed with a stamp. It is shared by all copies of the package. */
export const NEEDS_STAMPS: unique symbol = Symbol.for('kontiki.needsStamps');

export interface CommandContext extends ApplyContext {
  /** The clock of the node that proposed the command, in milliseconds since 1970. It can be behind that of an earlier command. */
  readonly now: number;
  /** Returns the command's next random number in [0, 1). It is predictable, so do not use it for secrets. */
  readonly random: () => number;
}

/** The context that a node passes to apply(). */
export interface StampedContext extends ApplyContext {
  readonly stamp?: Stamp;
}

/** Avoids spreads and getters, each of which costs V8 as much as a simple command. */
export function commandContext({ index, term, trace, stamp }: StampedContext): CommandContext {
  const random = generator(stamp?.seed ?? 0, stamp?.time ?? 0, index);
  const now = stamp?.time ?? 0;
  const context =
    trace === undefined ? { index, term, random, now } : { index, term, trace, random, now };
  return stamp === undefined ? Object.defineProperty(context, 'now', { get: noTime }) : context;
}

function noTime(): never {
  throw new Error('the command has no time, because a node without objectMachine() proposed it.');
}

/** Small Fast Counter, with 53 bits in each number. Logs are replayed with it, so its sequence must never change. */
function generator(seed: number, time: number, index: number): () => number {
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
