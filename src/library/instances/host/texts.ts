// An instance's messages for the operator.

import { nodeLabel } from '../../../core/base/node-label.ts';
import { unreachable } from '../../../core/engine/raft/assert.ts';
import type { MembershipVersion } from '../../../core/members/address-book.ts';
import { noJournalText, oldClusterText } from '../base/old-cluster.ts';
import type { InstanceSettings, RestartReason, WaitReason } from '../core/io.ts';
import type { InstanceStatus } from '../core/status.ts';
import { leaseWaitText } from '../lease/texts.ts';

export const RESTART_REASONS: Readonly<Record<RestartReason, string>> = {
  refused: 'the cluster that this instance was joining has no leader',
  removed: 'this instance was silent for so long that its cluster removed it',
  lost: 'the cluster has lost most of its voters, and possibly its latest writes',
  stopped: 'the other instances have stopped',
  yielded: 'the cluster is merging into another cluster, and its writes are lost',
  replaced:
    'another cluster has taken over the lease in the checkpoint store, and may lack the latest writes of this one. This one was blocked, paused or cut off for longer than checkpoint.leaseMs',
};

/** The texts of the reasons for a restart that apply with a store. */
export const STORED_RESTART_REASONS: Readonly<Partial<Record<RestartReason, string>>> = {
  lost: 'the cluster has lost its quorum, and the next one continues from the journal',
  replaced:
    'another cluster has taken over from the journal, because this one was blocked, paused or cut off',
};

export const STANDBY_SERVED =
  "this instance is a standby: another instance holds the lease, and calls go to it through the checkpoint store. For quicker calls, instances must list each other and reach each other's peer port";

export function standbyLoadingText(problem: string | null): string {
  return `this instance is a standby, and needs the state and an answer of the leader from the checkpoint store: ${problem ?? 'they have not arrived yet'}`;
}

export const STATE_LOST =
  'no instance with the state has survived the previous cluster, so the new cluster starts with an empty state machine and empty maps. The option `checkpoint` prevents this.';

export const STATE_PARTIAL =
  'the previous cluster ended while this instance was fetching the state, and no survivor has more of it. ' +
  'The new cluster starts with an old or empty state machine and maps: all writes may be lost.';

export function roleText(
  { cluster, members, guests, config: { voters } }: MembershipVersion,
  id: number,
): string {
  const role = voters.includes(id) ? 'votes' : 'does not vote';
  return `cluster ${cluster}: ${voters.length} of ${members.size + guests.size} instances vote; this one, ${nodeLabel(id, members.get(id)?.instance?.host)}, ${role}.`;
}

export function splitBrainText({ address }: InstanceStatus): string {
  return `two clusters of this service are running (split brain), and a lock may have a holder in each: ${address} is in the other cluster`;
}

export function alarmText(rival: InstanceStatus, yields: boolean): string {
  const next = yields ? 'This cluster merges into that one' : 'That cluster merges into this one';
  return `${splitBrainText(rival)}. ${next}, provided that the discovery of each lists the other. Make sure that discovery lists every running instance of this deployment and no other, and use a store: docs/guide/instances.md#split-brain`;
}

export function leftOutText(addresses: readonly string[]): string {
  return `the cluster runs without these listed instances, which refuse connections: ${addresses.join(', ')}. If they run behind a firewall or network policy that rejects the peer port, they may have their own cluster, and a lock has a holder in each. Open the port, or remove them from the list`;
}

export function outdatedText(address: string, formats: number): string {
  return `the instance at ${address} is refused: its release of Kontiki can't read cluster format ${formats}. The upgrade is finished and can't be rolled back, so deploy the newer release there.`;
}

const UNLIST =
  'If they are gone, remove them from the list: on Kubernetes, with kubectl delete pod --force';

function refusingText(addresses: readonly string[]): string {
  if (addresses.length === 0) return '';
  return ` (without those that refuse connections: ${addresses.join(', ')})`;
}

export function waitText(
  wait: WaitReason,
  own: Pick<InstanceSettings, 'address' | 'foundersMin' | 'lostAfterMs'>,
): string {
  const names = 'addresses' in wait ? wait.addresses.join(', ') || 'none' : '';
  switch (wait.code) {
    case 'entering':
      return 'it has found a cluster, and is waiting to receive the state';
    case 'founding':
      return 'the instances are looking for a cluster, or bootstrapping one';
    case 'unlisted':
      return `its address ${own.address} is not among the listed instances (${names}). On Kubernetes, the Service must be headless (\`clusterIP: None\`) and set \`publishNotReadyAddresses\``;
    case 'unlistedCluster':
      return `a cluster of this service has contacted it from ${names}, but its discovery lists no instance of that cluster. It waits until the two lists agree`;
    case 'oldCluster':
      return oldClusterText(`the cluster at ${names}`);
    case 'noJournal':
      return noJournalText(`the cluster at ${names}`);
    case 'journal':
      return 'it has found a cluster, and joins once the checkpoint store has shown its lease and its journal. If this lasts, check that all instances have the same store';
    case 'lease':
      if (wait.refusing.length === 0) return leaseWaitText(wait.lease);
      return `${leaseWaitText(wait.lease)} (these listed addresses refuse or reset connections: ${wait.refusing.join(', ')})`;
    case 'tooFew':
      return `a new cluster needs ${own.foundersMin} instances, and only these are listed: ${names}${refusingText(wait.refusing)}. To run fewer, give the service a store: docs/guide/instances.md#one-or-two-replicas`;
    case 'checkpoint':
      return `a new cluster starts from the checkpoint, which the instance at ${wait.address} can't load: ${wait.problem}`;
    case 'noAnswer':
      if (wait.problem === null)
        return `a new cluster needs every listed instance, and there is no answer from ${names} (request pending)`;
      return `a new cluster needs every listed instance, and there is no answer from ${names} (${wait.problem}). ${UNLIST}`;
    case 'disagree':
      return `these instances see a different list of instances, or are waiting for a previous cluster: ${names}`;
    case 'voters':
      if (wait.addresses.length === 0)
        return 'its cluster has no leader, although the remaining voters answer. They may be overloaded';
      return `its cluster has no leader. Silent voters (${names}) count as dead once they are unlisted for ${own.lostAfterMs} ms, or at once with a store. ${UNLIST}`;
    default:
      return unreachable(wait);
  }
}
