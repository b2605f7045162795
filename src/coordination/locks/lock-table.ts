// The holder and the waiters of each lock: replicated state beside the user's machine, changed by log
// entries alone. For each name there is a line; its first claim holds the lock, and the index of the entry
// that put a claim there is its fencing token, so tokens only grow.
//
// Time here is a clock of the log's own. A leader tells the time that passes while it leads, so every
// node has the same time at the same index, and a new leader neither renews nor shortens a claim.

import { jsonCodec } from '../../base/json-codec.ts';
import type { LogIndex, Term } from '../../raft/types.ts';
import { imageLines } from './lock-image.ts';

/** No leader moves the clock on by more than this at a time. */
export const PASSED_MS_MAX = 300;
/**
 * Two steps of the clock that come after a claim may speak of time before it: the one in progress, and the
 * one whose leader was held up between its look at its watch and the log.
 */
const EARLIER_MS_MAX = 2 * PASSED_MS_MAX;
/** The table's name in a snapshot. */
export const LOCKS = 'locks';

export type LockOrder =
  /** Into the line, or longer in it; a claim that is repeated keeps its place. Gives its token. */
  | { readonly do: 'claim'; readonly name: string; readonly id: string; readonly ttlMs: number }
  /** The whole time again. Gives the token, 0 when the claim has ended. */
  | { readonly do: 'renew'; readonly name: string; readonly id: string }
  /** The same for several claims, from formats 4 on. Gives the tokens of those that have ended. */
  | { readonly do: 'renewMany'; readonly tokens: readonly number[] }
  | { readonly do: 'release'; readonly name: string; readonly id: string }
  /** Among instances only: the present claims run out, and later tokens are above this one. */
  | { readonly do: 'lift'; readonly above: number }
  /** Time that has passed, told by a leader; it counts only as long as that one appends. */
  | { readonly do: 'pass'; readonly term: Term; readonly ms: number };

/** What a command is bound to: it is refused when this claim does not hold the lock. */
export interface Fence {
  readonly name: string;
  readonly token: number;
}

interface Claim {
  /** The claimer's own choice. */
  readonly id: string;
  readonly token: LogIndex;
  readonly ttlMs: number;
  /** When the claim ends, by the log's clock. */
  endsAt: number;
}

interface Image {
  readonly clock: number;
  readonly lines: Map<string, Claim[]>;
  readonly lift?: Lift;
}

interface Lift {
  /** Claims with tokens up to here are not renewed. */
  readonly floor: number;
  /** What is added to an index to make a token. */
  readonly offset: number;
}

const NO_LIFT: Lift = { floor: 0, offset: 0 };

export class LockTable {
  /** Called with the id of a claim that may have become the first in its line; with null after a new state. */
  moved: (id: string | null) => void = () => {};
  #clock = 0;
  #lines = new Map<string, Claim[]>();
  #byToken = new Map<LogIndex, Claim>();
  /** No claim ends before this time. */
  #soonestEnd = 0;
  #lift = NO_LIFT;

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  /** The first claim in the line; undefined while the lock is free. */
  holder(name: string): Readonly<Claim> | undefined {
    return this.#lines.get(name)?.[0];
  }

  isHeldBy({ name, token }: Fence): boolean {
    return this.holder(name)?.token === token;
  }

  /** The token of a claim at this index. */
  tokenAt(index: LogIndex): number {
    return index + this.#lift.offset;
  }

  /** Waiting claims lose their places. A holder may not hear of this order, so its claim stays until it runs out. */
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
      // A leader that was replaced hands its entry to the next one, whose own steps cover that time.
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

  /** The table as it is now, whenever the lines are taken. Null for a table that was never used. */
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
