// The part of a node that lets the voters make their slow snapshots one after another.

import { handOver } from '../../../core/replica/hand-over.ts';
import { StaggeredSnapshots, type StaggerHost } from '../machine/staggered-snapshots.ts';
import type { NodePart, PartInputs } from './part.ts';

type Inputs = PartInputs & Pick<StaggerHost, 'electionMs' | 'catchUp' | 'lock'>;

export function snapshotTurns(inputs: Inputs): NodePart {
  const { machine, replica } = inputs;
  const turns = new StaggeredSnapshots({
    ...inputs,
    expectedMs: knownFromMs => machine.state.expectedMs(knownFromMs),
    canTakeTurns: () => replica.report().raft.config.voters.length > 2,
    isLeader: () => replica.driver.isLeader,
    handOver: () => handOver(replica.driver),
  });
  machine.isReadyForSnapshot = () =>
    !machine.backend?.transactions?.engine.hasLongDraft && turns.maySnapshotNow();
  return { restored: () => turns.endTurn() };
}
