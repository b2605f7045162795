// The members as the user of an instance sees them, whichever of its replicas runs.

import { KontikiError } from '../../base/errors.ts';
import type { Page } from '../../members/address-book.ts';
import type { Membership } from '../../replica/members/membership.ts';
import type { InstanceInfo, NodeMembership } from '../../replica/replica.ts';

export function lastingMembership(
  current: () => Membership,
  ready: Promise<void>,
  waitsFor: () => string | null,
): NodeMembership {
  // A program need not wait for it: a failure is also logged, and fails every call.
  ready.catch(() => {});
  return {
    ready,
    compares: true,
    change: refuse,
    members: {
      list: () => current().members.list(),
      add: refuse,
      replace: refuse,
      remove: refuse,
      move: refuse,
    },
    get cluster() {
      return current().cluster;
    },
    get waitsFor() {
      return waitsFor();
    },
    get instances() {
      return instancesIn(current().page());
    },
  };
}

async function refuse(): Promise<never> {
  const text = 'instances choose their members themselves. Start or close one instead.';
  throw new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
}

function instancesIn({ members, config }: Page): InstanceInfo[] {
  const all = [...members].map(([id, { address, instance }]) => {
    const { zone = '', since = 0 } = instance ?? {};
    return { id, address, zone, since: new Date(since), votes: config.voters.includes(id) };
  });
  return all.sort((a, b) => a.since.getTime() - b.since.getTime());
}
