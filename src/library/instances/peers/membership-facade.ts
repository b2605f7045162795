// A stable view of the membership for the user of an instance, which delegates to whichever replica is running.

import { KontikiError } from '../../../core/base/errors.ts';
import { FORMATS_MIN } from '../../../core/engine/wire/message.ts';
import { type MembershipVersion, membersAndGuests } from '../../../core/members/address-book.ts';
import type { MemberInfo } from '../../../core/replica/members/members.ts';
import type { InstanceInfo, NodeMembership } from '../../../core/replica/replica.ts';

export function membershipFacade(
  current: () => { readonly membership: MembershipVersion; readonly cluster: number },
  ready: Promise<void>,
  waitsFor: () => string | null,
  standbyFormats: () => number,
): NodeMembership {
  // A program need not wait for it: a failure is also logged, and fails every call.
  ready.catch(() => {});
  return {
    ready,
    get formats() {
      return Math.max(FORMATS_MIN, standbyFormats(), current().membership.formats);
    },
    change: refuse,
    members: {
      list: () => membersIn(current().membership),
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
      return instancesIn(current().membership);
    },
  };
}

async function refuse(): Promise<never> {
  const text =
    'instances manage their membership automatically. Start or close an instance instead.';
  throw new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
}

function membersIn(membership: MembershipVersion): MemberInfo[] {
  const all = instancesIn(membership).map(({ id, address, votes }) => ({
    id,
    address,
    votes,
    isComing: false,
  }));
  return all.sort((a, b) => a.id - b.id);
}

function instancesIn(membership: MembershipVersion): InstanceInfo[] {
  const all = [...membersAndGuests(membership)].map(([id, { address, instance }]) => {
    const { zone = '', since = 0, host: name = address } = instance ?? {};
    return {
      id,
      name,
      address,
      zone,
      since: new Date(since),
      votes: membership.config.voters.includes(id),
      isGuest: membership.guests.has(id),
    };
  });
  return all.sort((a, b) => a.since.getTime() - b.since.getTime());
}
