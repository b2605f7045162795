// A simulated machine whose virtual time passes by itself until the current test ends.

import { onTestFinished } from 'vitest';
import type { DatabaseHost } from '../../src/etcd/kv/lmdb/host.ts';
import { simLmdb } from '../../src/verify/sim/host/database/lmdb.ts';
import { SimFiles } from '../../src/verify/sim/host/files/files.ts';
import { SimVolume } from '../../src/verify/sim/host/files/volume.ts';
import { Prng } from '../../src/verify/sim/time/prng.ts';
import { Process } from '../../src/verify/sim/time/process.ts';
import { SimClock } from '../../src/verify/sim/time/sim-clock.ts';
import { World } from '../../src/verify/sim/time/world.ts';

const STEP_US = 10_000;

export interface SimulatedHost extends DatabaseHost {
  readonly files: SimFiles;
  readonly process: Process;
}

export function newVolume(seed = 1): SimVolume {
  return new SimVolume('test', new Prng(seed), { totalBytes: 1024 ** 3, syncUs: 100 });
}

/** Resolves to whether the process has died at its n-th changing operation before `work` was done. */
export function diesDuring(
  { files }: SimulatedHost,
  n: number,
  work: () => Promise<unknown>,
): Promise<boolean> {
  return new Promise((resolve, reject) => {
    files.dieAt(n, () => resolve(true));
    work().then(() => resolve(false), reject);
  });
}

export class SimulatedMachine {
  readonly #world = new World();

  constructor() {
    const running = this.#run();
    onTestFinished(() => {
      this.#world.halted = true;
      return running;
    });
  }

  /** Starts a process. */
  start(root = newVolume(), others: Record<string, SimVolume> = {}): SimulatedHost {
    const process = Object.assign(new Process(this.#world, 1, 10), { requests: 1 });
    const files = new SimFiles(process, { '/': root, ...others });
    const clock = new SimClock(process, 0);
    const random = new Prng(1);
    return {
      process,
      files,
      clock,
      background: clock,
      random: () => random.float(),
      randomBytes: length => Uint8Array.from({ length }, () => random.below(256)),
      lmdb: simLmdb(files, process, random),
    };
  }

  async #run(): Promise<void> {
    while (!this.#world.halted) {
      await new Promise(resolve => setImmediate(resolve));
      await this.#world.runUntil(this.#world.now + STEP_US);
    }
  }
}
