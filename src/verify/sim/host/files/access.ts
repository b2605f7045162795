// The two ways to reach simulated volumes: from a process, whose operations take time, fail and end with its death, or
// directly from the harness.

import type { Process } from '../../time/process.ts';
import type { SimVolume } from './volume.ts';

/** Volumes by their mount points, of which '/' is one. */
export type Mounts = ReadonlyMap<string, SimVolume>;

export interface Access {
  readonly mounts: Mounts;
  /** Whether changes are durable at once and meet no faults. */
  readonly isDirect: boolean;
  /**
   * Counts a changing operation, at which the process may die. Returns false if it is dead. The caller must then leave
   * alone the nodes that it has found earlier, but may look up paths again.
   */
  beginChange(): boolean;
  /** Runs an asynchronous operation after its delay. The promise of a dead process never settles. */
  later<T>(volume: SimVolume, isSync: boolean, operation: () => T): Promise<T>;
}

export function directAccess(volume: SimVolume): Access {
  return {
    mounts: new Map([['/', volume]]),
    isDirect: true,
    beginChange: () => true,
    later: async (_volume, _isSync, operation) => operation(),
  };
}

export class ProcessAccess implements Access {
  readonly isDirect = false;
  readonly #process: Process;
  readonly #mounts: Mounts;
  /**
   * The code of a dead process runs on until its turn ends. It works on these copies, because it would throw or loop
   * if its synchronous calls failed or had no effect.
   */
  #copies: Mounts | null = null;
  #death: { changesLeft: number; readonly onDeath: () => void } | null = null;

  constructor(process: Process, mounts: Mounts) {
    this.#process = process;
    this.#mounts = mounts;
  }

  get mounts(): Mounts {
    return this.#process.isDead ? this.#detach() : this.#mounts;
  }

  dieAt(change: number, onDeath: () => void): void {
    this.#death = { changesLeft: change, onDeath };
  }

  beginChange(): boolean {
    const process = this.#process;
    if (process.isDead) return false;
    process.world.activity += 1;
    if (this.#death === null || --this.#death.changesLeft > 0) return true;
    this.#detach();
    process.die();
    this.#death.onDeath();
    return false;
  }

  later<T>(volume: SimVolume, isSync: boolean, operation: () => T): Promise<T> {
    const process = this.#process;
    return new Promise((resolve, reject) => {
      const schedule = (): void => {
        if (!process.isDead) process.world.after(volume.drawDelayUs(isSync), 'disk', process, run);
      };
      const run = (): void => {
        if (volume.isHanging) return volume.afterHang(schedule);
        process.stir();
        try {
          const result = operation();
          if (!process.isDead) resolve(result);
        } catch (error) {
          if (!process.isDead) reject(error);
        }
      };
      schedule();
    });
  }

  #detach(): Mounts {
    this.#copies ??= new Map([...this.#mounts].map(([path, volume]) => [path, volume.exactCopy()]));
    return this.#copies;
  }
}
