// Moves SQLite's WAL into the database file, without blocking the event loop. Most of it is copied while commands go on.
// The WAL can only be emptied while nothing writes, so commands pause for the rest.

import type { Background } from './background.ts';
import type { Script, StorageEvents } from './storage.ts';

const WAL_BYTES_TARGET = 16 * 1024 * 1024;
/** The pause begins when less than this is left to copy, or after the last round. */
const REST_BYTES = 1024 * 1024;
const ROUNDS = 3;

/** The write begins the next WAL. SQLite syncs its header, which would otherwise block the event loop. */
const EMPTY_WAL: Script = [['PRAGMA wal_checkpoint(TRUNCATE)'], ['PRAGMA application_id = 0']];

export class Checkpoints {
  /** Set while the writer must not be used. Never rejects. */
  paused: Promise<void> | null = null;
  /** Set while a checkpoint runs. Never rejects. */
  running: Promise<void> | null = null;
  readonly #path: string;
  readonly #background: Background;
  readonly #walBytes: () => number;
  readonly #events: StorageEvents;
  #dueAtBytes = WAL_BYTES_TARGET;

  constructor(path: string, background: Background, walBytes: () => number, events: StorageEvents) {
    this.#path = path;
    this.#background = background;
    this.#walBytes = walBytes;
    this.#events = events;
  }

  startIfDue(walBytes: number): void {
    if (this.running !== null || walBytes < this.#dueAtBytes) return;
    this.running = this.#run()
      .catch(error => this.#events.failed(error))
      .finally(() => {
        this.running = null;
      });
  }

  async #run(): Promise<void> {
    for (let round = 0, copied = 0; round < ROUNDS; round++) {
      const bytes = this.#walBytes();
      if (bytes - copied < REST_BYTES) break;
      await this.#background.run(this.#path, [['PRAGMA wal_checkpoint(PASSIVE)']]);
      copied = bytes;
    }
    this.#events.settle();
    const emptied = this.#background.run(this.#path, EMPTY_WAL).finally(() => {
      this.paused = null;
    });
    this.paused = emptied.then(ignore, ignore);
    await emptied;
    // Another program's long read keeps the WAL from being emptied.
    this.#dueAtBytes = this.#walBytes() + WAL_BYTES_TARGET;
  }
}

function ignore(): void {}
