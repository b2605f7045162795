// Rule `held-requests`: holds requests while no application serves, and releases them in a growing window. All at once, they would
// overflow a small listen queue.

import { ShortLivedSet } from '../../../core/base/short-lived-set.ts';
import type { Route } from '../launcher/route.ts';
import type { Counts } from './counts.ts';
import type { Routed } from './routed.ts';

export interface HoldLimits {
  readonly count: number;
  readonly ms: number;
  /** The most that may await their answers at once. By default there is no limit. */
  readonly windowMax?: number;
}

/** The number of requests that may await their answers. Without a failed connection, it passes 4,096 after 20 ticks. */
const WINDOW = { min: 2, growth: 1.5 };
/** After this time, a held request that seems abandoned is ended. */
const ABANDONED_MS = 1000;
/** A launcher that is dying may still take a connection, and so use up the one repetition. */
const REPEAT_MS = 1000;

export class Admission {
  readonly #limits: HoldLimits;
  readonly #routeOf: () => Route | null;
  readonly #counts: Counts;
  /** A request counts as held once, however often it comes back. */
  readonly #counted = new WeakSet<Routed>();
  /** In the order in which they are sent. */
  readonly #held: Routed[] = [];
  /** Requests that are repeated once their route has changed, or at this time. */
  readonly #lost = new Map<Routed, { readonly key: string; readonly at: number }>();
  readonly #unanswered = new ShortLivedSet<Routed>();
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

  admit(request: Routed): void {
    if (this.#held.length >= this.#limits.count) return request.refuse();
    if (isMisdirected(request, this.#routeOf())) return request.refuse();
    this.#held.push(request);
    this.#release();
  }

  returned(request: Routed): void {
    if (this.#unanswered.delete(request)) {
      this.#window = Math.max(WINDOW.min, this.#unanswered.size / 2);
      this.#isPaused = true;
    }
    this.#held.unshift(request);
  }

  lost(request: Routed, key: string): void {
    this.#unanswered.delete(request);
    this.#lost.set(request, { key, at: performance.now() + REPEAT_MS });
  }

  answered(request: Routed): void {
    if (this.#lost.delete(request)) return;
    if (this.#unanswered.delete(request)) return this.#release();
    const at = this.#held.indexOf(request);
    if (at >= 0) this.#held.splice(at, 1);
  }

  tick(now: number): void {
    const route = this.#routeOf();
    for (const [request, { key, at }] of this.#lost) {
      if (route?.key === key && now < at) continue;
      this.#lost.delete(request);
      this.#held.unshift(request);
    }
    for (const request of [...this.#held]) {
      const waitedMs = now - request.arrivedAt;
      if (request.seemsAbandoned && waitedMs >= ABANDONED_MS) request.abandon();
      else if (waitedMs >= this.#limits.ms || isMisdirected(request, route)) request.refuse();
      else if (route === null && !this.#counted.has(request)) {
        this.#counted.add(request);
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
    const window = Math.min(this.#window, this.#limits.windowMax ?? Infinity);
    while (this.#held.length > 0 && this.#unanswered.size < window) {
      const request = this.#held.shift()!;
      if (isMisdirected(request, route)) request.refuse();
      else {
        this.#unanswered.add(request);
        request.send(route);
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
function isMisdirected({ key }: Routed, route: Route | null): boolean {
  return key !== undefined && !(route?.gate && route.key === key);
}
