// A new content of the store, built in an environment of its own beside the one in use.

import { BackgroundStep } from '../../../core/base/background-step.ts';
import { type Position, type Replacement, type Table, ZERO_POSITION } from '../backend/backend.ts';
import type { LmdbEnvironment } from './environment.ts';
import { writeFailure } from './failures.ts';
import { physicalKey, physicalValue } from './keys.ts';

/** Syncing along the way leaves little for the sync at the end, which nothing else can overlap. */
const SYNC_EVERY_BYTES = 32 * 1024 * 1024;

interface ReplacementOwner {
  finish(switched: () => void): Promise<void>;
  abandon(): void;
}

export class LmdbReplacement implements Replacement {
  readonly #building: LmdbEnvironment;
  readonly #owner: ReplacementOwner;
  readonly #writes = new BackgroundStep();
  readonly #syncs = new BackgroundStep();
  #unsyncedBytes = 0;

  constructor(building: LmdbEnvironment, owner: ReplacementOwner) {
    this.#building = building;
    this.#owner = owner;
  }

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.#building.stage({ table, key: physicalKey(key), value: physicalValue(key, value) });
    this.#unsyncedBytes += key.length + value.length;
  }

  async drain(): Promise<void> {
    await this.#writes.start(() => this.#written(this.#building.writeStaged(ZERO_POSITION)));
    if (this.#unsyncedBytes < SYNC_EVERY_BYTES) return;
    this.#unsyncedBytes = 0;
    await this.#syncs.start(() => this.#written(this.#building.sync()));
  }

  async finish(at: Position, switched: () => void = () => {}): Promise<void> {
    await Promise.all(this.#running).catch(async error => {
      await this.abandon();
      throw error;
    });
    await this.#written(this.#building.writeStaged(at));
    await this.#written(this.#building.sync());
    await this.#building.release();
    await this.#owner.finish(switched);
  }

  async abandon(): Promise<void> {
    await Promise.allSettled(this.#running);
    await this.#building.release();
    this.#owner.abandon();
  }

  get #running(): Promise<void>[] {
    return [this.#writes.finished(), this.#syncs.finished()];
  }

  /** Classifies a write error. A snapshot from another member may not fit in the remaining disk space. */
  #written(write: Promise<void>): Promise<void> {
    const { host, path } = this.#building;
    return write.catch(cause => Promise.reject(writeFailure(host, path, cause)));
  }
}
