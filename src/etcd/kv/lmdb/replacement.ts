// A new content of the store, built in an environment of its own beside the one in use.

import { type Position, type Replacement, type Table, ZERO_POSITION } from '../backend/backend.ts';
import type { LmdbEnvironment } from './environment.ts';
import { writeFailure } from './failures.ts';
import { physicalKey, physicalValue } from './keys.ts';

interface ReplacementOwner {
  finish(switched: () => void): Promise<void>;
  abandon(): void;
}

export class LmdbReplacement implements Replacement {
  readonly #building: LmdbEnvironment;
  readonly #owner: ReplacementOwner;

  constructor(building: LmdbEnvironment, owner: ReplacementOwner) {
    this.#building = building;
    this.#owner = owner;
  }

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.#building.stage({ table, key: physicalKey(key), value: physicalValue(key, value) });
  }

  async drain(): Promise<void> {
    await this.#written(this.#building.writeStaged(ZERO_POSITION));
  }

  async finish(at: Position, switched: () => void = () => {}): Promise<void> {
    await this.#written(this.#building.writeStaged(at));
    await this.#written(this.#building.sync());
    await this.#building.release();
    await this.#owner.finish(switched);
  }

  async abandon(): Promise<void> {
    await this.#building.release();
    this.#owner.abandon();
  }

  /** Classifies a write error. A snapshot from another member may not fit in the remaining disk space. */
  #written(write: Promise<void>): Promise<void> {
    const { host, path } = this.#building;
    return write.catch(cause => Promise.reject(writeFailure(host, path, cause)));
  }
}
