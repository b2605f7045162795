// Carries packets between pods, with faults as an application sees them through TCP: a packet that is lost, reordered
// or sent into a partition arrives late and delays those after it, and a duplicate has no effect.

import { Slab } from '../../../../core/base/slab.ts';
import type { Prng } from '../../time/prng.ts';
import type { World } from '../../time/world.ts';
import type { Plan } from '../../types.ts';

export type NetworkPlan = Pick<
  Plan,
  | 'delayMs'
  | 'bytesPerMs'
  | 'lossRate'
  | 'reorderRate'
  | 'corruptRate'
  | 'crashHints'
  | 'noRefusals'
  | 'singleFault'
>;

/** Linux's minimum retransmission timeout, and the share of losses that a fast retransmit does not repair before it. */
const RETRANSMIT_US = 200_000;
const TIMEOUT_SHARE = 0.2;

/** One direction of one connection. */
export class Stream {
  readonly route: string;
  busyUntil = 0;
  lastArrival = 0;
  /** The arrival callbacks of the packets in flight, oldest first. */
  readonly packets: (() => void)[] = [];

  constructor(from: number, to: number) {
    this.route = routeOf(from, to);
  }
}

export class Routes {
  delivered = 0;
  readonly #world: World;
  readonly #random: Prng;
  #plan: NetworkPlan;
  /** The routes that are cut, each with the stream of every packet that waits for it. */
  readonly #cuts = new Map<string, Stream[]>();
  /** Each route has its own random stream, so that a packet more on one route changes no draw of another. */
  readonly #randoms = new Map<string, Prng>();
  readonly #slab = new Slab();

  constructor(world: World, random: Prng, plan: NetworkPlan) {
    this.#world = world;
    this.#random = random;
    this.#plan = plan;
  }

  cut(from: number, to: number): void {
    const route = routeOf(from, to);
    if (!this.#cuts.has(route)) this.#cuts.set(route, []);
  }

  heal(from: number, to: number): void {
    this.#heal(routeOf(from, to));
  }

  healAll(): void {
    for (const route of this.#cuts.keys()) this.#heal(route);
  }

  calm(): void {
    this.#plan = { ...this.#plan, lossRate: 0, reorderRate: 0, corruptRate: 0 };
  }

  /** Copies bytes for their receiver, and flips one bit at the plan's rate of corruption. */
  copy(stream: Stream, bytes: Uint8Array): Uint8Array {
    const copy = this.#slab.take(bytes.length);
    copy.set(bytes);
    const random = this.#randomOf(stream.route);
    if (happens(random, this.#plan.corruptRate))
      copy[random.below(copy.length)]! ^= 1 << random.below(8);
    return copy;
  }

  send(stream: Stream, bytes: number, arrive: () => void): void {
    const { now } = this.#world;
    const { bytesPerMs } = this.#plan;
    this.#world.digest(bytes);
    stream.busyUntil =
      Math.max(now, stream.busyUntil) + (bytesPerMs === 0 ? 0 : (1000 * bytes) / bytesPerMs);
    stream.lastArrival = Math.max(stream.lastArrival, stream.busyUntil + this.#delayUs(stream));
    stream.packets.push(arrive);
    this.#arriveAfter(stream.lastArrival - now, stream);
  }

  #arriveAfter(delayUs: number, stream: Stream): void {
    this.#world.after(delayUs, 'deliver', null, () => {
      const waiting = this.#cuts.get(stream.route);
      if (waiting !== undefined) return void waiting.push(stream);
      this.delivered += 1;
      stream.packets.shift()?.();
    });
  }

  #heal(route: string): void {
    const delayUs = this.#randomOf(route).below(RETRANSMIT_US);
    for (const stream of this.#cuts.get(route) ?? []) this.#arriveAfter(delayUs, stream);
    this.#cuts.delete(route);
  }

  #delayUs({ route }: Stream): number {
    const random = this.#randomOf(route);
    const { delayMs, lossRate, reorderRate } = this.#plan;
    const isLost = happens(random, lossRate);
    const isLate = isLost || happens(random, reorderRate);
    const timeoutUs = isLost && happens(random, TIMEOUT_SHARE) ? RETRANSMIT_US : 0;
    return timeoutUs + random.heavyTail((isLate ? 4000 : 1000) * delayMs);
  }

  #randomOf(route: string): Prng {
    let random = this.#randoms.get(route);
    if (random === undefined) {
      random = this.#random.substream(route);
      this.#randoms.set(route, random);
    }
    return random;
  }
}

function happens(random: Prng, rate: number): boolean {
  return rate > 0 && random.chance(rate);
}

export function routeOf(from: number, to: number): string {
  return `${from}>${to}`;
}
