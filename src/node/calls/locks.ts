// The locks that are taken through one node, and its part in the time by which they end.

import { onAbort, type Signal } from '../../base/abort.ts';
import { checkSignal } from '../../base/call.ts';
import { checkNames, checkNumber, checkTtl, invalid } from '../../base/check-options.ts';
import type { Clock, Random, Timer } from '../../base/clock.ts';
import { endedError, KontikiError, stoppedError } from '../../base/errors.ts';
import {
  type Fence,
  type LockOrder,
  type LockTable,
  PASSED_MS_MAX,
} from '../../duties/lock-table.ts';
import type { NodeId } from '../../raft/types.ts';
import type { Driver } from '../../replica/driver/driver.ts';
import { NOBODY } from '../../replica/driver/driver-types.ts';
import { noteData } from '../machine/notes.ts';
import { LockClaim } from './lock-claim.ts';
import { give, type TypedDriver } from './typed-driver.ts';

export interface LockOptions {
  /**
   * The lock is renewed while the process is well. When it dies or stands still, the next one gets the lock
   * after this long, and a second at the most. Default 10,000; at least 1000.
   */
  readonly ttlMs?: number;
  /** How long to stand in line, in order of arrival; rejects as LOCK_HELD then. 0: not at all. Default 30,000. */
  readonly waitMs?: number;
  /** Ends the wait; a lock that is held already stays. */
  readonly signal?: Signal;
}

/** Held until it is released or lost. */
export interface Lock extends Fence, AsyncDisposable {
  /**
   * Larger than that of every former holder. Give it to whatever is changed under the lock: what remembers the
   * largest token it has seen, and refuses smaller ones, is safe from a holder that was held up.
   */
  readonly token: number;
  /** Aborted before anybody else can have the lock, as long as the event loop runs; check() needs none. */
  readonly signal: AbortSignal;
  /** Throws LOCK_LOST when the time is over, also right after the process stood still. */
  check(): void;
  /** Resolves once the next one can have it. Never rejects: at worst the lock ends with its time. */
  release(): Promise<void>;
}

interface LocksParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly table: LockTable;
}

/** Whoever leads tells the others how time passes. */
export type TimeTeller = Pick<Driver, 'isLeader' | 'term' | 'propose'>;

const TTL_MS = 10_000;
const WAIT_MS = 30_000;
const NAME_LENGTH_MAX = 512;
const OPTIONS = ['ttlMs', 'waitMs', 'signal'];
/** Elections and runs have their locks under names that begin so. */
const TAKEN = /^(?:elections|schedules|locks)\//;
/** How often a leader tells the time, while anybody has or wants a lock. */
const LOOK_MS = 200;
/** Whoever works under a lock may stop in order when its node is closed. */
const CLOSE_MS = 1000;

/** A lock that a user calls like that of an election is another one. */
export function userLockName(name: string): string {
  return typeof name === 'string' && TAKEN.test(name) ? `locks/${name}` : name;
}

export class Locks {
  readonly #parts: LocksParts;
  readonly #claims = new Set<LockClaim>();
  #driver: TimeTeller | null = null;
  #commands: TypedDriver | null = null;
  #timer: Timer | null = null;
  /** When this node, as the leader of a term, looked at its clock last. */
  #looked = { term: 0, at: 0 };
  #whenFree: () => void = () => {};
  /** Why nobody gets a lock here any more. */
  #end: KontikiError | null = null;

  constructor(parts: LocksParts) {
    this.#parts = parts;
    parts.table.moved = () => this.#moved();
  }

  /** Called when the driver runs. Without `commands` nobody takes locks here, and only the time is told. */
  begin(driver: TimeTeller, commands: TypedDriver | null): void {
    this.#driver = driver;
    this.#commands = commands;
    this.#look();
  }

  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    checkNames(options, OPTIONS);
    const { ttlMs = TTL_MS, waitMs = WAIT_MS, signal } = options;
    check(name, ttlMs, waitMs);
    checkSignal(signal);
    if (isAborted(signal)) throw aborted(signal);
    if (this.#end !== null) throw this.#end;
    const { id, clock, random, table } = this.#parts;
    const order = (what: LockOrder, timeoutMs: number) =>
      give<number>(this.#commands, { kind: 'lock', order: what }, { timeoutMs });
    const ended = (claim: LockClaim) => this.#ended(claim);
    const host = { clock, table, order, ended };
    const claim = new LockClaim(host, name, `${id}/${random().toString(36).slice(2)}`, ttlMs);
    this.#claims.add(claim);
    if (await this.#isTaken(claim, waitMs, signal)) return handleOf(claim);
    if (isAborted(signal)) throw aborted(signal);
    throw claim.obstacle ?? held(name, table.holder(name)?.id);
  }

  /** Tells all holders to stop, and gives them a moment to release what they have. */
  async close(): Promise<void> {
    this.#endWith(stoppedError('not-applied'));
    if (this.#claims.size === 0) return;
    await new Promise<void>(resolve => {
      const timer = this.#parts.clock.after(CLOSE_MS, resolve);
      this.#whenFree = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  /** Called when the node has ended; null: because it was told to. */
  stop(error: KontikiError | null): void {
    this.#timer?.cancel();
    this.#driver = null;
    this.#endWith(endedError(error, 'not-applied'));
  }

  /** Whether the node has ended, or was told to. */
  get isClosed(): boolean {
    return this.#end !== null && this.#end.cause === undefined;
  }

  #endWith(error: KontikiError): void {
    this.#end ??= error;
    for (const claim of this.#claims) claim.fail(error);
  }

  /** A claim that does not get the lock in time leaves the line, without its caller. */
  async #isTaken(claim: LockClaim, waitMs: number, signal: Signal | undefined): Promise<boolean> {
    const { clock } = this.#parts;
    const until = clock.now() + waitMs;
    const mayWait = () => clock.now() < until && !isAborted(signal);
    const taking = claim.take(mayWait);
    let isTaken = false;
    const stopWaiting = patience(clock, waitMs, signal);
    try {
      isTaken = await Promise.race([taking, stopWaiting.over]);
    } finally {
      stopWaiting.cancel();
      claim.nudge();
      if (!isTaken) void taking.catch(() => {}).then(() => claim.release());
    }
    return isTaken;
  }

  #ended(claim: LockClaim): void {
    this.#claims.delete(claim);
    if (this.#claims.size === 0) this.#whenFree();
  }

  #moved(): void {
    for (const claim of this.#claims) claim.nudge();
    if (this.#timer === null) this.#look();
  }

  /** Costs nothing while nobody wants a lock. */
  #look(): void {
    this.#timer = null;
    const driver = this.#driver;
    if (driver === null || this.#parts.table.isEmpty) return;
    this.#timer = this.#parts.clock.after(LOOK_MS, () => this.#look());
    for (const claim of this.#claims) claim.look();
    const term = driver.isLeader ? driver.term : 0;
    const now = this.#parts.clock.now();
    const { term: before, at } = this.#looked;
    this.#looked = { term, at: now };
    const ms = Math.floor(Math.min(now - at, PASSED_MS_MAX));
    // Time that was told and got lost is not told again: it may be in the log, and must not pass
    // there twice.
    if (term !== 0 && term === before) {
      driver.propose(noteData({ kind: 'lock', order: { do: 'pass', term, ms } }), NOBODY);
    }
  }
}

/** `over` resolves to false after the time, or when the signal says so. */
function patience(clock: Clock, waitMs: number, signal: Signal | undefined) {
  let end: () => void = () => {};
  const over = new Promise<false>(resolve => {
    end = () => resolve(false);
  });
  const timer =
    waitMs === 0 || waitMs === Number.POSITIVE_INFINITY ? null : clock.after(waitMs, end);
  const forget = onAbort(signal, end);
  const cancel = () => {
    timer?.cancel();
    forget();
  };
  return { over, cancel };
}

function handleOf(claim: LockClaim): Lock {
  const { name, token, signal } = claim;
  const release = () => claim.release();
  return {
    name,
    token,
    signal,
    check: () => claim.check(),
    release,
    [Symbol.asyncDispose]: release,
  };
}

function check(name: string, ttlMs: number, waitMs: number): void {
  if (typeof name !== 'string' || name === '' || name.length > NAME_LENGTH_MAX) {
    throw invalid(`the name of a lock is a text of 1 to ${NAME_LENGTH_MAX} characters.`);
  }
  checkTtl(ttlMs);
  checkNumber('waitMs', waitMs, waitMs >= 0, '0 or more');
}

function held(name: string, holder: string | undefined): KontikiError {
  const who = holder === undefined ? 'somebody else' : `node ${holder.split('/')[0]}`;
  const text = `the lock ${JSON.stringify(name)} is held by ${who}. Try again, or wait longer (waitMs).`;
  return new KontikiError('LOCK_HELD', 'not-applied', text);
}

function isAborted(signal: Signal | undefined): signal is Signal {
  return signal?.aborted === true;
}

function aborted({ reason }: Signal): KontikiError {
  const text = 'the wait for a lock was aborted.';
  return new KontikiError('ABORTED', 'not-applied', text, { cause: reason });
}
