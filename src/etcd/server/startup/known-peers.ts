// The membership information that the peer transport needs to verify keys and addresses.

import type { Membership } from '../../../core/replica/members/membership.ts';
import { hexId } from '../config/identity.ts';
import type { MemberTable } from '../member/members.ts';

interface KeyClaim {
  readonly nodeId: number;
  readonly isPeer: boolean;
  readonly isDialed: boolean;
}

export interface KnownPeers {
  nameOf(id: number): string;
  /** The key that the replicated state names. */
  keyOf(id: number): string | undefined;
  /** Whether the node may be trusted on first use: it is a member, or has been added and not joined yet. */
  isExpected(claim: KeyClaim): boolean;
  /** The further addresses of members that have several peer URLs. */
  readonly aliases?: {
    announcedAddresses(id: number): string[];
    addressesBeside(address: string): string[];
  };
}

export interface LinkParts {
  readonly members: MemberTable;
  /** Returns the membership, which is created after the transport but before the transport starts. */
  membership(): Membership;
}

/** The known peers of a member without usable data: none. With --peer-auto-tls it trusts only the peers whose keys it has saved. */
export const NO_KNOWN_PEERS: KnownPeers = {
  nameOf: hexId,
  keyOf: () => undefined,
  isExpected: () => false,
};

export function knownPeers(parts: LinkParts): KnownPeers {
  const { members } = parts;
  return {
    nameOf: id => members.nameOf(id),
    keyOf: id => members.get(id)?.key,
    isExpected: claim => isExpected(claim, parts),
    aliases: {
      announcedAddresses: id => addressesIn(members.get(id)?.peerUrls ?? []),
      addressesBeside: address => addressesOfMemberAt(address, parts),
    },
  };
}

function addressesOfMemberAt(address: string, { members, membership }: LinkParts): string[] {
  const all = members
    .list(membership().committedVersion())
    .map(({ peerUrls }) => addressesIn(peerUrls));
  return all.find(addresses => addresses.includes(address)) ?? [];
}

function addressesIn(urls: readonly string[]): string[] {
  return urls.map(url => url.replace(/^\w+:\/\/|\/$/g, ''));
}

/** --initial-cluster is trusted only until the cluster exists, because it may name ids that no member ever had. */
function isExpected(
  { nodeId, isPeer, isDialed }: KeyClaim,
  { members, membership }: LinkParts,
): boolean {
  if (membership().cluster === 0) return isDialed || members.isInitial(nodeId);
  return isPeer || membership().committedVersion().wishes.has(nodeId);
}
