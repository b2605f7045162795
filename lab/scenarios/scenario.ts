// The form of a scenario, and the harsher settings with which Kontiki's own tests repeat each scenario.

import type { Cluster } from '../cluster/cluster.ts';
import { HOSTILE, SLOW } from '../cluster/network.ts';
import type { RaftLab } from '../cluster/raft-lab.ts';
import type { RaftPart, ServicePart, Settings } from '../cluster/server.ts';
import type { ServiceLab } from '../cluster/service-lab.ts';
import type { KontikiSettings } from '../kontiki/server.ts';

interface Definition<Part, Lab> {
  readonly part: Part;
  readonly name: string;
  readonly settings: Settings;
  /** Overrides `settings` in the harsh variant. */
  readonly harsh: Partial<KontikiSettings>;
  run(lab: Lab): Promise<void>;
}

export type RaftScenario = Definition<RaftPart, RaftLab>;
export type ServiceScenario = Definition<ServicePart, ServiceLab>;
export type Scenario = RaftScenario | ServiceScenario;

export function isOfService(check: { readonly part: string }): check is ServiceScenario {
  return check.part.startsWith('3');
}

/** Production's election timeout and empty first entry, on a network that loses, delays and duplicates much. */
export const HOSTILE_NETWORK = {
  network: HOSTILE,
  patience: 6,
  scale: 2,
  noop: true,
  raft: { electionTicks: 100 },
} as const satisfies Partial<KontikiSettings>;

export const SLOW_DISKS = {
  network: SLOW,
  patience: 3,
  scale: 2,
  syncMs: 20,
} as const satisfies Partial<KontikiSettings>;

/** Returns a scenario for a server without peers, and for two clusters that can split into equal halves. */
export function ofUnusualSizes(
  part: RaftPart,
  name: string,
  run: RaftScenario['run'],
): RaftScenario[] {
  return [1, 2, 4].map(servers => ({
    part,
    name: `${name}-of-${servers}`,
    run,
    settings: { servers },
    harsh: SLOW_DISKS,
  }));
}

/** Fails if a server keeps more than five snapshot intervals of entries. */
export async function expectShortLogs(lab: Cluster, snapshotEvery: number): Promise<void> {
  const limit = 5 * snapshotEvery;
  const lengthOf = (id: number): number => {
    const view = lab.server(id).view();
    return view === null ? 0 : view.lastIndex - view.snapshotIndex;
  };
  const tooLong = (): number | undefined => lab.connected.find(id => lengthOf(id) > limit);
  // Snapshots are written in the background.
  if (await lab.within(lab.allowed(500), () => tooLong() === undefined)) return;
  lab.fail('logNotCompacted', { entries: lengthOf(tooLong()!), limit }, tooLong());
}
