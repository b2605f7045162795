// Links whose state changes are applied in delayed batches. With a dozen instances, checking every link after each
// change would take most of a run's time.

import { AddressedNetwork } from '../environment/addressed-network.ts';
import type { SimNetwork } from '../environment/sim-network.ts';
import type { World } from '../time/world.ts';

const HANDSHAKE_US = 40_000;
const REDIAL_US = 1_000_000;

export class BatchedNetwork extends AddressedNetwork {
  readonly #world: World;
  #isDue = false;

  constructor(world: World, network: SimNetwork) {
    super(world, network, REDIAL_US);
    this.#world = world;
  }

  refreshNow(): void {
    super.refresh();
  }

  override refresh(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#world.after(HANDSHAKE_US, 'check', null, () => {
      this.#isDue = false;
      super.refresh();
    });
  }
}
