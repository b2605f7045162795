// The chain that a cluster writes is named in its replicated state, so that a backup of any node can refer to it.

import { stateMarkOf } from '../../../../core/engine/driver/apply/state-mark.ts';
import type { LogIndex, NodeId } from '../../../../core/engine/raft/types.ts';
import { LAST_BACKUP } from '../../formats/last-backup.ts';
import type { AnyStateMachine } from '../../interfaces/state-machine.ts';
import type { TypedMachine } from '../../machine/typed-machine.ts';
import { isSuspect } from '../../tables/comparison-table.ts';
import { type ChainLink, markName, parseChain } from './chain.ts';

/** The key in the map of LAST_BACKUP. */
export const CHAIN_KEY = 'log';

type Machine = TypedMachine<AnyStateMachine>;

export function recordedChain({ maps }: Pick<Machine, 'maps'>): string {
  return maps.get(LAST_BACKUP.map, CHAIN_KEY)?.slice(1, -1) ?? '';
}

/** The id that the cluster's history has taken at its last fork; undefined if there was none. */
export function historyIn(machine: Pick<Machine, 'maps'>, cluster: number): number | undefined {
  return historyOfChain(recordedChain(machine), cluster);
}

export function historyOfChain(name: string, cluster: number): number | undefined {
  const chain = parseChain(name);
  return chain?.cluster === cluster ? chain.history : undefined;
}

/**
 * The name of the chain that the log continues. Null if there is none, or if a replay would not give this state: after a
 * restore, recovery, repair or skipped entry.
 */
export function currentChain(
  machine: Machine,
  cluster: number,
  skipped: readonly LogIndex[] = [],
): string | null {
  const { tables, applied } = machine;
  const name = recordedChain(machine);
  const chain = parseChain(name);
  if (chain?.cluster !== cluster) return null;
  const breaks = [tables.comparison.repair?.index ?? 0, ...skipped];
  return breaks.some(index => index > chain.start && index <= applied.index) ? null : name;
}

/** The link for a backup of the present state; null if the log does not continue that state. */
export function linkOf(machine: Machine, cluster: number, node: NodeId): ChainLink | null {
  const { tables, lastCommandIndex, loadedIndex } = machine;
  const chain = currentChain(machine, cluster);
  if (chain === null || isSuspect(tables.comparison, node)) return null;
  const changed = Math.max(lastCommandIndex, loadedIndex);
  return { chain, mark: markName(stateMarkOf(machine)), changed };
}
