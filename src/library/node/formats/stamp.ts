import type { Random } from '../../../core/base/clock.ts';

/** The first cluster format whose members read a stamp with `extraSeed`. */
export const WIDE_STAMP_FORMAT = 13;

/** The proposer's wall clock in whole milliseconds, and random bits. */
export interface Stamp {
  readonly time: number;
  /** 32 bits. */
  readonly seed: number;
  /**
   * 96 more bits. A command that has them gets its random numbers from SHA-256, a command of an objectMachine() then
   * changes nothing if it throws, and a key that it displaces leaves its fingerprint.
   */
  readonly extraSeed?: readonly [number, number, number];
}

export function newStamp(time: number, random: Random, format: number): Stamp {
  const word = () => Math.floor(random() * 2 ** 32);
  const seed = word();
  return format < WIDE_STAMP_FORMAT
    ? { time, seed }
    : { time, seed, extraSeed: [word(), word(), word()] };
}
