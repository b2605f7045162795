// The migration lock (docs/adr/0044). It excludes only other migrators, and is a reserved name in the
// table of distributed locks.
//
// Unlike a user's lock, it does not expire by the holder's own clock, because a slow statement blocks the holder. The holder
// checks the replicated table while it has the write lock, which orders that check with the next holder's first transaction.

import { every, pause, type Timer, waitAtMost } from '../../../core/base/clock.ts';
import { endedError, KontikiError, TRANSIENT_CODES } from '../../../core/base/errors.ts';
import { ownError } from '../../../core/base/own-error.ts';
import type { AbsentPeers } from '../../../core/engine/driver/driver-types.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { requestInfo } from '../../../shared/coordination/locks/lock-list.ts';
import type { LockCommand, LockTable } from '../../../shared/coordination/locks/lock-table.ts';
import { ANNOUNCED_RECONNECT_MS } from '../tables/write-lock.ts';
import { type LockHost, TICK_MS } from './lock-client.ts';
import { HOLD_MS } from './request.ts';

/** A stored name. The prefix keeps it out of the user's locks. */
const NAME = 'locks/migration';
const RENEW_MS = 1000;
/** Added to `holdMs`, because a block of that length may begin just before a renewal. */
const TTL_MARGIN_MS = 2 * RENEW_MS;
/** A waiter that has been absent for this long leaves the queue. If it runs after all, it joins the queue again. */
const ABSENT_WAITER_MS = 1500;
const REMIND_MS = 10_000;
/** close() waits this long for the releases. */
const RELEASE_MS = 500;

export interface MigrationLockHost extends Pick<LockHost, 'id' | 'clock' | 'random' | 'catchUp'> {
  lockTable(): LockTable;
  proposeLock(command: LockCommand): Promise<unknown>;
  /** Whether this node leads, and the other node is no longer a member. */
  hasRemoved(node: NodeId): boolean;
  nameOf(node: NodeId): string;
  warn(text: string): void;
}

export interface HeldMigrationLock {
  /** Throws LOCK_LOST unless this node's state has the migration lock. Only the holder of the write lock can rely on that. */
  check(): void;
  /** Renews the migration lock if that is due, and then checks it. */
  confirm(): Promise<void>;
  /** Gives the lock up as soon as `isIdle` returns true while another migrator waits. */
  yieldWhen(isIdle: () => boolean): void;
  /** Makes a shutdown wait for the release. Throws STOPPED if the node is closing. */
  protect(): void;
  /** Never rejects. */
  release(): Promise<void>;
}

interface Request {
  readonly id: string;
  readonly ttlMs: number;
  readonly since: number;
  isHeld: boolean;
  /** A shutdown waits for this request's migration. */
  isProtected: boolean;
  isIdle: () => boolean;
  renewedAt: number;
  renewing: Promise<void> | null;
  /** The failure of the last claim or renewal, or null. */
  error: KontikiError | null;
}

export class MigrationLock {
  readonly #host: MigrationLockHost;
  readonly #requests = new Map<string, Request>();
  /** The releases in flight, by the id of their request. */
  readonly #releases = new Map<string, Promise<void>>();
  #absent: AbsentPeers = new Map();
  /** Null while no node has or wants the migration lock. */
  #ticker: Timer | null = null;
  #refusesNew = false;
  #ended: KontikiError | null = null;

  constructor(host: MigrationLockHost) {
    this.#host = host;
  }

  /** Describes a wait of this node that has lasted for some seconds; null without one. */
  get longWait(): string | null {
    const waitedSince = this.#host.clock.now() - HOLD_MS;
    const waits = [...this.#requests.values()].some(one => !one.isHeld && one.since < waitedSince);
    return waits ? this.#describeHolder() : null;
  }

  /**
   * Resolves when all earlier migrators of the cluster have ended.
   *
   * @param waitMs The longest wait behind one holder.
   */
  async take(holdMs: number, waitMs: number): Promise<HeldMigrationLock> {
    const { id: node, clock, random } = this.#host;
    const request: Request = {
      id: `${node}/${random().toString(36).slice(2)}`,
      ttlMs: Math.ceil(holdMs) + TTL_MARGIN_MS,
      since: clock.now(),
      isHeld: false,
      isProtected: false,
      isIdle: () => false,
      renewedAt: Number.NEGATIVE_INFINITY,
      renewing: null,
      error: null,
    };
    const { id } = request;
    const release = (): Promise<void> =>
      this.#requests.delete(id) ? this.#release(id) : Promise.resolve();
    this.#requests.set(id, request);
    try {
      await this.#wait(request, waitMs);
    } catch (error) {
      void release();
      throw error;
    }
    request.isHeld = true;
    const check = (): void => {
      if (this.#ended !== null) throw ownError(this.#ended);
      if (!this.#requests.has(id) || this.#queue[0]?.id !== id) throw lockLostError();
    };
    return {
      check,
      release,
      confirm: () => this.#renewIfDue(request).then(check),
      yieldWhen: isIdle => void (request.isIdle = isIdle),
      protect: () => {
        if (this.#refusesNew) throw endedError(null, 'not-applied');
        request.isProtected = true;
      },
    };
  }

  /** Call this when entries have been applied. The table's clock adds entries for as long as the queue has a request. */
  applied(): void {
    if (this.#ticker === null && this.#queue.length > 0) this.#beginTicking();
  }

  presenceChanged(absent: AbsentPeers): void {
    this.#absent = absent;
  }

  /** For a node that closes. A migration that began now would be cut off. */
  refuseNew(): void {
    this.#refusesNew = true;
  }

  /** Resolves when no protected migration runs, or at the time `until`. Null if that is so already. */
  awaitProtected(until: number): Promise<void> | null {
    const { clock, warn } = this.#host;
    const isAwaited = (): boolean =>
      clock.now() < until && [...this.#requests.values()].some(one => one.isProtected);
    if (!isAwaited()) return null;
    const seconds = Math.ceil((until - clock.now()) / 1000);
    warn(`the shutdown waits up to ${seconds} s (drainMs) for the end of a migration.`);
    const wait = async (): Promise<void> => {
      while (isAwaited()) await pause(clock, TICK_MS);
    };
    return wait();
  }

  /** Gives up this node's requests, so that no other node waits for their expiry. */
  async close(): Promise<void> {
    const releases = [...this.#requests.keys()].map(id => this.#release(id));
    this.stop(null);
    if (releases.length > 0) await waitAtMost(this.#host.clock, RELEASE_MS, Promise.all(releases));
  }

  stop(error: KontikiError | null): void {
    this.#ended ??= endedError(error, 'not-applied');
    this.#requests.clear();
    this.#ticker?.cancel();
  }

  get #queue() {
    return this.#host.lockTable().queues.get(NAME) ?? [];
  }

  async #wait(request: Request, waitMs: number): Promise<void> {
    const { clock, warn } = this.#host;
    let holder = { id: '', since: request.since };
    let remindAt = request.since + REMIND_MS;
    this.#beginTicking();
    if (this.#ended === null) await this.#renewIfDue(request);
    for (; ; await pause(clock, TICK_MS)) {
      if (this.#ended !== null) throw ownError(this.#ended);
      const { error } = request;
      if (error !== null && !isTransient(error)) throw error.withOutcome('not-applied');
      const now = clock.now();
      const first = this.#queue[0]?.id ?? holder.id;
      // An older confirmation may be that of a request which has expired since.
      if (first === request.id && error === null && now - request.renewedAt < TTL_MARGIN_MS) return;
      if (first !== holder.id && first !== request.id) holder = { id: first, since: now };
      if (now - holder.since >= waitMs) throw this.#timeoutError(request, waitMs);
      if (now < remindAt) continue;
      remindAt = now + REMIND_MS;
      warn(error?.text ?? this.#describeHolder() ?? 'a migrator waits for the cluster.');
    }
  }

  #beginTicking(): void {
    if (this.#ended === null) this.#ticker ??= every(this.#host.clock, TICK_MS, () => this.#tick());
  }

  #tick(): void {
    const queue = this.#queue;
    for (const request of this.#requests.values()) {
      if (queue.length > 1 && request.isIdle()) this.#requests.delete(request.id);
      else void this.#renewIfDue(request);
    }
    for (const [position, queued] of queue.entries()) {
      const { node } = requestInfo(this.#host.lockTable(), queued);
      if (this.#isAbandoned(queued.id, node, position === 0)) void this.#release(queued.id);
    }
    if (queue.length > 0 || this.#requests.size > 0) return;
    this.#ticker?.cancel();
    this.#ticker = null;
  }

  /** A wrong answer is safe, because the holder then fails its check. */
  #isAbandoned(id: string, node: NodeId, isHolder: boolean): boolean {
    // This process has given the request up, or an earlier process of this node has made it.
    if (node === this.#host.id) return !this.#requests.has(id);
    const { isGone = false, ms = 0 } = this.#absent.get(node) ?? {};
    const isAbsent = isHolder ? isGone && ms >= ANNOUNCED_RECONNECT_MS : ms > ABSENT_WAITER_MS;
    return isAbsent || this.#host.hasRemoved(node);
  }

  /** Never rejects. */
  #renewIfDue(request: Request): Promise<void> {
    if (this.#host.clock.now() - request.renewedAt >= RENEW_MS)
      request.renewing ??= this.#renew(request).finally(() => (request.renewing = null));
    return request.renewing ?? Promise.resolve();
  }

  async #renew(request: Request): Promise<void> {
    const { clock, catchUp, proposeLock } = this.#host;
    const { id, ttlMs } = request;
    const askedAt = clock.now();
    try {
      // A node that can send but not receive or apply would otherwise keep its place, and never use it.
      await catchUp();
      if (!this.#requests.has(id)) return;
      await proposeLock(
        request.isHeld ? { do: 'renew', name: NAME, id } : { do: 'claim', name: NAME, id, ttlMs },
      );
      request.renewedAt = askedAt;
      request.error = null;
    } catch (error) {
      request.error = error as KontikiError;
    }
  }

  /** After a failure, the next tick tries again. */
  #release(id: string): Promise<void> {
    const ended = (): void => void this.#releases.delete(id);
    const release =
      this.#releases.get(id) ??
      this.#host.proposeLock({ do: 'release', name: NAME, id }).then(ended, ended);
    this.#releases.set(id, release);
    return release;
  }

  #describeHolder(): string | null {
    const [holder] = this.#queue;
    if (holder === undefined) return null;
    const name = this.#host.nameOf(requestInfo(this.#host.lockTable(), holder).node);
    return `This node waits for the migration lock, until ${name} has ended its migration, or has been silent for ${holder.ttlMs} ms.`;
  }

  #timeoutError({ error: cause }: Request, waitMs: number): KontikiError {
    const text = `the migration has not run, because it did not get the migration lock within ${waitMs} ms. ${cause?.text ?? this.#describeHolder() ?? ''}`;
    return new KontikiError(cause?.code ?? 'LOCK_HELD', 'not-applied', text.trim(), { cause });
  }
}

function isTransient(error: unknown): boolean {
  return error instanceof KontikiError && TRANSIENT_CODES.has(error.code);
}

function lockLostError(): KontikiError {
  const text =
    'this migration writes nothing more, because it has lost the migration lock while its node was blocked, cut off or idle for longer than holdMs. Another node may have migrated since, so run it again from its beginning.';
  return new KontikiError('LOCK_LOST', 'not-applied', text);
}
