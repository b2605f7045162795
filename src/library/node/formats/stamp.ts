import type { Random } from '../../../core/base/clock.ts';

/** The first cluster format whose members read a stamp with `format`. */
export const GUARDED_FORMAT = 14;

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
  /**
   * Selects two rules. A command of an objectMachine() fails if it writes through a kept view, and a migration of a
   * sqliteMachine() fails if it skips an ON DELETE action. Only a stamp with `extraSeed` has it.
   */
  readonly format?: typeof GUARDED_FORMAT;
}

export function newStamp(time: number, random: Random, format: number): Stamp {
  const word = () => Math.floor(random() * 2 ** 32);
  const seed = word();
  const extraSeed = [word(), word(), word()] as const;
  return format < GUARDED_FORMAT
    ? { time, seed, extraSeed }
    : { time, seed, extraSeed, format: GUARDED_FORMAT };
}
