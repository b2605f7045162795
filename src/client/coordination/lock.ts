// Locks by the recipe that all clients of etcd share: a key below the name, in the order of its creation, with
// the lease of the waiting process. The first one holds the lock. Each waits for the one before it alone.

import { hostname } from 'node:os';
import type { KeyValue } from '../../api/common.ts';
import { etcdErrors } from '../../api/errors.ts';
import { SortOrder, SortTarget, type TxnRequest, type TxnResponse } from '../../api/kv.ts';
import type { Clock } from '../../base/clock.ts';
import {
  checkLockName,
  lockHeldMessage,
  lockLostMessage,
  TTL_MS,
  WAIT_MS,
} from '../../coordination/locks/lock.ts';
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
  /** How long to stand in line, in order of arrival; rejects as LOCK_HELD then. 0: not at all. Default 30,000. */
  readonly waitMs?: number;
  /** Ends the wait; a lock that is held already stays. */
  readonly signal?: AbortSignal;
  /**
   * npm's `etcd3` locks by creating the key of that very name. True: this lock takes that key as well, so each
   * keeps the other out. False: the key is not looked at. Default: it warns of a holder of that kind, and does not wait.
   */
  readonly sharedWithEtcd3?: boolean;
}

/** Held until it is released or lost. */
export interface Lock extends AsyncDisposable {
  readonly name: string;
  /** Where it stands in the store: `when.held(lock)` makes it a condition of a transaction. */
  readonly key: string;
  /**
   * Larger than that of every former holder. Give it to whatever is changed under the lock: what remembers the
   * largest token it has seen, and refuses smaller ones, is safe from a holder that was held up.
   */
  readonly token: number;
  /** Aborted before anybody else can have the lock, as long as the event loop runs; check() needs none. */
  readonly signal: AbortSignal;
  /** Throws LOCK_LOST once the TTL has expired, also right after the process was paused. */
  check(): void;
  /** Resolves once the next one can have it. Never rejects: at worst the lock ends with its time. */
  release(): Promise<void>;
}

/** What locks need of their client. */
export interface LockHost {
  readonly clock: Clock;
  readonly caller: Caller;
  readonly leases: Leases;
  /** A transaction that may be repeated, in the namespace of the locks. */
  readonly txn: Call<TxnRequest, TxnResponse>;
  watch(key: Bytes, options: WatchOptions): Watch;
}

interface Place {
  readonly key: string;
  /** The revision that created the key: of two places the older one is first. */
  readonly token: number;
}

interface FirstPlace extends Place {
  /** The key was there at this revision. */
  readonly seen: number;
}

/** The key before a place in its line, and as of which revision. */
interface Line {
  readonly revision: number;
  readonly isThere: boolean;
  readonly before: KeyValue | null;
  readonly holder: KeyValue | null;
}

export class Locks {
  readonly #host: LockHost;
  /** Names under which this client stood for election: a lock would be in the same line. */
  readonly #elections = new Set<string>();

  constructor(host: LockHost) {
    this.#host = host;
  }

  get isClosed(): boolean {
    return this.#host.leases.isClosed;
  }

  lock(name: string, options: LockOptions): Promise<Lock> {
    if (this.#elections.has(name)) return Promise.reject(electionsName(name));
    return this.#take(name, options);
  }

  /** `value` is what other processes see of this one. */
  campaign(name: string, options: LockOptions, value: Bytes | undefined): Promise<Lock> {
    this.#elections.add(name);
    return this.#take(name, { ...options, sharedWithEtcd3: false }, value);
  }

  async #take(name: string, options: LockOptions, value: Bytes = thisProcess()): Promise<Lock> {
    const { ttlMs = TTL_MS, waitMs = WAIT_MS, signal } = options;
    checked(() => checkLockName(name));
    checkTimes(ttlMs, waitMs);
    const wait = new Wait(this.#host.clock, waitMs, signal);
    return new Attempt(this.#host, name, wait, options.sharedWithEtcd3).take(ttlMs, value);
  }
}

class Attempt {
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

  async take(ttlMs: number, value: Bytes): Promise<Lock> {
    try {
      for (;;) {
        const lost = (why: string) => lostError(this.#name, why);
        const lease = await this.#host.leases.hold(ttlMs, this.#wait, lost);
        const place = await this.#placeOf(lease, value).catch(error => {
          void lease.release();
          throw error;
        });
        if (place !== null) return new TakenLock(this.#host, this.#name, place, lease);
        // The lease has ended while it waited. Another one gets a new place.
        void lease.release();
      }
    } catch (error) {
      throw this.#wait.verdict(`the lock ${JSON.stringify(this.#name)}`, error);
    } finally {
      this.#wait.end();
    }
  }

  /** Null when the place is lost before it was the first. */
  async #placeOf(lease: HeldLease, value: Bytes): Promise<FirstPlace | null> {
    const place = await this.#enter(lease, value);
    while (place !== null) {
      const { isThere, before, holder, revision } = await this.#lookAtBoth(place, lease.id);
      if (!isThere || lease.signal.aborted) return null;
      if (before === null) return { ...place, seen: revision };
      if (!this.#wait.isOver) await this.#whenGone(before, revision, lease.signal);
      if (this.#wait.isOver) throw heldError(this.#name, holder);
    }
    return null;
  }

  async #enter(lease: HeldLease, value: Bytes): Promise<Place | null> {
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

  /** The first in the line may still have a holder of npm's etcd3 before it. */
  async #lookAtBoth(place: Place, lease: bigint): Promise<Line> {
    const line = await this.#look(place);
    if (!line.isThere || line.before !== null || this.#isShared === false) return line;
    const txn = (request: Partial<TxnRequest>) => this.#txn(request);
    if (!this.#isShared) return warnOfEtcd3Holder(txn, this.#name).then(() => line);
    try {
      const holder = await etcd3Holder(txn, { name: this.#name, lease });
      return { ...line, before: holder, holder };
    } catch (error) {
      if (isRefusal(error, etcdErrors.leaseNotFound.text)) return { ...line, isThere: false };
      throw error;
    }
  }

  async #look({ key, token }: Place): Promise<Line> {
    const line = prefixRange(`${this.#name}/`);
    const first = { limit: 1, sortTarget: SortTarget.CREATE };
    const before = { sortOrder: SortOrder.DESCEND, maxCreateRevision: token - 1 };
    const { header, responses } = await this.#txn({
      success: [
        op.get(key),
        op.get(line, { ...first, ...before }),
        op.get(line, { ...first, sortOrder: SortOrder.ASCEND }),
      ],
    });
    return {
      revision: header!.revision,
      isThere: kvAt(responses, 0)?.createRevision === token,
      before: kvAt(responses, 1),
      holder: kvAt(responses, 2),
    };
  }

  /** Also resolves when it can't be told any more: then the line is looked at again. */
  async #whenGone(before: KeyValue, revision: number, lost: AbortSignal): Promise<void> {
    const watch = this.#host.watch(before.key, { startRevision: revision + 1, without: 'put' });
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
    return this.#wait.answerTo(settings => caller.call(txn, whole, settings));
  }
}

class TakenLock implements Lock {
  readonly name: string;
  readonly key: string;
  readonly token: number;
  readonly #lease: HeldLease;
  readonly #host: LockHost;
  /** Over when the lock is released or lost. */
  readonly #holding: Wait;

  constructor(host: LockHost, name: string, { key, token, seen }: FirstPlace, lease: HeldLease) {
    this.name = name;
    this.key = key;
    this.token = token;
    this.#lease = lease;
    this.#host = host;
    this.#holding = new Wait(host.clock, Number.POSITIVE_INFINITY, lease.signal);
    // It fails when the client is closed or may no longer read the key. The lease still guards the lock.
    this.#guard(seen).catch(() => {});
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

  /** Somebody may take the lock away by deleting its key. */
  async #guard(since: number): Promise<void> {
    for (let seen: number | null = since; seen !== null; seen = await this.#seenAgain()) {
      if (await this.#isDeletedAfter(seen)) break;
      if (this.#holding.isOver) return;
    }
    this.#lease.fail(lostError(this.name, 'was taken away (its key is deleted)'));
  }

  /** False when the watch ends without telling, as it does after a compaction. */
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

  /** The store's revision, or null when the key is gone. */
  async #seenAgain(): Promise<number | null> {
    const { caller, txn } = this.#host;
    const read = { compare: [], success: [op.get(this.key)], failure: [] };
    const { header, responses } = await this.#holding.answerTo(settings =>
      caller.call(txn, read, settings),
    );
    return kvAt(responses, 0)?.createRevision === this.token ? header!.revision : null;
  }
}

function electionsName(name: string): LockError {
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
