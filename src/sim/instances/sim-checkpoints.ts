// A simulated checkpoint store. A slow save takes effect late, even after its process has died or given up on it.

import { type CheckpointStore, isNewer } from '../../node/backups/checkpoint-options.ts';
import type { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import type { World } from '../time/world.ts';

export const CHECKPOINT_FAULTS = ['slow', 'unwritable', 'unreadable', 'damaged'] as const;

interface Stored {
  readonly cluster: number;
  readonly generation: number;
  readonly index: number;
  readonly chunks: readonly Uint8Array[];
}

const DELAY_MS_MAX = { usual: 100, slow: 20_000 };

export class SimCheckpoints {
  fault: (typeof CHECKPOINT_FAULTS)[number] | null = null;
  newest: Stored | null = null;
  readonly #world: World;
  readonly #chance: Prng;

  constructor(world: World, chance: Prng) {
    this.#world = world;
    this.#chance = chance;
  }

  heal(): void {
    this.fault = null;
  }

  /** The store as one process sees it. */
  for(process: Process): CheckpointStore {
    return {
      save: async (checkpoint, { replacesUpTo }) => {
        if (this.fault === 'unwritable') throw new Error('the store is read-only');
        const chunks: Uint8Array[] = [];
        for await (const chunk of checkpoint) chunks.push(chunk);
        const { cluster, generation, index } = checkpoint;
        return this.#later(process, () => {
          if (this.newest !== null && isNewer(this.newest, replacesUpTo)) return false;
          this.newest = { cluster, generation, index, chunks };
          return true;
        });
      },
      load: async () => {
        const { fault } = this;
        if (fault === 'unreadable') throw new Error('the store is unreachable');
        const chunks = await this.#later(process, () => this.newest?.chunks ?? null);
        return fault === 'damaged' ? (chunks?.slice(0, -1) ?? null) : chunks;
      },
    };
  }

  #later<T>(process: Process, operate: () => T): Promise<T> {
    const ms = this.#chance.logUniform(1, DELAY_MS_MAX[this.fault === 'slow' ? 'slow' : 'usual']);
    return new Promise(resolve => {
      this.#world.after(Math.ceil(ms * 1000), 'check', null, () => {
        const result = operate();
        process.enter(() => resolve(result));
      });
    });
  }
}
