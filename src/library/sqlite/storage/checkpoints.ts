// Moves SQLite's WAL into the database file, without blocking the event loop. Most of it is copied while commands go on.
// The WAL can only begin again while nothing writes, so commands pause for the rest.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Background } from './background.ts';
import type { Script, StorageEvents } from './storage.ts';

const WAL_BYTES_TARGET = 16 * 1024 * 1024;
/** The size that the WAL's file keeps for its next use. */
export const WAL_BYTES_KEPT = 2 * WAL_BYTES_TARGET;
const OVERDUE_BYTES = 3 * WAL_BYTES_TARGET;
/** The pause begins when less than this is left to copy, or after the last round. */
const REST_BYTES = 1024 * 1024;
const ROUNDS = 3;
/** The longest time for which an overdue checkpoint keeps new reads of child processes waiting. */
const HOLD_READERS_MS = 2000;
const POLL_MS = 10;

/**
 * The next WAL overwrites the file, because freeing its blocks would take most of the pause. The write begins that WAL. SQLite
 * syncs its header, which would otherwise block the event loop.
 */
const RESTART_WAL: Script = [
  ['PRAGMA wal_checkpoint(RESTART)'],
  [`PRAGMA journal_size_limit = ${WAL_BYTES_KEPT}`],
  ['PRAGMA application_id = 0'],
];

/** The child processes that read for clients on a socket. */
interface Readers {
  readonly isReading: boolean;
  hold(isHeld: boolean): void;
}

export class Checkpoints {
  /** Set while the writer must not be used. Never rejects. */
  paused: Promise<void> | null = null;
  /** Set while a checkpoint runs. Never rejects. */
  running: Promise<void> | null = null;
  readonly #path: string;
  readonly #background: Background;
  readonly #events: StorageEvents;
  readonly #readers: readonly Readers[];
  /** The used part of the WAL after the last commit. */
  #walBytes = 0;
  #dueAtBytes = WAL_BYTES_TARGET;

  constructor(
    path: string,
    background: Background,
    events: StorageEvents,
    readers: readonly Readers[],
  ) {
    this.#readers = readers;
    this.#path = path;
    this.#background = background;
    this.#events = events;
  }

  get isOverdue(): boolean {
    return this.#walBytes >= OVERDUE_BYTES;
  }

  /** Lets the next commit start an overdue checkpoint. */
  readersEnded(): void {
    if (!this.isOverdue) return;
    void Promise.resolve(this.running).then(() => {
      this.#dueAtBytes = WAL_BYTES_TARGET;
    });
  }

  /** Returns the bytes that the commit has added. */
  committed(walBytes: number): number {
    const before = this.#walBytes;
    this.#walBytes = walBytes;
    if (walBytes >= before) return walBytes - before;
    // SQLite begins the WAL again by itself, once all of it is copied.
    this.#dueAtBytes = WAL_BYTES_TARGET;
    return walBytes;
  }

  /** Lets the next commit start a checkpoint, however small the WAL is. */
  makeDue(): void {
    void Promise.resolve(this.running).then(() => {
      this.#dueAtBytes = 0;
    });
  }

  startIfDue(): void {
    if (this.running !== null || this.#walBytes < this.#dueAtBytes) return;
    this.running = this.#run()
      .catch(error => this.#events.failed(error))
      .finally(() => {
        this.running = null;
      });
  }

  async #run(): Promise<void> {
    for (let round = 0, copied = 0; round < ROUNDS; round++) {
      const bytes = this.#walBytes;
      if (bytes - copied < REST_BYTES) break;
      await this.#background.run(this.#path, [['PRAGMA wal_checkpoint(PASSIVE)']]);
      copied = bytes;
    }
    await (this.isOverdue ? this.#restartBetweenReads() : this.#restart());
  }

  /** Reads that always overlap would never let the WAL begin again, so new ones wait for a short time. */
  async #restartBetweenReads(): Promise<void> {
    let isHeld = false;
    const hold = (wanted: boolean): void => {
      isHeld = wanted;
      for (const readers of this.#readers) readers.hold(wanted);
    };
    hold(true);
    const timer = setTimeout(hold, HOLD_READERS_MS, false);
    try {
      while (isHeld && this.#readers.some(({ isReading }) => isReading)) await sleep(POLL_MS);
      await this.#restart();
    } finally {
      clearTimeout(timer);
      hold(false);
    }
  }

  async #restart(): Promise<void> {
    await this.#events.exclusiveDraftEnded();
    this.#events.commit();
    const restarted = this.#background.run(this.#path, RESTART_WAL).finally(() => {
      this.paused = null;
    });
    this.paused = restarted.then(ignore, ignore);
    // A long read, such as a report, keeps the WAL from beginning again.
    const isBusy = (await restarted)!['busy'] === 1;
    if (!isBusy) this.#walBytes = 0;
    this.#dueAtBytes = this.#walBytes + WAL_BYTES_TARGET;
  }
}

function ignore(): void {}
