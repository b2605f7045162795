// Simulated discovery that behaves like DNS: answers are late, sometimes empty, and sometimes older than the previous
// one.

import type { Prng } from '../time/prng.ts';
import type { World } from '../time/world.ts';

export const LAG_MS_MAX = 9000;
const USUAL_LAG_MS = 300;

export class SimDiscovery {
  isWrong = false;
  /** These instances see only each other, and the others do not see them. Real discovery must never do that. */
  readonly apart = new Set<string>();
  /** These instances see only themselves, and nobody sees them. */
  readonly alone = new Set<string>();
  readonly #world: World;
  readonly #chance: Prng;
  readonly #history = [{ at: Number.NEGATIVE_INFINITY, addresses: [] as readonly string[] }];
  readonly #cached = new Map<string, { readonly asOf: number; readonly until: number }>();

  constructor(world: World, chance: Prng) {
    this.#world = world;
    this.#chance = chance;
  }

  publish(addresses: readonly string[]): void {
    this.#history.push({ at: this.#world.nowMs, addresses });
  }

  seenBy(asker: string): readonly string[] {
    if (this.alone.has(asker)) return [asker];
    if (this.isWrong && this.#chance.chance(0.01)) throw new Error('SERVFAIL');
    if (this.isWrong && this.#chance.chance(0.01)) return [];
    const asOf = this.isWrong
      ? this.#cachedFor(asker)
      : this.#world.nowMs - this.#chance.below(USUAL_LAG_MS);
    const { addresses } = this.#history.findLast(({ at }) => at <= asOf)!;
    return addresses.filter(
      address => !this.alone.has(address) && this.apart.has(address) === this.apart.has(asker),
    );
  }

  /** Each caller keeps the same name server, and so the same lag, for a while. */
  #cachedFor(asker: string): number {
    const now = this.#world.nowMs;
    if ((this.#cached.get(asker)?.until ?? 0) <= now) {
      const asOf = now - this.#chance.below(this.#chance.pick([USUAL_LAG_MS, LAG_MS_MAX / 2]));
      this.#cached.set(asker, { asOf, until: now + this.#chance.below(LAG_MS_MAX / 2) });
    }
    return this.#cached.get(asker)!.asOf;
  }
}
