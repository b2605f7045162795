// The checksums of a state machine's results, one per command. They are encoded as bytes for the log, and as text for
// the file that preserves them across a restart.

import { jsonCodec } from '../../../../core/base/json-codec.ts';
import type { LogIndex } from '../../../../core/engine/raft/types.ts';
import { checksum } from '../../../../core/engine/storage/identity.ts';
import { ByteReader, ByteWriter } from '../../../../core/engine/wire/bytes.ts';
import { crc32c } from '../../../../core/engine/wire/crc32c.ts';
import { refusalReply, withoutWording } from '../../formats/reply.ts';

const PROCESSES_KEPT_MAX = 8;

export interface ResultChecksums {
  /** The version of the state machine. Results of different versions may differ. */
  readonly version: number;
  /** The last index of the cluster's log when the process that computed the results started. */
  readonly since: LogIndex;
  /** From cluster format 8 on, all refusals have one checksum. Only lists with the same value can be compared. */
  readonly ignoresWording?: true;
  /** From cluster format 9 on (result-hasher.ts). The same holds. */
  readonly ignoresOrder?: true;
  /** The log indexes of the commands, in ascending order. */
  readonly indexes: LogIndex[];
  readonly hashes: number[];
}

export interface PackedChecksums {
  readonly version: number;
  readonly since?: LogIndex;
  readonly ignoresWording?: true;
  readonly ignoresOrder?: true;
  /** The difference between each index and the previous one, as varints. */
  readonly indexes: Uint8Array;
  /** Four bytes per checksum, little-endian. */
  readonly hashes: Uint8Array;
}

/** The first index that is in both lists with different checksums; undefined if there is none. */
export function firstDifference(a: ResultChecksums, b: ResultChecksums): LogIndex | undefined {
  for (let i = 0, j = 0; i < a.indexes.length && j < b.indexes.length;) {
    const lead = a.indexes[i]! - b.indexes[j]!;
    if (lead === 0 && a.hashes[i] !== b.hashes[j]) return a.indexes[i];
    if (lead <= 0) i += 1;
    if (lead >= 0) j += 1;
  }
  return undefined;
}

/** The checksum of every refusal in a list that ignores the wording. */
export const REFUSAL_HASH = crc32c(withoutWording(refusalReply('')));

export function digestOf({ hashes }: ResultChecksums): number {
  return crc32c(packHashes(hashes));
}

export type Scheme = Pick<ResultChecksums, 'ignoresWording' | 'ignoresOrder'>;

/** The fields as they are stored, where each is left out unless it is set. */
export function schemeOf({
  ignoresWording,
  ignoresOrder,
}: { readonly [Name in keyof Scheme]?: boolean | undefined }): Scheme {
  return { ...(ignoresWording && { ignoresWording }), ...(ignoresOrder && { ignoresOrder }) };
}

export function packHashes(hashes: readonly number[]): Uint8Array {
  const writer = new ByteWriter(4 * hashes.length);
  for (let i = 0; i < hashes.length; i++) writer.u32(hashes[i]!);
  return writer.copy();
}

export function unpackHashes(bytes: Uint8Array): number[] {
  const reader = new ByteReader(bytes);
  return Array.from({ length: Math.floor(bytes.length / 4) }, () => reader.u32());
}

export function pack(list: ResultChecksums): PackedChecksums {
  const { version, since, indexes, hashes } = list;
  const writer = new ByteWriter(indexes.length + 8);
  for (let i = 0; i < indexes.length; i++) writer.varint(indexes[i]! - (indexes[i - 1] ?? 0));
  return { version, since, indexes: writer.copy(), hashes: packHashes(hashes), ...schemeOf(list) };
}

export function unpack(packed: PackedChecksums): ResultChecksums {
  const reader = new ByteReader(packed.indexes);
  const indexes: LogIndex[] = [];
  while (reader.remaining > 0) indexes.push((indexes.at(-1) ?? 0) + reader.varint());
  const { version, since = 0 } = packed;
  return { version, since, indexes, hashes: unpackHashes(packed.hashes), ...schemeOf(packed) };
}

/** Encodes checksums for the file. Merges the lists of each process, so that few lists are proposed after a restart. */
export function encodeChecksumFile(runs: readonly ResultChecksums[]): string {
  const keyOf = (run: ResultChecksums) =>
    `${run.version} ${run.since} ${run.ignoresWording} ${run.ignoresOrder}`;
  const processes = new Map(runs.map(run => [keyOf(run), run]));
  const joined = [...processes.values()].slice(-PROCESSES_KEPT_MAX).map(last => {
    const own = runs.filter(run => keyOf(run) === keyOf(last));
    const all = (part: 'indexes' | 'hashes') =>
      own.map(run => run[part]).reduce((a, b) => a.concat(b));
    return pack({ ...last, indexes: all('indexes'), hashes: all('hashes') });
  });
  const json = new TextDecoder().decode(jsonCodec.encode(joined));
  return `${json}\n${checksum(json)}\n`;
}

/**
 * Decodes the file. Returns nothing if it is corrupt, because a flipped bit would make a healthy node look diverged.
 */
export function decodeChecksumFile(text: string): ResultChecksums[] {
  const [json = '', sum] = text.split('\n');
  if (json === '' || sum !== checksum(json)) return [];
  return (jsonCodec.decode(new TextEncoder().encode(json)) as PackedChecksums[]).map(unpack);
}
