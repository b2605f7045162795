// A stable view of the membership for the user of an instance, which delegates to whichever replica is running.

import { KontikiError } from '../../base/errors.ts';
import { type MembershipVersion, membersAndGuests } from '../../members/address-book.ts';
import type { MemberInfo } from '../../replica/members/members.ts';
import type { InstanceInfo, NodeMembership } from '../../replica/replica.ts';
import { FORMATS_PREVIOUS } from '../../wire/message.ts';
import type { Router } from './guests/router.ts';

export function membershipFacade(
  current: () => Router,
  ready: Promise<void>,
  waitsFor: () => string | null,
): NodeMembership {
  // A program need not wait for it: a failure is also logged, and fails every call.
  ready.catch(() => {});
  return {
    ready,
    get formats() {
      return Math.max(FORMATS_PREVIOUS, current().page.formats);
    },
    change: refuse,
    members: {
      list: () => membersIn(current().page),
      add: refuse,
      replace: refuse,
      remove: refuse,
      move: refuse,
    },
    get cluster() {
      return current().replica.membership.cluster || current().page.cluster;
    },
    get waitsFor() {
      return waitsFor();
    },
    get instances() {
      return instancesIn(current().page);
    },
  };
}

async function refuse(): Promise<never> {
  const text =
    'instances manage their membership automatically. Start or close an instance instead.';
  throw new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
}

function membersIn(page: MembershipVersion): MemberInfo[] {
  const all = instancesIn(page).map(({ id, address, votes }) => ({
    id,
    address,
    votes,
    isComing: false,
  }));
  return all.sort((a, b) => a.id - b.id);
}

function instancesIn(page: MembershipVersion): InstanceInfo[] {
  const all = [...membersAndGuests(page)].map(([id, { address, instance }]) => {
    const { zone = '', since = 0 } = instance ?? {};
    return {
      id,
      address,
      zone,
      since: new Date(since),
      votes: page.config.voters.includes(id),
      isGuest: page.guests.has(id),
    };
  });
  return all.sort((a, b) => a.since.getTime() - b.since.getTime());
}
