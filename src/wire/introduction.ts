// How a node introduces itself in each handshake: whose data it holds, since when, where it can be
// dialed, and whom it knows. A node that was away learns from it where the others are by now.

import type { LogIndex, NodeId } from '../raft/types.ts';
import type { ByteReader, ByteWriter } from './bytes.ts';

export interface Introduction {
  /** Made at random when the cluster was founded; 0 for a node that belongs to none yet. */
  readonly cluster: number;
  /** Made at random with the data: the same id with another birth is another replica. */
  readonly birth: number;
  /** Made at random at each start: two at a time with one birth are a node and its copy. */
  readonly run: number;
  /** Where others reach this node. */
  readonly address: string;
  /** A node without data that asks to be taken back in its former place. */
  readonly returns: boolean;
  /** It knows a leader: its cluster works. */
  readonly isLed: boolean;
  /** The configuration entry that `members` are from; 0: they are the settings of a new node. */
  readonly index: LogIndex;
  readonly members: readonly KnownMember[];
  /** Null unless the cluster was made from what was left of another one. */
  readonly origin: Origin | null;
  /**
   * The formats that its cluster uses, and the newest ones that its release reads. The head of the hello has
   * them, as the range of versions that it speaks.
   */
  readonly formats: number;
  readonly reads: number;
  /** Only interchangeable instances have one (members/instances/card.ts). */
  readonly card?: string;
}

/** The replica whose data went on alone when the quorum of its cluster was lost, and from which index. */
export interface Origin {
  readonly birth: number;
  readonly index: LogIndex;
}

export interface KnownMember {
  readonly id: NodeId;
  readonly address: string;
  /** 0 while it is not known. */
  readonly birth: number;
}

export const INTRODUCTION_BYTES_MAX = 256 * 1024;
const MEMBERS_MAX = 4096;
export const ADDRESS_BYTES_MAX = 512;
/** The rest of the introduction is for the sender's own fields and its card. */
const MEMBERS_BYTES_MAX = INTRODUCTION_BYTES_MAX - 16 * 1024;
/** Id, replica id and the length of the address, as varints. */
const MEMBER_OVERHEAD_BYTES = 18;
const MEMBER_BYTES_MIN = 3;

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
  // Left out for the sake of releases that end here.
  if (origin === null && introduction.card === undefined) return;
  writer.varint(origin?.birth ?? 0);
  writer.varint(origin?.index ?? 0);
  if (introduction.card !== undefined) writer.bytes(utf8.encode(introduction.card));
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
  // An empty origin announces a card: a cluster of instances is never recovered by hand.
  if (origin?.index !== 0 || reader.remaining === 0) return plain;
  return { ...plain, origin: null, card: text.decode(reader.bytes()) };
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
