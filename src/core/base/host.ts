// The machine that a process runs on: the real one (system-host.ts), or one of the simulator.

import type { Clock, Random } from './clock.ts';
import type { Files } from './files.ts';

export interface WallClock extends Clock {
  wall(): number;
}

export interface Host {
  readonly clock: WallClock;
  /** The same clock, but its timers do not keep the process alive. */
  readonly background: WallClock;
  readonly random: Random;
  /** On a real machine these are fit for secrets. */
  randomBytes(length: number): Uint8Array;
  readonly files: Files;
}
