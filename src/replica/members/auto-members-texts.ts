// The operator's messages about automatic membership. Only the server offers it, so they name its flags.

import { type Explanation, explain } from '../../base/advice/advice.ts';
import type { LogLevel } from '../../base/log.ts';
import type { DeclaredNotice, DeclaredWait, Mismatch } from '../../members/notices.ts';
import { unreachable } from '../../raft/assert.ts';
import type { NodeId } from '../../raft/types.ts';

type NameOf = (id: NodeId) => string;

const AWAITING_LEADER =
  'its --initial-cluster declares it, so a leader that runs with --auto-members adds it, provided that the upgrade of the cluster is finished (`kontiki upgrade`). A list that is shorter than that of the members takes effect only when a member restarts with it';

export const UNUSED =
  '--auto-members is not in use until the upgrade is finished. Once all members run this release: kontiki upgrade --finish';

/** @param isOutdated The cluster has replaced the list with which this node was started. */
export function explainUnlisted(problem: string, isOutdated: boolean): Explanation {
  if (!isOutdated) return explain(`${problem}: ${AWAITING_LEADER}`, []);
  return explain(
    `${problem}: the cluster has replaced the --initial-cluster of this node by a list without it`,
    [{ action: 'stopIfScalingDown' }, { when: 'shouldJoin', action: 'keepAllMembers' }],
  );
}

export function declaredText(notice: DeclaredNotice, nameOf: NameOf): [LogLevel, string] {
  switch (notice.code) {
    case 'addingDeclared':
      return ['info', `adding the node at ${notice.address}, which --initial-cluster declares`];
    case 'removingUndeclared':
      return [
        'info',
        `removing ${nameOf(notice.node)}, which is unreachable and no longer in --initial-cluster`,
      ];
    case 'autoMembersUnused':
      return ['warn', UNUSED];
    default:
      return unreachable(notice);
  }
}

export function rolloutWaitText(wait: DeclaredWait, nameOf: NameOf): string {
  return wait.code === 'listUnrecorded'
    ? 'the cluster has not recorded the --initial-cluster of this member yet'
    : `waiting for the removal of ${wait.members.map(nameOf).join(', ')}`;
}

export function mismatchText(mismatch: Mismatch, nameOf: NameOf): string {
  const { declared, absent, undeclared, isOwnListInForce } = mismatch;
  const parts = [
    `Declared members: ${declared}.`,
    absent.length > 0 && `Not connected: ${absent.join(', ')}.`,
    undeclared.length > 0 && `Not declared: ${undeclared.map(nameOf).join(', ')}.`,
    !isOwnListInForce && 'A member was started with another list.',
  ];
  return parts.filter(part => part !== false).join(' ');
}
