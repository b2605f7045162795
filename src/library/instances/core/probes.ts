// Chooses the addresses to probe. If each of 50 instances probed all others every second, the handshakes alone would
// keep them from bootstrapping. So each probes the few that it depends on every second, and the others in turn.

import type { LocalInstance } from './local-instance.ts';

export interface ProbeTargets {
  /** Probed every second, and whenever the local status changes. */
  readonly urgent: readonly string[];
  readonly others: readonly string[];
}

/** While at most this many addresses are listed, all targets are probed like the urgent ones. */
const FEW = 9;
/** With more, the other targets are probed one at a time, at this interval. */
const TURN_MS = 400;

export class Prober {
  readonly #self: LocalInstance;
  #sinceTurnMs = 0;
  #lastInTurn = '';

  constructor(self: LocalInstance) {
    this.#self = self;
  }

  tick(targets: ProbeTargets, serial: number, passedMs: number): void {
    const self = this.#self;
    const { address: own } = self.settings;
    const urgent = new Set(targets.urgent);
    const others = targets.others.filter(address => address !== own && !urgent.has(address));
    const isSmall = others.length === 0 || self.peers.listed.length <= FEW;
    const due = isSmall ? others : this.#nextInTurn(others, passedMs);
    const voters = self.knownVoters;
    for (const address of [...urgent, ...due]) {
      if (address !== own && self.peers.tryStartProbe(address, serial, voters))
        self.emit({ kind: 'probe', address });
    }
  }

  /** Each instance starts after its own address, so that they do not all probe the same one. */
  #nextInTurn(addresses: readonly string[], passedMs: number): string[] {
    const { peers, settings } = this.#self;
    this.#sinceTurnMs += passedMs;
    if (this.#sinceTurnMs < TURN_MS || peers.isProbing(this.#lastInTurn)) return [];
    this.#sinceTurnMs = 0;
    const start = addresses.findIndex(address => address > settings.address);
    const inTurn = [...addresses.slice(start), ...addresses.slice(0, start)];
    this.#lastInTurn = inTurn.reduce((a, b) =>
      peers.sinceProbeMs(b) > peers.sinceProbeMs(a) ? b : a,
    );
    return [this.#lastInTurn];
  }
}
