// The operator's messages about replaced data and about members in other clusters (docs/operate/startup.md).

import type { Alarm } from '../../members/notices.ts';
import { unreachable } from '../../raft/assert.ts';
import type { NodeId } from '../../raft/types.ts';
import type { Wording } from './texts.ts';

/** Without a full stop, like the other functions here. */
export function supersededText(successors: readonly number[], words: Wording): string {
  return `a restored or recovered cluster (${successors.map(words.clusterName).join(', ')}) has replaced this data, says the backup location, and each may have writes that the other lacks. To keep the newer cluster, stop the members with this data, move their data directories away, and start them: they join it, or restore its newest backup. To keep this data, stop the newer cluster, move its data directories away, and start all members with ${words.ignoreClusters(successors)} in addition to any clusters that they ignore already`;
}

export function alarmText(alarm: Alarm, words: Wording): string {
  switch (alarm.code) {
    case 'runsSuperseded':
      return `this cluster serves although ${supersededText(alarm.successors, words)}`;
    case 'lineageUnrecorded':
      return `the backup location has no record that this cluster replaces an older one, so the old data would serve again if it came back: ${alarm.problem.replace(/\.$/, '')}. Make the location writable; the record is retried. If this is a rehearsal, set ${words.rehearsal}`;
    case 'membersElsewhere':
      return `there are two clusters: the members at ${alarm.addresses.join(', ')} belong to another one, and each cluster may have writes that the other lacks. Choose one, stop the members of the other, move their data directories away, and start them with all members in ${words.list}. If the clusters are unrelated, remove each one's addresses from the other`;
    default:
      return unreachable(alarm);
  }
}

export function recoveredAgainText(peer: NodeId, { nameOf, recovery }: Wording): string {
  return `this member was recovered a second time, from an old copy of its data: ${nameOf(peer)} belongs to the cluster of the first recovery. This member has stopped and keeps its data. To join that cluster, move this data directory away and start the member again. To keep this data, stop all members, run ${recovery} on this one, and start the others with empty directories`;
}
