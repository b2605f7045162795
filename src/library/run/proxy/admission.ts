// Rule 12: holds requests while no application serves, and releases them in a growing window. All at once, they would
// overflow a small listen queue.

import { ShortLivedSet } from '../../../core/base/short-lived-set.ts';
import type { Route } from '../launcher/route.ts';
import type { Counts } from './counts.ts';
import type { Exchange } from './exchange.ts';

export interface HoldLimits {
  readonly count: number;
  readonly ms: number;
}

/** The number of requests that may await their answers. Without a failed connection, it passes 4,096 after 20 ticks. */
const WINDOW = { min: 2, growth: 1.5 };
/** After this time, a held request whose client has ended its side counts as abandoned. */
const ABANDONED_MS = 1000;
/** A launcher that is dying may still take a connection, and so use up the one repetition. */
const REPEAT_MS = 1000;

export class Admission {
  readonly #limits: HoldLimits;
  readonly #routeOf: () => Route | null;
  readonly #counts: Counts;
  /** A request counts as held once, however often it comes back. */
  readonly #counted = new WeakSet<Exchange>();
  /** In the order in which they are sent. */
  readonly #held: Exchange[] = [];
  /** Requests that are repeated once their route has changed, or at this time. */
  readonly #lost = new Map<Exchange, { readonly key: string; readonly at: number }>();
  readonly #unanswered = new ShortLivedSet<Exchange>();
  /** The key of the route to which the window belongs. */
  #key: string | undefined;
  #window = WINDOW.min;
  /** A request that has come back is sent again only at the next tick. */
  #isPaused = false;
  #isReleasing = false;

  /** @param routeOf Returns null while no application serves. */
  constructor(limits: HoldLimits, routeOf: () => Route | null, counts: Counts) {
    this.#limits = limits;
    this.#routeOf = routeOf;
    this.#counts = counts;
  }

  get waiting(): number {
    return this.#held.length + this.#lost.size;
  }

  admit(exchange: Exchange): void {
    if (this.#held.length >= this.#limits.count) return exchange.refuse();
    if (isMisdirected(exchange, this.#routeOf())) return exchange.refuse();
    this.#held.push(exchange);
    this.#release();
  }

  returned(exchange: Exchange): void {
    if (this.#unanswered.delete(exchange)) {
      this.#window = Math.max(WINDOW.min, this.#unanswered.size / 2);
      this.#isPaused = true;
    }
    this.#held.unshift(exchange);
  }

  lost(exchange: Exchange, key: string): void {
    this.#unanswered.delete(exchange);
    this.#lost.set(exchange, { key, at: performance.now() + REPEAT_MS });
  }

  answered(exchange: Exchange): void {
    if (this.#lost.delete(exchange)) return;
    if (this.#unanswered.delete(exchange)) return this.#release();
    const at = this.#held.indexOf(exchange);
    if (at >= 0) this.#held.splice(at, 1);
  }

  tick(now: number): void {
    const route = this.#routeOf();
    for (const [exchange, { key, at }] of this.#lost) {
      if (route?.key === key && now < at) continue;
      this.#lost.delete(exchange);
      this.#held.unshift(exchange);
    }
    for (const exchange of [...this.#held]) {
      const waitedMs = now - exchange.arrivedAt;
      if (exchange.client.hasEnded && waitedMs >= ABANDONED_MS) exchange.client.destroy();
      else if (waitedMs >= this.#limits.ms || isMisdirected(exchange, route)) exchange.refuse();
      else if (route === null && !this.#counted.has(exchange)) {
        this.#counted.add(exchange);
        this.#counts.held += 1;
      }
    }
    if (!this.#isPaused) this.#window *= WINDOW.growth;
    this.#isPaused = false;
    this.#follow(route);
    this.#release();
  }

  #release(): void {
    if (this.#isReleasing || this.#isPaused || this.#held.length === 0) return;
    const route = this.#routeOf();
    if (route === null) return;
    this.#follow(route);
    this.#isReleasing = true;
    while (this.#held.length > 0 && this.#unanswered.size < this.#window) {
      const exchange = this.#held.shift()!;
      if (isMisdirected(exchange, route)) exchange.refuse();
      else {
        this.#unanswered.add(exchange);
        exchange.send(route);
      }
    }
    this.#isReleasing = false;
  }

  #follow(route: Route | null): void {
    if (route?.key === this.#key) return;
    this.#key = route?.key;
    this.#window = WINDOW.min;
    this.#unanswered.clear();
  }
}

/** A forwarded request is never forwarded again, and a client that forges the header gets only a refusal. */
function isMisdirected({ key }: Exchange, route: Route | null): boolean {
  return key !== undefined && !(route?.gate && route.key === key);
}
