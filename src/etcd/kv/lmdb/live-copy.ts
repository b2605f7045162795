// Copies a database that is being written to into a new file without free pages.
//
// Records are copied in key order, a chunk at a time, and each chunk is read from the newest state. Before each chunk,
// the changes that were written meanwhile are repeated for the keys that are already copied. So no read transaction
// stays open for long, which would make the old file grow, and only the changes of one step are held in memory.

import {
  BackendError,
  type Position,
  TABLE_COUNT,
  type Table,
  ZERO_POSITION,
} from '../backend/backend.ts';
import type { Overlay } from '../backend/overlay.ts';
import { compareBytes, EMPTY } from '../bytes.ts';
import { type Changes, ChangeWalk, type PhysicalChange } from './blobs.ts';
import {
  discardBuilding,
  type EnvironmentOptions,
  type LmdbEnvironment,
  openBuilding,
} from './environment.ts';
import { writeFailure } from './failures.ts';
import type { DatabaseHost } from './host.ts';
import type { LmdbView } from './view.ts';

const MIB = 1024 * 1024;
/** The copy is synced after this many bytes. One large sync at the end would delay the log's writes. */
const SYNC_BYTES = 16 * MIB;
/** The copy leaves this share of the volume free for the log and the old file, within these bounds. */
const MARGIN_SHARE = 1 / 32;
const MARGIN_BYTES_MIN = 2 * MIB;
const MARGIN_BYTES_MAX = 64 * MIB;

export class LiveCopy {
  readonly #host: DatabaseHost;
  readonly #directory: string;
  readonly #building: LmdbEnvironment;
  /** The layers that were written to the old file since the last step, oldest first. */
  #layers: Overlay[] = [];
  /** All records before this table and physical key are copied. */
  #table = 0;
  #key: Uint8Array = EMPTY;
  #unsyncedBytes = 0;
  #isReleased = false;
  /** The bytes of keys and values that were read from the old file. */
  copiedBytes = 0;

  /** Throws a BackendError if the volume lacks room for `inUseBytes`. */
  constructor(directory: string, options: EnvironmentOptions, inUseBytes: number) {
    this.#host = options.host;
    this.#directory = directory;
    this.#checkRoom(inUseBytes);
    this.#building = openBuilding(directory, options);
  }

  get isComplete(): boolean {
    return this.#table === TABLE_COUNT;
  }

  /** Records a layer that the old file has just made visible. */
  written(changes: Overlay): void {
    this.#layers.push(changes);
  }

  /** @param newest A view of the old file that includes exactly the layers recorded so far. */
  async step(newest: LmdbView, chunkBytes: number): Promise<void> {
    newest.use();
    try {
      // The chunk grows with the changes, so that the copy overtakes any rate of writes.
      const bytes = chunkBytes + (await this.#repeatLayers());
      this.#checkRoom(chunkBytes);
      await this.#write(this.#chunk(newest, bytes), ZERO_POSITION);
    } finally {
      newest.release();
    }
    if (this.#unsyncedBytes >= SYNC_BYTES || this.isComplete) await this.#sync();
  }

  /** Repeats the last layers, then syncs and closes the copy. The old file must not be written to meanwhile. */
  async finish(at: Position): Promise<void> {
    await this.#repeatLayers();
    await this.#write([][Symbol.iterator](), at);
    await this.#sync();
    this.#isReleased = true;
    await this.#building.release();
  }

  async abandon(): Promise<void> {
    if (!this.#isReleased) await this.#building.release();
    discardBuilding(this.#host, this.#directory);
  }

  /** Returns the size of the layers. */
  async #repeatLayers(): Promise<number> {
    const layers = this.#layers;
    this.#layers = [];
    const bytes = layers.reduce((sum, layer) => sum + layer.bytes, 0);
    this.#unsyncedBytes += bytes;
    for (const layer of layers) await this.#write(this.#ofCopiedKeys(layer), ZERO_POSITION);
    return bytes;
  }

  /** Changes of later keys are left out. They would split pages, which stay half empty then. */
  *#ofCopiedKeys(layer: Overlay): Generator<PhysicalChange> {
    const walk = new ChangeWalk(layer);
    while (walk.next() && walk.table <= this.#table) {
      if (walk.table < this.#table || compareBytes(walk.key, this.#key) < 0) yield walk;
    }
  }

  *#chunk(view: LmdbView, bytesMax: number): Generator<PhysicalChange> {
    const end = this.copiedBytes + bytesMax;
    for (; !this.isComplete; this.#table++, this.#key = EMPTY) {
      for (const { key, value } of view.physicalEntries(this.#table as Table, this.#key)) {
        this.#key = key;
        if (this.copiedBytes >= end) return;
        this.copiedBytes += key.length + value.length;
        this.#unsyncedBytes += key.length + value.length;
        yield { table: this.#table, key, value };
      }
    }
  }

  async #write(changes: Iterator<PhysicalChange>, at: Position): Promise<void> {
    try {
      await this.#building.fill(walkOf(changes), at);
    } catch (error) {
      throw error instanceof BackendError
        ? error
        : writeFailure(this.#host, this.#directory, error);
    } finally {
      changes.return?.();
    }
  }

  async #sync(): Promise<void> {
    this.#unsyncedBytes = 0;
    await this.#building
      .sync()
      .catch(cause => Promise.reject(writeFailure(this.#host, this.#directory, cause)));
  }

  #checkRoom(bytes: number): void {
    const { freeBytes, totalBytes } = this.#host.files.volumeOf(this.#directory);
    const margin = Math.min(
      MARGIN_BYTES_MAX,
      Math.max(MARGIN_BYTES_MIN, totalBytes * MARGIN_SHARE),
    );
    if (freeBytes >= bytes + margin) return;
    const missing = Math.ceil((bytes + margin - freeBytes) / MIB);
    const text = `the volume has no room for a copy of the live data: at least ${missing} MiB are missing. Delete more keys and compact, or enlarge the volume`;
    throw new BackendError(text, { diskProblem: 'full' });
  }
}

function walkOf(changes: Iterator<PhysicalChange>): Changes {
  const walk: PhysicalChange & Changes = {
    table: 0,
    key: EMPTY,
    value: null,
    next() {
      const { done, value: change } = changes.next();
      if (done === true) return false;
      walk.table = change.table;
      walk.key = change.key;
      walk.value = change.value;
      return true;
    },
  };
  return walk;
}
