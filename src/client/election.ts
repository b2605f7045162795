// Work that one process of many does at a time, for as long as it can; and who does it, for the others.

import type { KeyValue } from '../api/common.ts';
import { type RangeResponse, SortOrder, SortTarget } from '../api/kv.ts';
import { either } from '../base/abort.ts';
import type { Lock, Locks } from './lock.ts';
import { type Bytes, type KeyRange, prefixRange, type RangeOptions } from './operations.ts';
import type { Watch, WatchOptions } from './watch.ts';

export interface ElectOptions {
  /** When the elected process dies or stands still, another one is elected after this long. Default 10,000; at least 1000. */
  readonly ttlMs?: number;
  /** Ends the work here, and this process stands no longer: another one goes on. */
  readonly signal?: AbortSignal;
  /** What the others see of this one. Default: its host and process. */
  readonly value?: Bytes;
}

/** Whoever does the work. */
export interface Leader {
  /** What it says of itself. */
  readonly value: Uint8Array;
  /** See Lock: each leader's is larger than that of the one before. */
  readonly token: number;
  readonly key: Uint8Array;
}

/**
 * Runs `run` whenever this process is elected. Resolves to its result, or to undefined when the signal or the
 * end of the client has ended it; rejects with what it throws while it is elected.
 */
export async function elect<T>(
  locks: Locks,
  name: string,
  run: (leadership: Lock) => T | Promise<T>,
  options: ElectOptions,
): Promise<T | undefined> {
  const { signal } = options;
  while (signal?.aborted !== true) {
    const lock = await stand(locks, name, options);
    if (lock === null) break;
    const ended = either(lock.signal, signal);
    try {
      const result = await run(new Leadership(lock, ended.signal));
      if (!isOver(lock, signal)) return result;
    } catch (error) {
      // What fails because it was told to stop is no failure.
      if (!isOver(lock, signal)) throw error;
    } finally {
      ended.forget();
      await lock.release();
    }
  }
  return undefined;
}

async function stand(locks: Locks, name: string, options: ElectOptions): Promise<Lock | null> {
  const { value, ...wait } = options;
  try {
    return await locks.stand(name, { ...wait, waitMs: Number.POSITIVE_INFINITY }, value);
  } catch (error) {
    if (options.signal?.aborted === true || locks.isClosed) return null;
    throw error;
  }
}

/** A lock whose signal also tells when its holder shall stop for another reason. */
class Leadership implements Lock {
  readonly name: string;
  readonly token: number;
  readonly key: string;
  readonly #lock: Lock;
  readonly #signal: AbortSignal;

  constructor(lock: Lock, signal: AbortSignal) {
    this.name = lock.name;
    this.token = lock.token;
    this.key = lock.key;
    this.#lock = lock;
    this.#signal = signal;
  }

  get signal(): AbortSignal {
    // Looks at the clock, and aborts what is over.
    void this.#lock.signal;
    return this.#signal;
  }

  check(): void {
    this.#lock.check();
  }

  release(): Promise<void> {
    return this.#lock.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

function isOver(lock: Lock, stopped: AbortSignal | undefined): boolean {
  return lock.signal.aborted || stopped?.aborted === true;
}

/** What it takes to look on. */
export interface Onlooker {
  range(keys: KeyRange, options: RangeOptions): Promise<RangeResponse>;
  watch(keys: KeyRange, options: WatchOptions): Watch;
}

/** Who leads now, and then each time that somebody else does or says something new; null: nobody. */
export async function* leaders(
  client: Onlooker,
  name: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Leader | null, void, undefined> {
  const line = prefixRange(`${name}/`);
  const first = { limit: 1, sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND };
  let told: KeyValue | null | undefined;
  let changes: Watch | null = null;
  try {
    while (signal?.aborted !== true) {
      const { header, kvs } = await client.range(line, first);
      const [now = null] = kvs;
      if (told === undefined || now?.modRevision !== told?.modRevision) {
        told = now;
        yield now === null ? null : leaderOf(now);
      }
      const startRevision = (header?.revision ?? 0) + 1;
      changes ??= client.watch(line, { startRevision, ...(signal && { signal }) });
      // Only the newest state counts, and a watch that can't go on is followed by another one.
      const { done } = await changes.next().catch(() => ({ done: true }));
      if (done === true) changes = null;
    }
  } finally {
    void changes?.return();
  }
}

function leaderOf({ key, value, createRevision }: KeyValue): Leader {
  return { key, value, token: createRevision };
}
