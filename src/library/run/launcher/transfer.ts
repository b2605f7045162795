// Moves the application to the node that an operator has chosen. That node takes over as one with a new release does.

import { pause, waitAtMost } from '../../../core/base/clock.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { ApplicationNode, ApplicationStatus } from '../../../shared/health/application.ts';
import { choosing, type Roster, type RosterChange } from '../decisions/roster.ts';
import { ELECTION, type EpochParts, leaseMsOf } from './epoch.ts';

type TransferParts = Pick<EpochParts, 'node' | 'state' | 'settings' | 'clock'>;

/** The application does not serve on the chosen node, and will not move there later. */
export class NotMoved extends Error {}

const POLL_MS = 50;
/** After its lease, a lost node is no longer in the election's queue. */
const ABSENT_LEASES = 2;

/** Resolves once the application serves on `to`, to false if it did so before. Any error but NotMoved leaves that open. */
export async function transfer(
  parts: TransferParts,
  to: NodeId,
  signal: AbortSignal,
): Promise<boolean> {
  const { node, state } = parts;
  const status = node.inspector.clusterReport().application!;
  const target = status.nodes.find(({ id }) => id === String(to))!;
  if (target.role === 'active') return false;
  const refusal = refusalOf(parts, status, target);
  if (refusal !== null) throw new NotMoved(refusal);
  const record = (isChosen: boolean) => recordChoice(parts, choosing(to, isChosen), signal);
  const failedAt = state.roster.failure?.at;
  await record(true);
  try {
    await outcomeOf(parts, to, signal);
  } catch (error) {
    await record(false);
    throw error;
  }
  const { serving, failure } = state.roster;
  if (serving?.node === to) return true;
  const isNew = failure !== null && failure.at !== failedAt;
  throw new NotMoved(
    isNew
      ? `its start has failed on ${failure.node}: ${failure.reason}. Another node starts it again`
      : `${target.name} has restarted or was lost, or another node has taken over`,
  );
}

async function recordChoice(
  { state, settings, clock }: TransferParts,
  change: RosterChange,
  signal: AbortSignal,
): Promise<void> {
  const limit = new AbortController();
  let isRecorded = false;
  const done = state.change(change, AbortSignal.any([signal, limit.signal]));
  await waitAtMost(
    clock,
    leaseMsOf(settings),
    done.then(() => (isRecorded = true)),
  );
  limit.abort();
  if (!isRecorded) throw new Error('the cluster has not confirmed the request, or this node stops');
}

/** Resolves when a start, a failure or a restart has ended the choice. Each start has its own time limit. */
async function outcomeOf(parts: TransferParts, to: NodeId, signal: AbortSignal): Promise<void> {
  const { node, state, settings, clock } = parts;
  for (let seenAt = clock.now(); state.roster.launchers[to]?.isChosen;) {
    signal.throwIfAborted();
    if (node.leader !== 0 && isCandidate(parts, to)) seenAt = clock.now();
    if (clock.now() - seenAt > ABSENT_LEASES * leaseMsOf(settings))
      throw new NotMoved(`${node.applicationPort.nameOf(to)} has not taken over`);
    await pause(clock, POLL_MS);
  }
}

function isCandidate({ node }: TransferParts, id: NodeId): boolean {
  return node.applicationPort.queue(ELECTION).some(one => one.node === id);
}

function refusalOf(
  parts: TransferParts,
  { active, waitsFor, release }: ApplicationStatus,
  { id, name, role, release: its, lacksRoom }: ApplicationNode,
): string | null {
  const { roster } = parts.state;
  if (active === null) return `it serves on no node. ${waitsFor?.replace(/\.$/, '')}`;
  if (role === 'unreachable') return `${name} does not answer`;
  if (its !== release)
    return `${name} does not have the serving release ${JSON.stringify(release)}. Restart it with that release first`;
  if (lacksRoom) return `${name} has no room for the application's data`;
  if (isBlocked(roster, Number(id))) return `another node can't connect to the --port of ${name}`;
  if (parts.node.applicationPort.queue(ELECTION).some(one => roster.launchers[one.node]?.isChosen))
    return 'another move is in progress';
  if (!isCandidate(parts, Number(id)))
    return `${name} is still checking its copy of the data, waits after a failure, or stops`;
  return null;
}

function isBlocked({ launchers }: Roster, id: NodeId): boolean {
  return Object.values(launchers).some(({ unreached }) => unreached?.includes(id));
}
