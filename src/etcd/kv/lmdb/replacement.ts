// A new content of the store, built in an environment of its own beside the one in use.

import type { Position, Replacement, Table } from '../backend/backend.ts';
import { Overlay } from '../backend/overlay.ts';
import type { LmdbEnvironment } from './environment.ts';
import { writeFailure } from './failures.ts';

interface ReplacementOwner {
  finish(switched: () => void): Promise<void>;
  abandon(): void;
}

export class LmdbReplacement implements Replacement {
  readonly #building: LmdbEnvironment;
  readonly #owner: ReplacementOwner;
  #changes = new Overlay();

  constructor(building: LmdbEnvironment, owner: ReplacementOwner) {
    this.#building = building;
    this.#owner = owner;
  }

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.#changes.put(table, key, value, true);
  }

  async drain(): Promise<void> {
    await this.#write({ term: 0, index: 0 });
  }

  async finish(at: Position, switched: () => void = () => {}): Promise<void> {
    await this.#write(at);
    await this.#written(this.#building.sync());
    await this.#building.release();
    await this.#owner.finish(switched);
  }

  async abandon(): Promise<void> {
    await this.#building.release();
    this.#owner.abandon();
  }

  async #write(at: Position): Promise<void> {
    const changes = this.#changes;
    this.#changes = new Overlay();
    await this.#written(this.#building.fill(changes, at));
  }

  /** Classifies a write error. A snapshot from another member may not fit in the remaining disk space. */
  #written(write: Promise<void>): Promise<void> {
    const { host, path } = this.#building;
    return write.catch(cause => Promise.reject(writeFailure(host, path, cause)));
  }
}
