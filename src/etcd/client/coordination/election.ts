// Leader election through the etcd API: running work as the leader, and observing the current leader.

import { systemClock } from '../../../core/base/system-clock.ts';
import { type Candidacy, runElected } from '../../../shared/coordination/locks/election.ts';
import type { KeyValue } from '../../api/common.ts';
import { type RangeResponse, SortOrder, SortTarget } from '../../api/kv.ts';
import { ClientError } from '../client-error.ts';
import { type Bytes, type KeyRange, prefixRange, type RangeOptions } from '../operations.ts';
import { warn } from '../options.ts';
import { pause } from '../pause.ts';
import { CLOSED } from '../rpc/failure.ts';
import type { Watch, WatchOptions } from '../watch/watch.ts';
import type { Lock, Locks } from './lock.ts';
import { invalid } from './lock-error.ts';
import { isUnanswered } from './wait.ts';

const RETRY_MS = 100;

export interface ElectOptions {
  /** If the elected process crashes or pauses, another process is elected after this long. Default 10,000; at least 1000. */
  readonly ttlMs?: number;
  /** Stops the work in this process and withdraws from the election, so that another process takes over. */
  readonly signal?: AbortSignal;
  /** The value that observers see while this process leads. Default: its host and process. */
  readonly value?: Bytes;
  /**
   * Called with each error of the work. The process then campaigns again, after a delay that grows from 1 to 30 seconds.
   * Without it, the call rejects, and this process is no longer a candidate.
   */
  readonly onError?: (error: unknown) => void;
}

/** The elected process. */
export interface Leader {
  /** The leader's `value` from ElectOptions. */
  readonly value: Uint8Array;
  /** The fencing token, larger than that of the previous leader; see Lock. */
  readonly token: number;
  readonly key: Uint8Array;
}

export async function elect<T>(
  locks: Locks,
  name: string,
  run: (leadership: Lock) => T | Promise<T>,
  { value, onError, ...wait }: ElectOptions,
  call: 'campaign' | 'campaignForKey' = 'campaign',
): Promise<T | undefined> {
  if (onError !== undefined && typeof onError !== 'function')
    throw invalid('onError must be a function.');
  const candidacy: Candidacy<Lock> = {
    name,
    onError,
    // A schedule handles the errors of its own election.
    warn: call === 'campaign' ? warn : () => {},
    clock: systemClock,
    signal: wait.signal,
    ended: locks.closed,
    campaign: () => locks[call](name, { ...wait, waitMs: Number.POSITIVE_INFINITY }, value),
    isLost: lock => lock.signal.aborted,
    isClosed: () => locks.isClosed,
  };
  return runElected(candidacy, run);
}

/** The client calls needed to observe an election. */
export interface ElectionReader {
  range(keys: KeyRange, options: RangeOptions): Promise<RangeResponse>;
  watch(keys: KeyRange, options: WatchOptions): Watch;
}

/**
 * Yields the current leader, then each change of the leader or its value; null while there is none. After the first
 * response it survives any outage, as a watch does.
 */
export async function* leaders(
  client: ElectionReader,
  name: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Leader | null, void, undefined> {
  const queue = prefixRange(`${name}/`);
  const first = { limit: 1, sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND };
  let lastYielded: KeyValue | null | undefined;
  let changes: Watch | null = null;
  try {
    while (signal?.aborted !== true) {
      const isFirst: boolean = lastYielded === undefined;
      const answer: RangeResponse | null = await client.range(queue, first).catch(error => {
        if (isFirst || !isOutage(error)) throw error;
        return null;
      });
      if (answer === null) {
        await pause(RETRY_MS, signal);
        continue;
      }
      const { header, kvs } = answer;
      const [now = null] = kvs;
      if (lastYielded === undefined || now?.modRevision !== lastYielded?.modRevision) {
        lastYielded = now;
        yield now === null ? null : leaderOf(now);
      }
      const startRevision = (header?.revision ?? 0) + 1;
      changes ??= client.watch(queue, { startRevision, ...(signal && { signal }) });
      // An event only triggers a new read. If the watch fails, the next iteration opens a new one.
      const { done } = await changes.next().catch(() => ({ done: true }));
      if (done === true) changes = null;
    }
  } finally {
    void changes?.return();
  }
}

function isOutage(error: unknown): boolean {
  return error instanceof ClientError && error.text !== CLOSED && isUnanswered(error);
}

function leaderOf({ key, value, createRevision }: KeyValue): Leader {
  return { key, value, token: createRevision };
}
