// The operator's messages about automatic membership. `Wording` adapts them to the server or to joinCluster().

import { type Explanation, explain } from '../../base/advice/advice.ts';
import type { Wording } from '../../base/advice/wording.ts';
import type { LogLevel } from '../../base/log.ts';
import { unreachable } from '../../engine/raft/assert.ts';
import type { NodeId } from '../../engine/raft/types.ts';
import type { DeclaredNotice, DeclaredWait, Mismatch } from '../../members/notices.ts';

type NameOf = (id: NodeId) => string;

/**
 * Explains the problem of a node that the cluster does not list as a member.
 * @param isOutdated The cluster has replaced the list with which this node was started.
 */
export function explainUnlisted(
  problem: string,
  isOutdated: boolean,
  { list, admits }: Wording,
): Explanation {
  if (!isOutdated)
    return explain(
      `${problem}: its ${list} declares it, so ${admits}. A list that is shorter than that of the members takes effect only when a member restarts with it`,
      [],
    );
  return explain(
    `${problem}: the cluster has replaced the ${list} of this node by a list without it`,
    [{ action: 'stopIfScalingDown' }, { when: 'shouldJoin', action: 'keepAllMembers' }],
  );
}

export function declaredText(
  notice: DeclaredNotice,
  { nameOf, list }: Wording,
): [LogLevel, string] {
  switch (notice.code) {
    case 'addingDeclared':
      return ['info', `adding the node at ${notice.address}, which ${list} declares`];
    case 'addingRetired':
      return [
        'warn',
        `adding the former member at ${notice.address} as a learner. It votes once a member restarts with a ${list} that declares it. If its machine is retired, stop it`,
      ];
    case 'removingUndeclared':
      return [
        'info',
        `removing ${nameOf(notice.node)}, which is unreachable and no longer in ${list}`,
      ];
    default:
      return unreachable(notice);
  }
}

export function rolloutWaitText(wait: DeclaredWait, { nameOf, list }: Wording): string {
  return wait.code === 'listUnrecorded'
    ? `the cluster has not recorded the ${list} of this member yet`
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
