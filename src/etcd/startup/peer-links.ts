// Builds the server's peer transport from its configuration.

import type { TransportKind } from '../../replica/kinds.ts';
import type { Membership } from '../../replica/members/membership.ts';
import { type KeyClaim, tcpLinks } from '../../replica/system-transport.ts';
import { peerAddress, type ServerConfig } from '../config/config.ts';
import type { Logger } from '../config/logger.ts';
import type { MemberTable } from '../member/members.ts';
import type { PeerKeys } from './peer-keys.ts';

export interface LinkParts {
  readonly members: MemberTable;
  /** Null without --peer-auto-tls. */
  readonly keys: PeerKeys | null;
  readonly logger: Logger;
  /** Returns the membership, which is created after the transport but before the transport starts. */
  membership(): Membership;
}

export function peerLinks(config: ServerConfig, parts: LinkParts): TransportKind {
  const { members, keys, logger } = parts;
  const [listen, ...alsoListen] = config.listenPeerUrls.map(peerAddress) as [string, ...string[]];
  const announcedAddresses = (id: number) => addressesIn(members.get(id)?.peerUrls ?? []);
  const addressesBeside = (address: string) => addressesOfMemberAt(address, parts);
  const cluster = {
    nameOf: (id: number) => members.nameOf(id),
    keyOf: (id: number) => members.get(id)?.key,
    isExpected: (claim: KeyClaim) => isExpected(claim, parts),
  };
  const sockets = keys?.sockets(config.peerAutoTls ?? {}, cluster, problem => logger.warn(problem));
  // The server logs its own warning about unauthenticated peers, in openPeersWarnings().
  const options = { listen, allowInsecurePeers: true, ...config.memberProof };
  return tcpLinks(options, {
    alsoListen,
    announcedAddresses,
    addressesBeside,
    ...(sockets && { sockets }),
  });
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
