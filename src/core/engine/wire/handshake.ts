// The hello: the first record on a peer connection, in both directions, before any frame. Its head has a fixed size, so
// that it can be read before a version is agreed on. It guards against mistakes (another cluster, another version, a
// reused address), not against attackers: that is the job of TLS.
//
//   0 magic "KNTK"  4 version min  5 version max  6 purpose  7 refusal
//   8 cluster id u64  16 node id u64  24 expected peer u64  32 length of the introduction u32
//   36 CRC-32C of bytes 0-35 and of the introduction, which follows (introduction.ts)

import type { NodeId } from '../raft/types.ts';
import { ByteReader, ByteWriter, WireError } from './bytes.ts';
import { crc32c } from './crc32c.ts';
import {
  decodeIntroduction,
  encodeIntroduction,
  INTRODUCTION_BYTES_MAX,
  type Introduction,
} from './introduction.ts';
import { FORMATS_MIN } from './message.ts';

/** The size of the fixed head, which is the whole hello if it has no introduction. */
export const HELLO_BYTES = 40;
const VERSIONS_AT = 4;
const LENGTH_AT = 32;
const CHECKSUM_AT = 36;

const MAGIC = 0x4b544e4b;
/** The first two bytes of a TLS connection. */
const TLS_HANDSHAKE = 0x0316;

/** The traffic that a link carries. `messages`: consensus traffic. `snapshot`: bulk chunks on a connection of their own. */
export type LinkPurpose = 'messages' | 'snapshot';
/** A connection on which the accepting side sends, because it has failed to dial the other side. */
export type ReversePurpose = `reverse-${LinkPurpose}`;
/** The purpose that a hello states for its connection. `question` is a probe, in which only the two hellos are exchanged. */
export type HelloPurpose = LinkPurpose | ReversePurpose | 'question';
const PURPOSES: readonly HelloPurpose[] = [
  'messages',
  'snapshot',
  'question',
  'reverse-messages',
  'reverse-snapshot',
];

/**
 * The reason why the accepting side refuses a connection; it closes after sending this.
 * - `unknownPeer`: it does not know the dialer as a member;
 * - `undecided`: one of the two has no data, and has not joined a cluster yet;
 * - `removed`: the dialer was a member, and its removal is committed;
 * - `aside`: the accepting side is fenced as a duplicate process, which says nothing about the dialer;
 * - `twin`: another process with the dialer's id and data is already connected.
 */
export type HelloRefusal =
  'version' | 'cluster' | 'notMe' | 'unknownPeer' | 'aside' | 'undecided' | 'removed' | 'twin';
const REFUSALS: readonly (HelloRefusal | null)[] = [
  null,
  'version',
  'cluster',
  'notMe',
  'unknownPeer',
  'aside',
  'undecided',
  'removed',
  'twin',
];

export interface Hello {
  /**
   * The format of the sender's newest configuration, which a peer must read. It is below FORMATS_MIN while a cluster of
   * an old release is not raised yet, because an initial member that joins late copies it into the first entry.
   */
  readonly versionMin: number;
  readonly versionMax: number;
  readonly clusterId: number;
  readonly nodeId: NodeId;
  /** The node that the sender expects to reach; NO_NODE if it does not know. */
  readonly expected: NodeId;
  readonly purpose: HelloPurpose;
  readonly refusal: HelloRefusal | null;
  /** Null from a transport that only checks ids. */
  readonly introduction: Introduction | null;
}

export function encodeHello(hello: Hello): Uint8Array {
  const writer = new ByteWriter(HELLO_BYTES);
  writer.u32(MAGIC);
  writer.u8(hello.versionMin);
  writer.u8(hello.versionMax);
  writer.u8(PURPOSES.indexOf(hello.purpose));
  writer.u8(REFUSALS.indexOf(hello.refusal));
  writer.u64(hello.clusterId);
  writer.u64(hello.nodeId);
  writer.u64(hello.expected);
  writer.zeros(HELLO_BYTES - LENGTH_AT);
  if (hello.introduction !== null) encodeIntroduction(writer, hello.introduction);
  const length = writer.length - HELLO_BYTES;
  if (length > INTRODUCTION_BYTES_MAX) throw new WireError('an introduction that is too long');
  writer.patchU32(LENGTH_AT, length);
  writer.patchU32(CHECKSUM_AT, checksum(writer.view()));
  return writer.copy();
}

/** The size of the whole hello, read from its head. Throws a WireError for a foreign or oversized one. */
export function helloBytes(head: Uint8Array): number {
  const reader = new ByteReader(head);
  const magic = reader.u32();
  if ((magic & 0xffff) === TLS_HANDSHAKE) {
    throw new WireError('it speaks TLS, and this node does not: give both the same protection');
  }
  if (magic !== MAGIC) throw new WireError('not a Kontiki peer (wrong magic number)');
  const length = new ByteReader(head, LENGTH_AT).u32();
  if (length > INTRODUCTION_BYTES_MAX) throw new WireError('a hello of the wrong size');
  return HELLO_BYTES + length;
}

/** The newest version that the sender of this head speaks. */
export function newestVersionIn(head: Uint8Array): number {
  return head[VERSIONS_AT + 1]!;
}

/** Decodes a hello. `bytes` must hold exactly one. */
export function decodeHello(bytes: Uint8Array): Hello {
  if (bytes.length < HELLO_BYTES) throw new WireError('a hello of the wrong size');
  if (bytes.length !== helloBytes(bytes)) throw new WireError('a hello of the wrong size');
  const reader = new ByteReader(bytes, VERSIONS_AT);
  const versionMin = reader.u8();
  const versionMax = reader.u8();
  const purpose = PURPOSES[reader.u8()];
  const refusal = REFUSALS[reader.u8()];
  const clusterId = reader.u64();
  const nodeId = reader.u64();
  const expected = reader.u64();
  const length = reader.u32();
  if (reader.u32() !== checksum(bytes)) throw new WireError('hello checksum does not match');
  if (purpose === undefined) throw new WireError('unknown purpose of a link');
  if (refusal === undefined) throw new WireError('unknown refusal of a link');
  if (versionMin > versionMax) throw new WireError('hello with an empty version range');
  const formats = { formats: versionMin, reads: versionMax };
  const introduction = length === 0 ? null : { ...decodeIntroduction(reader), ...formats };
  return {
    versionMin,
    versionMax,
    clusterId,
    nodeId,
    expected,
    purpose,
    refusal,
    introduction,
  };
}

/** The checksum of the whole hello, except the checksum field itself. */
function checksum(hello: Uint8Array): number {
  return crc32c(hello, HELLO_BYTES, hello.length, crc32c(hello, 0, CHECKSUM_AT));
}

type VersionRange = Pick<Hello, 'versionMin' | 'versionMax'>;

/** The highest version that both sides speak and that this release supports, or null. */
export function agreeOnVersion(a: VersionRange, b: VersionRange): number | null {
  const version = Math.min(a.versionMax, b.versionMax);
  return version >= Math.max(FORMATS_MIN, a.versionMin, b.versionMin) ? version : null;
}
