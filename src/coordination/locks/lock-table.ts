// The holder and the waiters of each lock. This is replicated state next to the user's state machine, changed only by
// log entries. Each lock has a wait queue, whose first request holds the lock. A request's fencing token is the index
// of the entry that queued it, so tokens only grow.
//
// Requests expire by a replicated clock, which the leader advances through the log. Every node therefore has the same
// time at the same index, and a leader change neither extends nor shortens a TTL.

import { jsonCodec } from '../../base/json-codec.ts';
import type { LogIndex, Term } from '../../raft/types.ts';
import { imageLines } from './lock-image.ts';

/** The most that one command may advance the replicated clock. */
export const PASSED_MS_MAX = 300;
/**
 * Added to every TTL, because two clock steps committed after a request may cover time before it: the step in progress,
 * and a step that was delayed between the leader's reading of its clock and the append.
 */
const EARLIER_MS_MAX = 2 * PASSED_MS_MAX;
/** The table's name in a snapshot. */
export const LOCKS = 'locks';

export type LockOrder =
  /** Joins the wait queue. A repeated request is renewed and keeps its position. Returns the fencing token. */
  | { readonly do: 'claim'; readonly name: string; readonly id: string; readonly ttlMs: number }
  /** Restarts the TTL. Returns the token, or 0 if the request has expired. */
  | { readonly do: 'renew'; readonly name: string; readonly id: string }
  /** Renews several requests; needs cluster format 4 or later. Returns the tokens of those that have expired. */
  | { readonly do: 'renewMany'; readonly tokens: readonly number[] }
  | { readonly do: 'release'; readonly name: string; readonly id: string }
  /** Only used by instances: existing requests can no longer be renewed, and later tokens exceed `above`. */
  | { readonly do: 'lift'; readonly above: number }
  /** Advances the replicated clock. Ignored unless the entry is appended in `term`, by the leader that proposed it. */
  | { readonly do: 'pass'; readonly term: Term; readonly ms: number };

/** A lock's name and fencing token. A fenced command is refused unless this token still holds the lock. */
export interface Fence {
  readonly name: string;
  readonly token: number;
}

interface Claim {
  /** A unique id chosen by the requester. */
  readonly id: string;
  readonly token: LogIndex;
  readonly ttlMs: number;
  /** The expiry time on the replicated clock. */
  endsAt: number;
}

interface Image {
  readonly clock: number;
  readonly lines: Map<string, Claim[]>;
  readonly lift?: Lift;
}

interface Lift {
  /** Requests with tokens up to this value are not renewed. */
  readonly floor: number;
  /** Added to a log index to make a token. */
  readonly offset: number;
}

const NO_LIFT: Lift = { floor: 0, offset: 0 };

export class LockTable {
  /** Called with the id of a request that may have reached the head of its queue; with null after a restore. */
  moved: (id: string | null) => void = () => {};
  #clock = 0;
  #lines = new Map<string, Claim[]>();
  #byToken = new Map<LogIndex, Claim>();
  /** No request expires before this time. */
  #soonestEnd = 0;
  #lift = NO_LIFT;

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  /** The request that holds the lock; undefined while the lock is free. */
  holder(name: string): Readonly<Claim> | undefined {
    return this.#lines.get(name)?.[0];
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
    for (const [name, [first]] of this.#lines) this.#keep(name, claim => claim === first);
  }

  apply(
    { index, term }: { readonly index: LogIndex; readonly term: Term },
    order: LockOrder,
  ): number | number[] {
    if (order.do === 'renewMany') return order.tokens.filter(token => !this.#renew(token));
    if (order.do === 'pass') {
      // A deposed leader forwards its entry to the new leader, whose own clock steps already cover that time.
      if (order.term === term) this.#pass(order.ms);
      return 0;
    }
    if (order.do === 'lift') {
      if (order.above > this.tokenAt(index)) this.lift({ index, above: order.above });
      return 0;
    }
    const claim = this.#find(order);
    if (order.do === 'release') {
      if (claim !== undefined) this.#keep(order.name, other => other.id !== claim.id);
      return claim?.token ?? 0;
    }
    if (claim !== undefined && this.#renew(claim.token)) return claim.token;
    return order.do === 'claim' ? this.#join(this.tokenAt(index), order) : 0;
  }

  /** Serializes a copy of the current table lazily, in lines. Returns null if the table was never used. */
  image(): Iterable<string> | null {
    const isLifted = this.#lift !== NO_LIFT;
    if (this.#clock === 0 && this.isEmpty && !isLifted) return null;
    const locks: [string, Claim[]][] = [];
    for (const [name, line] of this.#lines) locks.push([name, line.map(claim => ({ ...claim }))]);
    return imageLines({ clock: this.#clock, ...(isLifted && { lift: this.#lift }) }, locks);
  }

  load(names: ReadonlyMap<string, Uint8Array>): void {
    const saved = names.get(LOCKS);
    const image = saved === undefined ? null : (jsonCodec.decode(saved) as Image);
    this.#clock = image?.clock ?? 0;
    this.#lift = image?.lift ?? NO_LIFT;
    this.#lines = image?.lines ?? new Map();
    this.#byToken = new Map([...this.#lines.values()].flat().map(claim => [claim.token, claim]));
    this.#soonestEnd = 0;
    this.moved(null);
  }

  #find({ name, id }: { readonly name: string; readonly id: string }): Claim | undefined {
    return this.#lines.get(name)?.findLast(claim => claim.id === id);
  }

  #join(token: LogIndex, order: LockOrder & { readonly do: 'claim' }): number {
    const { name, id, ttlMs } = order;
    const claim = this.#extend({ id, token, ttlMs, endsAt: 0 });
    const line = this.#lines.get(name);
    if (line === undefined) this.#lines.set(name, [claim]);
    else line.push(claim);
    this.#byToken.set(token, claim);
    this.#soonestEnd = Math.min(this.#soonestEnd, claim.endsAt);
    this.moved(id);
    return token;
  }

  #renew(token: LogIndex): boolean {
    const claim = token > this.#lift.floor ? this.#byToken.get(token) : undefined;
    if (claim !== undefined) this.#extend(claim);
    return claim !== undefined;
  }

  #extend(claim: Claim): Claim {
    claim.endsAt = this.#clock + EARLIER_MS_MAX + claim.ttlMs;
    return claim;
  }

  #pass(ms: number): void {
    this.#clock += Math.min(ms, PASSED_MS_MAX);
    if (this.#clock >= this.#soonestEnd) this.#dropEnded();
  }

  #dropEnded(): void {
    for (const [name, line] of this.#lines) {
      if (line.some(({ endsAt }) => endsAt <= this.#clock)) {
        this.#keep(name, ({ endsAt }) => endsAt > this.#clock);
      }
    }
    this.#soonestEnd = Number.POSITIVE_INFINITY;
    for (const { endsAt } of this.#byToken.values()) {
      this.#soonestEnd = Math.min(this.#soonestEnd, endsAt);
    }
  }

  #keep(name: string, stays: (claim: Claim) => boolean): void {
    const before = this.#lines.get(name)!;
    for (const claim of before) if (!stays(claim)) this.#byToken.delete(claim.token);
    const line = before.filter(stays);
    if (line.length === 0) return void this.#lines.delete(name);
    this.#lines.set(name, line);
    this.moved(line[0]!.id);
  }
}
