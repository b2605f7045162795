// Beside each running node what a server has there: whoever leads moves the time of leases on.

import { LeaseTime } from '../../kv/lease-time.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Incarnation } from '../cluster/member.ts';
import type { World } from '../time/world.ts';
import type { HeardKvMachine } from './heard-kv-machine.ts';

const LOOK_US = 150_000;

export class LeaseKeepers {
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #keepers = new WeakMap<Incarnation, LeaseTime>();

  constructor(parts: { readonly world: World; readonly cluster: Cluster }) {
    this.#world = parts.world;
    this.#cluster = parts.cluster;
  }

  look(): void {
    for (const { incarnation } of this.#cluster.running()) {
      if (incarnation !== null) incarnation.process.enter(() => this.#of(incarnation).look());
    }
    this.#world.after(LOOK_US, 'client', null, () => this.look());
  }

  #of(incarnation: Incarnation): LeaseTime {
    let keeper = this.#keepers.get(incarnation);
    if (keeper === undefined) {
      const { driver, machine, clock } = incarnation;
      const kv = machine as HeardKvMachine;
      keeper = new LeaseTime({
        kv,
        driver: driver!,
        endsPromptly: () => true,
        now: () => clock.now(),
      });
      this.#keepers.set(incarnation, keeper);
    }
    return keeper;
  }
}
