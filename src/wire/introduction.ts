// How a node introduces itself in each handshake: whose data it holds, since when, where it can be
// dialed, and whom it knows. A node that was away learns from it where the others are by now.

import type { LogIndex, NodeId } from '../raft/types.ts';
import { type ByteReader, type ByteWriter, WireError } from './bytes.ts';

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
const ADDRESS_BYTES_MAX = 512;
const MEMBER_BYTES_MIN = 3;

const utf8 = new TextEncoder();
const text = new TextDecoder();

export function encodeIntroduction(writer: ByteWriter, introduction: Introduction): void {
  const { cluster, birth, run, address, returns, isLed, index, members, origin } = introduction;
  writer.varint(cluster);
  writer.varint(birth);
  writer.varint(run);
  writer.bytes(utf8.encode(address));
  writer.u8(returns ? 1 : 0);
  writer.u8(isLed ? 1 : 0);
  writer.varint(index);
  writer.varint(members.length);
  for (const member of members) {
    writer.varint(member.id);
    writer.bytes(utf8.encode(member.address));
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

function decodeAddress(reader: ByteReader): string {
  const length = reader.varint();
  if (length > ADDRESS_BYTES_MAX) throw new WireError(`an address of ${length} bytes`);
  return text.decode(reader.raw(length));
}

export interface PeerAddress {
  readonly id: NodeId;
  /** `host:port`, as the peer advertises it. */
  readonly address: string;
}
