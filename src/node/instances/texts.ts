// An instance's messages for the operator.

import type { Page } from '../../members/address-book.ts';
import type { Card } from '../../members/instances/card.ts';
import type { InstanceSettings, RestartReason, Wait } from '../../members/instances/io.ts';
import { unreachable } from '../../raft/assert.ts';

export const RESTART_REASONS: Readonly<Record<RestartReason, string>> = {
  refused: 'the cluster that this instance was entering has no leader',
  removed: 'this instance was silent for so long that its cluster removed it',
  lost: 'the cluster has lost most of its voters, and with them perhaps its last writes',
  yielded: 'the cluster yields to another one, and its writes are lost',
};

export const STATE_LOST =
  'only guests have outlived the last cluster, so this one begins with an empty state machine and empty maps. ' +
  'An instance keeps the state from its first read() on.';

export const STATE_PARTIAL =
  'the last cluster ended while this instance was fetching the state, and no survivor has more of it. ' +
  'This cluster begins with an old or empty state machine and maps: all writes may be lost.';

export function roleText(
  { cluster, members, guests, config: { voters } }: Page,
  id: number,
): string {
  const without = guests.has(id) ? 'is a guest' : 'does not vote';
  const role = voters.includes(id) ? 'votes' : without;
  return `cluster ${cluster}: ${voters.length} of ${members.size + guests.size} instances vote; this one, node ${id}, ${role}.`;
}

export function splitBrainText({ address }: Card): string {
  return `two clusters of this service run, and a lock may have a holder in each: ${address} is in the other one`;
}

export function alarmText(rival: Card, isOlder: boolean): string {
  const next = isOlder
    ? 'That one is older, so this one yields.'
    : 'That one is younger, and yields.';
  return `${splitBrainText(rival)}. ${next} See that \`instances\` lists every instance that runs, and raise foundersMin.`;
}

export function waitText(
  wait: Wait,
  own: Pick<InstanceSettings, 'address' | 'foundersMin' | 'lostAfterMs'>,
): string {
  const names = 'addresses' in wait ? wait.addresses.join(', ') || 'none' : '';
  switch (wait.code) {
    case 'entering':
      return 'it has heard of a cluster, and waits for its state';
    case 'founding':
      return 'the instances are founding a cluster';
    case 'unlisted':
      return `its address ${own.address} is not among the listed instances (${names})`;
    case 'tooFew':
      return `a new cluster needs ${own.foundersMin} instances (foundersMin), and only these are listed: ${names}`;
    case 'noAnswer':
      return `a new cluster needs every listed instance, and there is no answer from ${names} (${wait.problem ?? 'just asked'})`;
    case 'disagree':
      return `these instances see another list, or wait for a former cluster: ${names}`;
    case 'voters':
      return `its cluster has no leader. Silent voters (${names}) count as dead once they are unlisted for ${own.lostAfterMs} ms`;
    default:
      return unreachable(wait);
  }
}
