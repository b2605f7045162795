// Limits of the membership. Each handshake carries all members, so the log must accept none that a handshake can't.

import { invalid } from '../../base/check-options.ts';
import type { NodeId } from '../../engine/raft/types.ts';
import {
  ADDRESS_BYTES_MAX,
  isAddressTooLong,
  membersThatFit,
} from '../../engine/wire/introduction.ts';
import { knownMembers, type MembershipVersion } from '../../members/address-book.ts';

/** Throws INVALID_OPTION unless the address is a string of an allowed length. Its form is left to the transport. */
export function checkAddress(id: NodeId, address: unknown): void {
  if (typeof address === 'string' && !isAddressTooLong(address)) return;
  throw invalid(
    `the address of node ${id} must be a string of at most ${ADDRESS_BYTES_MAX} bytes.`,
  );
}

/** Throws INVALID_OPTION if the new addresses, or the members that they add, exceed a limit. Removals always pass. */
export function checkAdditions(
  membership: MembershipVersion,
  changes: Iterable<readonly [NodeId, { readonly address: string } | null]>,
): void {
  const all = knownMembers(membership);
  const count = all.length;
  for (const [id, member] of changes) {
    if (member === null) continue;
    checkAddress(id, member.address);
    if (all.every(known => known.id !== id)) all.push({ id, address: member.address, birth: 0 });
  }
  if (all.length === count || membersThatFit(all).length === all.length) return;
  throw invalid(`the cluster has ${count} members and can take no more. Remove unused ones first.`);
}
