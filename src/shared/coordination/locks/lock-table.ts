// The holder and the waiters of each lock. This is replicated state next to the user's state machine, changed only by
// log entries. Each lock has a wait queue, whose first request holds the lock. A request's fencing token is the index
// of the entry that queued it, so tokens only grow.
//
// Requests expire by a replicated clock, which the leader advances through the log. Every node therefore has the same
// time at the same index, and a leader change neither extends nor shortens a TTL.

import { jsonCodec } from '../../../core/base/json-codec.ts';
import { assert } from '../../../core/engine/raft/assert.ts';
import type { LogIndex, Term } from '../../../core/engine/raft/types.ts';
import { imageLines } from './lock-image.ts';

/** The most that one command may advance the replicated clock. */
export const CLOCK_STEP_MS_MAX = 300;
/**
 * Added to every TTL, because two clock steps committed after a request may cover time before it: the step in progress,
 * and a step that was delayed between the leader's reading of its clock and the append.
 */
const TTL_MARGIN_MS = 2 * CLOCK_STEP_MS_MAX;
/** The table's name in a snapshot. */
export const LOCKS = 'locks';

/** Joins the wait queue. A repeated request is renewed and keeps its position. Returns the fencing token. */
export interface LockClaim {
  readonly do: 'claim';
  readonly name: string;
  readonly id: string;
  readonly ttlMs: number;
  /** The name of the requesting node. Absent in old entries. */
  readonly host?: string;
}

export type LockCommand =
  | LockClaim
  /** Restarts the TTL. Returns the token, or 0 if the request has expired. */
  | { readonly do: 'renew'; readonly name: string; readonly id: string }
  /** Renews several requests. Returns the tokens of those that have expired. */
  | { readonly do: 'renewMany'; readonly tokens: readonly number[] }
  | { readonly do: 'release'; readonly name: string; readonly id: string }
  /** After writes may have been lost: existing requests can no longer be renewed, and later tokens exceed `above`. */
  | { readonly do: 'lift'; readonly above: number }
  /** Advances the replicated clock. Ignored unless the entry is appended in `term`, by the leader that proposed it. */
  | { readonly do: 'pass'; readonly term: Term; readonly ms: number };

/** A lock's name and fencing token. A fenced command is refused unless this token still holds the lock. */
export interface Fence {
  readonly name: string;
  readonly token: number;
}

export interface QueuedRequest {
  /** A unique id chosen by the requester. */
  readonly id: string;
  readonly token: LogIndex;
  readonly ttlMs: number;
  /** The expiry time on the replicated clock. */
  endsAt: number;
  readonly host?: string;
  /** When it was queued or, if it holds the lock, when it got it, on the replicated clock. Only set with `host`. */
  since?: number;
  /** A takeover has restarted its TTL, and it has not been renewed since. */
  isInherited?: true;
}

interface SnapshotImage {
  readonly clock: number;
  readonly lines: Map<string, QueuedRequest[]>;
  readonly lift?: TokenOffset;
}

interface TokenOffset {
  /** Requests with tokens up to this value are not renewed, unless `renewsAbove` is lower. */
  readonly floor: number;
  readonly renewsAbove?: number;
  /** Added to a log index to make a token. */
  readonly offset: number;
}

const NO_OFFSET: TokenOffset = { floor: 0, offset: 0 };

export class LockTable {
  /** Called with the id of a request that may have reached the head of its queue; with null after a restore. */
  moved: (id: string | null) => void = () => {};
  #clock = 0;
  #queues = new Map<string, QueuedRequest[]>();
  #byToken = new Map<LogIndex, QueuedRequest>();
  /** No request expires before this time. */
  #earliestExpiry = 0;
  #lift = NO_OFFSET;

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  /** The replicated clock, in milliseconds. */
  get clock(): number {
    return this.#clock;
  }

  /** For each lock that is held, the holder and then the waiters. */
  get queues(): ReadonlyMap<string, readonly Readonly<QueuedRequest>[]> {
    return this.#queues;
  }

  /** The value of the last lift(). It grows with each cluster of instances, and serves as their checkpoint generation. */
  get tokenFloor(): number {
    return this.#lift.floor;
  }

  get longestTtlMs(): number {
    let longest = 0;
    for (const { ttlMs } of this.#byToken.values()) longest = Math.max(longest, ttlMs);
    return longest;
  }

  get hasInherited(): boolean {
    return [...this.#byToken.values()].some(({ isInherited }) => isInherited);
  }

  isInherited(token: number): boolean {
    return this.#byToken.get(token)?.isInherited === true;
  }

  /** False if no request expires when the clock advances by this much. */
  mayExpireWithin(ms: number): boolean {
    return this.#clock + ms >= this.#earliestExpiry;
  }

  /** The request that holds the lock; undefined while the lock is free. */
  holder(name: string): Readonly<QueuedRequest> | undefined {
    return this.#queues.get(name)?.[0];
  }

  isHeldBy({ name, token }: Fence): boolean {
    return this.holder(name)?.token === token;
  }

  /** The token that a request at this log index gets. */
  tokenAt(index: LogIndex): number {
    return index + this.#lift.offset;
  }

  /**
   * Makes later tokens exceed `above`, and drops all waiters. Holders may not learn of this command, so they keep their
   * locks until the TTL expires.
   */
  lift({ index, above }: { readonly index: LogIndex; readonly above: number }): void {
    this.#lift = { floor: above, offset: above - index };
    for (const [name, [first]] of this.#queues)
      this.#filterQueue(name, request => request === first);
  }

  /**
   * Like lift(), for the first index of a cluster that takes over: holders may renew, and get a full TTL, because their last
   * renewals may be lost. A lock that was not renewed since the last takeover gets no more, so it expires in a crash loop too.
   */
  inherit(index: LogIndex): void {
    const renewsAbove = this.#renewsAbove;
    this.lift({ index, above: index });
    this.#lift = { ...this.#lift, renewsAbove };
    for (const request of this.#byToken.values()) {
      if (request.token > renewsAbove && !request.isInherited)
        this.#extend(request).isInherited = true;
    }
  }

  apply(
    { index, term }: { readonly index: LogIndex; readonly term: Term },
    command: LockCommand,
  ): number | number[] {
    if (command.do === 'renewMany') return command.tokens.filter(token => !this.#renew(token));
    if (command.do === 'pass') {
      // A deposed leader forwards its entry to the new leader, whose own clock steps already cover that time.
      if (command.term === term) this.#advanceClock(command.ms);
      return 0;
    }
    if (command.do === 'lift') {
      if (command.above > this.tokenAt(index)) this.lift({ index, above: command.above });
      return 0;
    }
    const request = this.#find(command);
    if (command.do === 'release') {
      if (request !== undefined) this.#filterQueue(command.name, other => other.id !== request.id);
      return request?.token ?? 0;
    }
    if (request !== undefined && this.#renew(request.token)) return request.token;
    return command.do === 'claim' ? this.#enqueue(this.tokenAt(index), command) : 0;
  }

  /** Serializes a copy of the current table lazily, in lines. Returns null if the table was never used. */
  image(): Iterable<string> | null {
    const isLifted = this.#lift !== NO_OFFSET;
    if (this.#clock === 0 && this.isEmpty && !isLifted) return null;
    const locks: [string, QueuedRequest[]][] = [];
    for (const [name, queue] of this.#queues)
      locks.push([name, queue.map(request => ({ ...request }))]);
    return imageLines({ clock: this.#clock, ...(isLifted && { lift: this.#lift }) }, locks);
  }

  load(names: ReadonlyMap<string, Uint8Array>): void {
    const saved = names.get(LOCKS);
    const image = saved === undefined ? null : (jsonCodec.decode(saved) as SnapshotImage);
    this.#clock = image?.clock ?? 0;
    this.#lift = image?.lift ?? NO_OFFSET;
    this.#queues = image?.lines ?? new Map();
    this.#byToken = new Map(
      [...this.#queues.values()].flat().map(request => [request.token, request]),
    );
    this.#earliestExpiry = 0;
    this.moved(null);
  }

  #find({ name, id }: { readonly name: string; readonly id: string }): QueuedRequest | undefined {
    return this.#queues.get(name)?.findLast(request => request.id === id);
  }

  #enqueue(token: LogIndex, command: LockClaim): number {
    const { name, id, ttlMs, host } = command;
    const request = this.#extend(
      host === undefined
        ? { id, token, ttlMs, endsAt: 0 }
        : { id, token, ttlMs, endsAt: 0, host, since: this.#clock },
    );
    const queue = this.#queues.get(name);
    assert(token > (queue?.at(-1)?.token ?? 0), "tokens rise within a lock's queue");
    assert(!this.#byToken.has(token), 'a token names one request');
    if (queue === undefined) this.#queues.set(name, [request]);
    else queue.push(request);
    this.#byToken.set(token, request);
    this.#earliestExpiry = Math.min(this.#earliestExpiry, request.endsAt);
    this.moved(id);
    return token;
  }

  get #renewsAbove(): number {
    return this.#lift.renewsAbove ?? this.#lift.floor;
  }

  #renew(token: LogIndex): boolean {
    const request = token > this.#renewsAbove ? this.#byToken.get(token) : undefined;
    if (request === undefined) return false;
    if (request.isInherited) delete request.isInherited;
    this.#extend(request);
    return true;
  }

  #extend(request: QueuedRequest): QueuedRequest {
    request.endsAt = this.#clock + TTL_MARGIN_MS + request.ttlMs;
    return request;
  }

  #advanceClock(ms: number): void {
    this.#clock += Math.min(ms, CLOCK_STEP_MS_MAX);
    if (this.#clock >= this.#earliestExpiry) this.#dropExpired();
  }

  #dropExpired(): void {
    for (const [name, queue] of this.#queues) {
      if (queue.some(({ endsAt }) => endsAt <= this.#clock)) {
        this.#filterQueue(name, ({ endsAt }) => endsAt > this.#clock);
      }
    }
    this.#earliestExpiry = Number.POSITIVE_INFINITY;
    for (const { endsAt } of this.#byToken.values()) {
      this.#earliestExpiry = Math.min(this.#earliestExpiry, endsAt);
    }
  }

  #filterQueue(name: string, stays: (request: QueuedRequest) => boolean): void {
    const before = this.#queues.get(name)!;
    for (const request of before) if (!stays(request)) this.#byToken.delete(request.token);
    const queue = before.filter(stays);
    if (queue.length === 0) return void this.#queues.delete(name);
    this.#queues.set(name, queue);
    const holder = queue[0]!;
    if (holder !== before[0] && holder.since !== undefined) holder.since = this.#clock;
    this.moved(holder.id);
  }
}
