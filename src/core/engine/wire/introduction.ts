// The membership data in each handshake: the node's cluster, replica id and address, and the members that it knows. A
// node that was down learns the others' current addresses from it.

import type { History, LogIndex, NodeId } from '../raft/types.ts';
import type { ByteReader, ByteWriter } from './bytes.ts';
import { decodeMarks, encodeMarks } from './entry.ts';

export interface Introduction {
  /** The cluster's identity, a random number chosen at bootstrap; 0 if the node has not joined a cluster. */
  readonly cluster: number;
  /** The replica id, a random number created with the data directory. A node that loses its data gets a new one. */
  readonly birth: number;
  /** A random id for each start. Two live processes with the same replica id run on copies of the same data. */
  readonly run: number;
  /** This node's advertised address. */
  readonly address: string;
  /** The node has no data, and asks to rejoin in place of its former replica. */
  readonly returns: boolean;
  /** The node knows of a leader, so its cluster is working. */
  readonly isLed: boolean;
  /** The index of the configuration entry that `members` come from; 0 if they come from a new node's settings. */
  readonly index: LogIndex;
  readonly members: readonly KnownMember[];
  /** Null unless the cluster was recovered from another one after a lost quorum. */
  readonly origin: Origin | null;
  /**
   * The format version that the node's cluster uses, and (`reads`) the newest that its release can read. Both are
   * encoded in the head of the hello, as its version range.
   */
  readonly formats: number;
  readonly reads: number;
  /** A status as JSON, which a layer above the membership may exchange with its peers. */
  readonly card?: string;
  /** The node keeps an upgrade unfinished, so that it can be rolled back (members/formats.ts). */
  readonly holdsUpgrade?: boolean;
  /** The IP addresses at which the node is connected to its peers, for a dialer whose DNS is stale. */
  readonly peerIps?: readonly PeerAddress[];
  /** The peer scope, which the TCP transport adds and checks. */
  readonly scope?: string;
  /** Lets a node that is refused as removed compare its log with the sender's. */
  readonly history?: History;
}

/**
 * The source of a recovered cluster: the replica whose data was used, and the index at which the new cluster begins.
 */
export interface Origin {
  readonly birth: number;
  readonly index: LogIndex;
}

export interface KnownMember {
  readonly id: NodeId;
  readonly address: string;
  /** The replica id; 0 if it is not known yet. */
  readonly birth: number;
}

export const INTRODUCTION_BYTES_MAX = 256 * 1024;
const MEMBERS_MAX = 4096;
export const PEER_IPS_MAX = 32;
export const ADDRESS_BYTES_MAX = 512;
/** The rest of the introduction is for the sender's own fields and its card. */
const MEMBERS_BYTES_MAX = INTRODUCTION_BYTES_MAX - 16 * 1024;
/** Id, replica id and the length of the address, as varints. */
const MEMBER_OVERHEAD_BYTES = 18;
const MEMBER_BYTES_MIN = 3;
/** Room for the commit index and 256 marks. A handshake that is too full for them has no history. */
const HISTORY_BYTES_MAX = 7 * 1024;

const utf8 = new TextEncoder();
const text = new TextDecoder();

export function encodeIntroduction(writer: ByteWriter, introduction: Introduction): void {
  const { cluster, birth, run, address, returns, isLed, index, origin } = introduction;
  const members = membersThatFit(introduction.members);
  writer.varint(cluster);
  writer.varint(birth);
  writer.varint(run);
  writer.bytes(encodeAddress(address));
  writer.u8(returns ? 1 : 0);
  writer.u8(isLed ? 1 : 0);
  writer.varint(index);
  writer.varint(members.length);
  for (const member of members) {
    writer.varint(member.id);
    writer.bytes(encodeAddress(member.address));
    writer.varint(member.birth);
  }
  // The remaining fields are optional, and the record ends after the last one that is set.
  const { card, holdsUpgrade = false, peerIps = [], scope, history } = introduction;
  const hasScope = scope !== undefined || history !== undefined;
  const hasIpList = peerIps.length > 0 || hasScope;
  const hasMore = holdsUpgrade || hasIpList;
  if (origin === null && card === undefined && !hasMore) return;
  writer.varint(origin?.birth ?? 0);
  writer.varint(origin?.index ?? 0);
  if (card !== undefined || hasMore) writer.bytes(utf8.encode(card ?? ''));
  if (hasMore) writer.u8(holdsUpgrade ? 1 : 0);
  if (!hasIpList) return;
  writer.varint(peerIps.length);
  for (const { id, address } of peerIps) {
    writer.varint(id);
    writer.bytes(encodeAddress(address));
  }
  if (hasScope) writer.bytes(utf8.encode(scope ?? ''));
  if (history === undefined || writer.length > INTRODUCTION_BYTES_MAX - HISTORY_BYTES_MAX) return;
  writer.varint(history.commitIndex);
  encodeMarks(writer, history.marks);
}

export function decodeIntroduction(reader: ByteReader): Omit<Introduction, 'formats' | 'reads'> {
  const cluster = reader.varint();
  const birth = reader.varint();
  const run = reader.varint();
  const address = decodeAddress(reader);
  const returns = reader.bool();
  const isLed = reader.bool();
  const index = reader.varint();
  const count = reader.count(MEMBER_BYTES_MIN, MEMBERS_MAX);
  const members: KnownMember[] = [];
  for (let i = 0; i < count; i++) {
    members.push({ id: reader.varint(), address: decodeAddress(reader), birth: reader.varint() });
  }
  const hasOrigin = reader.remaining > 0;
  const origin = hasOrigin ? { birth: reader.varint(), index: reader.varint() } : null;
  const plain = { cluster, birth, run, address, returns, isLed, index, members, origin };
  if (reader.remaining === 0) return plain;
  const card = text.decode(reader.bytes());
  const hasMore = reader.remaining > 0;
  const holdsUpgrade = hasMore && reader.bool();
  const length = reader.remaining > 0 ? reader.count(2, PEER_IPS_MAX) : 0;
  const peerIps = Array.from({ length }, () => ({
    id: reader.varint(),
    address: decodeAddress(reader),
  }));
  const scope = reader.remaining > 0 ? text.decode(reader.bytes()) : '';
  return {
    ...plain,
    // An empty origin, card or scope only fills the place before a later field.
    origin: origin?.index === 0 ? null : origin,
    ...((card !== '' || !hasMore) && { card }),
    ...(holdsUpgrade && { holdsUpgrade }),
    ...(length > 0 && { peerIps }),
    ...(scope !== '' && { scope }),
    ...(reader.remaining > 0 && {
      history: { commitIndex: reader.varint(), marks: decodeMarks(reader) },
    }),
  };
}

export function isAddressTooLong(address: string): boolean {
  return address.length > ADDRESS_BYTES_MAX || utf8.encode(address).length > ADDRESS_BYTES_MAX;
}

/** The first members of the list that one handshake can carry. Pending members come last in it. */
export function membersThatFit(members: readonly KnownMember[]): readonly KnownMember[] {
  let bytes = 0;
  const end = members.findIndex(({ address }, i) => {
    bytes += MEMBER_OVERHEAD_BYTES + encodeAddress(address).length;
    return i === MEMBERS_MAX || bytes > MEMBERS_BYTES_MAX;
  });
  return end === -1 ? members : members.slice(0, end);
}

/** A log written by an earlier release may hold a longer address. It counts as unknown, so that links still open. */
function encodeAddress(address: string): Uint8Array {
  return utf8.encode(isAddressTooLong(address) ? '' : address);
}

function decodeAddress(reader: ByteReader): string {
  const bytes = reader.bytes();
  return bytes.length > ADDRESS_BYTES_MAX ? '' : text.decode(bytes);
}

export interface PeerAddress {
  readonly id: NodeId;
  /** `host:port`, as the peer advertises it. */
  readonly address: string;
}
