// Distributed locks, using etcd's standard recipe. Each waiter creates a key under the lock's name, attached to its
// lease. The key with the lowest create revision holds the lock, and each waiter watches only its predecessor.

import { hostname } from 'node:os';
import type { Clock } from '../../../core/base/clock.ts';
import {
  checkLockName,
  lockHeldMessage,
  lockLostMessage,
  TTL_MS,
  WAIT_MS,
} from '../../../shared/coordination/locks/lock.ts';
import type { KeyValue } from '../../api/common.ts';
import { etcdErrors } from '../../api/errors.ts';
import { SortOrder, SortTarget, type TxnRequest, type TxnResponse } from '../../api/kv.ts';
import { type Bytes, kvAt, op, prefixRange, when } from '../operations.ts';
import type { Caller } from '../rpc/caller.ts';
import type { Call } from '../rpc/calls.ts';
import { isCompacted, type Watch, type WatchOptions } from '../watch/watch.ts';
import { etcd3Holder, warnOfEtcd3Holder } from './etcd3-lock.ts';
import type { HeldLease } from './lease.ts';
import { checkTimes, isRefusal, type Leases } from './leases.ts';
import { checked, invalid, LockError } from './lock-error.ts';
import { Wait } from './wait.ts';

export interface LockOptions {
  /**
   * The lock is renewed while the process is healthy. If the holder crashes or pauses, the next waiter gets the lock
   * after `ttlMs` plus at most one second. Default 10,000; at least 1000.
   */
  readonly ttlMs?: number;
  /** How long to wait in the FIFO queue before rejecting with LOCK_HELD. 0 means do not wait. Default 30,000. */
  readonly waitMs?: number;
  /** Cancels the wait. It does not release a lock that is already held. */
  readonly signal?: AbortSignal;
  /**
   * Compatibility with npm's `etcd3`, which locks by creating a key with the lock's exact name. True: also take that
   * key, so that both kinds of lock exclude each other. False: ignore the key. Default: warn about such a holder, but
   * do not wait for it.
   */
  readonly sharedWithEtcd3?: boolean;
}

/** A distributed lock, which is held until it is released or lost. */
export interface Lock extends AsyncDisposable {
  readonly name: string;
  /** The lock's key in the store. Use `when.held(lock)` to make a transaction conditional on holding the lock. */
  readonly key: string;
  /**
   * The fencing token, larger than that of every earlier holder. Pass it to the resource that the lock protects. A
   * resource that remembers the largest token it has seen and rejects smaller ones is safe from a paused holder.
   */
  readonly token: number;
  /** Aborted before anyone else can acquire the lock, provided the event loop runs. check() works even if it didn't. */
  readonly signal: AbortSignal;
  /** Throws LOCK_LOST once the TTL has expired, also right after the process was paused. */
  check(): void;
  /** Resolves once the next waiter can acquire the lock. Never rejects: at worst the lock expires with its TTL. */
  release(): Promise<void>;
}

/** The client operations that locks need. */
export interface LockHost {
  readonly clock: Clock;
  readonly caller: Caller;
  readonly leases: Leases;
  /** The call for transactions that are safe to retry, in the locks' namespace. */
  readonly txn: Call<TxnRequest, TxnResponse>;
  watch(key: Bytes, options: WatchOptions): Watch;
}

interface QueueKey {
  readonly key: string;
  /** The key's create revision, which orders the queue and is the fencing token. */
  readonly token: number;
}

interface HeldKey extends QueueKey {
  /** A revision at which the key was known to exist. */
  readonly seen: number;
}

/** The wait queue as one waiter sees it at `revision`: its own key, its predecessor and the holder. */
interface QueueState {
  readonly revision: number;
  readonly exists: boolean;
  readonly predecessor: KeyValue | null;
  readonly holder: KeyValue | null;
}

export class Locks {
  readonly #host: LockHost;
  /** The names of this client's elections. A lock with such a name would share the election's wait queue. */
  readonly #elections = new Set<string>();

  constructor(host: LockHost) {
    this.#host = host;
  }

  /** Aborted when the client is closed. */
  get closed(): AbortSignal {
    return this.#host.leases.closed;
  }

  get isClosed(): boolean {
    return this.#host.leases.isClosed;
  }

  async lock(name: string, options: LockOptions): Promise<Lock> {
    checked(() => checkLockName(name));
    if (this.#elections.has(name)) throw electionNameError(name);
    return this.#acquire(name, options);
  }

  /** Campaigns in an election. `value` is what observers see while this process leads. */
  async campaign(name: string, options: LockOptions, value: Bytes | undefined): Promise<Lock> {
    checked(() => checkLockName(name));
    this.#elections.add(name);
    return this.campaignForKey(name, options, value);
  }

  /** Campaigns for a schedule's key. It may be longer than a lock name, and is not remembered: each job has its own. */
  campaignForKey(key: string, options: LockOptions, value: Bytes | undefined): Promise<Lock> {
    return this.#acquire(key, { ...options, sharedWithEtcd3: false }, value);
  }

  async #acquire(name: string, options: LockOptions, value: Bytes = thisProcess()): Promise<Lock> {
    const { ttlMs = TTL_MS, waitMs = WAIT_MS, signal } = options;
    checkTimes(ttlMs, waitMs);
    const wait = new Wait(this.#host.clock, waitMs, signal);
    return new LockAttempt(this.#host, name, wait, options.sharedWithEtcd3).acquire(ttlMs, value);
  }
}

class LockAttempt {
  readonly #host: LockHost;
  readonly #name: string;
  readonly #wait: Wait;
  readonly #isShared: boolean | undefined;

  constructor(host: LockHost, name: string, wait: Wait, isShared: boolean | undefined) {
    this.#isShared = isShared;
    this.#host = host;
    this.#name = name;
    this.#wait = wait;
  }

  async acquire(ttlMs: number, value: Bytes): Promise<Lock> {
    try {
      for (;;) {
        const lost = (why: string) => lostError(this.#name, why);
        const lease = await this.#host.leases.hold(ttlMs, this.#wait, lost);
        const queueKey = await this.#waitUntilFirst(lease, value).catch(error => {
          void lease.release();
          throw error;
        });
        if (queueKey !== null) return new HeldLock(this.#host, this.#name, queueKey, lease);
        // The lease expired during the wait, so join the queue again with a new lease.
        void lease.release();
      }
    } catch (error) {
      throw this.#wait.errorForCaller(`the lock ${JSON.stringify(this.#name)}`, error);
    } finally {
      this.#wait.end();
    }
  }

  /** Joins the queue and waits until the key is first. Returns null if the key or its lease is lost before that. */
  async #waitUntilFirst(lease: HeldLease, value: Bytes): Promise<HeldKey | null> {
    const queueKey = await this.#enqueue(lease, value);
    while (queueKey !== null) {
      const { exists, predecessor, holder, revision } = await this.#readQueueAndEtcd3Key(
        queueKey,
        lease.id,
      );
      if (!exists || lease.signal.aborted) return null;
      if (predecessor === null) return { ...queueKey, seen: revision };
      if (!this.#wait.isOver) await this.#waitForDeletion(predecessor, revision, lease.signal);
      if (this.#wait.isOver) throw heldError(this.#name, holder);
    }
    return null;
  }

  async #enqueue(lease: HeldLease, value: Bytes): Promise<QueueKey | null> {
    const key = `${this.#name}/${lease.id.toString(16)}`;
    try {
      const { header, succeeded, responses } = await this.#txn({
        compare: [when.createRevision(key, '=', 0)],
        success: [op.put(key, value, { lease: lease.id })],
        failure: [op.get(key)],
      });
      const there = succeeded ? null : kvAt(responses, 0);
      return { key, token: there?.createRevision ?? header!.revision };
    } catch (error) {
      if (isRefusal(error, etcdErrors.leaseNotFound.text)) return null;
      throw error;
    }
  }

  /** Reads the queue. The first waiter may still have to wait for a holder that uses npm's etcd3. */
  async #readQueueAndEtcd3Key(queueKey: QueueKey, lease: bigint): Promise<QueueState> {
    const queue = await this.#readQueue(queueKey);
    if (!queue.exists || queue.predecessor !== null || this.#isShared === false) return queue;
    const txn = (request: Partial<TxnRequest>) => this.#txn(request);
    if (!this.#isShared) return warnOfEtcd3Holder(txn, this.#name).then(() => queue);
    try {
      const holder = await etcd3Holder(txn, { name: this.#name, lease });
      return { ...queue, predecessor: holder, holder };
    } catch (error) {
      if (isRefusal(error, etcdErrors.leaseNotFound.text)) return { ...queue, exists: false };
      throw error;
    }
  }

  async #readQueue({ key, token }: QueueKey): Promise<QueueState> {
    const queue = prefixRange(`${this.#name}/`);
    const first = { limit: 1, sortTarget: SortTarget.CREATE };
    const predecessor = { sortOrder: SortOrder.DESCEND, maxCreateRevision: token - 1 };
    const { header, responses } = await this.#txn({
      success: [
        op.get(key),
        op.get(queue, { ...first, ...predecessor }),
        op.get(queue, { ...first, sortOrder: SortOrder.ASCEND }),
      ],
    });
    return {
      revision: header!.revision,
      exists: kvAt(responses, 0)?.createRevision === token,
      predecessor: kvAt(responses, 1),
      holder: kvAt(responses, 2),
    };
  }

  /**
   * Waits until the predecessor's key is deleted. Also resolves if the watch fails; the caller then rereads the queue.
   */
  async #waitForDeletion(
    predecessor: KeyValue,
    revision: number,
    lost: AbortSignal,
  ): Promise<void> {
    const watch = this.#host.watch(predecessor.key, {
      startRevision: revision + 1,
      without: 'put',
    });
    const stop = () => void watch.return();
    const signals = [lost, this.#wait.signal];
    for (const signal of signals) signal.addEventListener('abort', stop);
    try {
      if (!signals.some(signal => signal.aborted)) await watch.next();
    } catch {
      await this.#wait.pause();
    } finally {
      for (const signal of signals) signal.removeEventListener('abort', stop);
      stop();
    }
  }

  #txn(request: Partial<TxnRequest>): Promise<TxnResponse> {
    const whole = { compare: [], success: [], failure: [], ...request };
    const { caller, txn } = this.#host;
    return this.#wait.retry(settings => caller.call(txn, whole, settings));
  }
}

class HeldLock implements Lock {
  readonly name: string;
  readonly key: string;
  readonly token: number;
  readonly #lease: HeldLease;
  readonly #host: LockHost;
  /** Ends when the lock is released or lost. */
  readonly #holding: Wait;

  constructor(host: LockHost, name: string, { key, token, seen }: HeldKey, lease: HeldLease) {
    this.name = name;
    this.key = key;
    this.token = token;
    this.#lease = lease;
    this.#host = host;
    this.#holding = new Wait(host.clock, Number.POSITIVE_INFINITY, lease.signal);
    // The watch fails if the client is closed or may no longer read the key. The lease still guards the lock.
    this.#watchKey(seen).catch(() => {});
  }

  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  check(): void {
    this.#lease.check();
  }

  release(): Promise<void> {
    this.#holding.end();
    return this.#lease.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** Watches the lock's key, and marks the lock as lost if someone deletes the key. */
  async #watchKey(since: number): Promise<void> {
    for (let seen: number | null = since; seen !== null; seen = await this.#confirmKey()) {
      if (await this.#isDeletedAfter(seen)) break;
      if (this.#holding.isOver) return;
    }
    this.#lease.fail(lostError(this.name, 'was taken away (its key is deleted)'));
  }

  /** Waits for the key's deletion. Returns false if the watch ends first, as it does after a compaction. */
  async #isDeletedAfter(revision: number): Promise<boolean> {
    const { signal } = this.#holding;
    const watch = this.#host.watch(this.key, {
      startRevision: revision + 1,
      without: 'put',
      signal,
    });
    try {
      return (await watch.next()).done !== true;
    } catch (error) {
      if (!isCompacted(error)) throw error;
      return false;
    }
  }

  /** Checks that the key still exists. Returns the store's revision, or null if the key is gone. */
  async #confirmKey(): Promise<number | null> {
    const { caller, txn } = this.#host;
    const read = { compare: [], success: [op.get(this.key)], failure: [] };
    const { header, responses } = await this.#holding.retry(settings =>
      caller.call(txn, read, settings),
    );
    return kvAt(responses, 0)?.createRevision === this.token ? header!.revision : null;
  }
}

function electionNameError(name: string): LockError {
  return invalid(
    `${JSON.stringify(name)} is the name of an election, and a lock would have the same keys. Choose another name for one of them.`,
  );
}

function thisProcess(): string {
  return `${hostname()}/${process.pid}`;
}

function heldError(name: string, holder: KeyValue | null): LockError {
  const value = new TextDecoder().decode(holder?.value);
  return new LockError('LOCK_HELD', lockHeldMessage(name, value || undefined));
}

function lostError(name: string, why: string): LockError {
  return new LockError('LOCK_LOST', lockLostMessage(name, why));
}
