// What one state machine answered to a run of commands: a checksum for each reply. As bytes for the log, and
// as text for the file that keeps them over a restart.

import { jsonCodec } from '../../base/json-codec.ts';
import type { LogIndex } from '../../raft/types.ts';
import { checksum } from '../../storage/identity.ts';
import { ByteReader, ByteWriter } from '../../wire/bytes.ts';

const PROCESSES_KEPT_MAX = 8;

export interface Answers {
  /** Of the state machine that gave them: answers of different versions may differ. */
  readonly version: number;
  /** How far the cluster's log reached when the process that gave them began. */
  readonly since: LogIndex;
  /** Ascending. */
  readonly indexes: LogIndex[];
  readonly hashes: number[];
}

export interface PackedAnswers {
  readonly version: number;
  readonly since?: LogIndex;
  /** The distance of each from the one before, as varints. */
  readonly indexes: Uint8Array;
  /** Four bytes each, low byte first. */
  readonly hashes: Uint8Array;
}

/** The first command that both have answered, and differently; undefined when there is none. */
export function firstDifference(a: Answers, b: Answers): LogIndex | undefined {
  for (let i = 0, j = 0; i < a.indexes.length && j < b.indexes.length; ) {
    const lead = a.indexes[i]! - b.indexes[j]!;
    if (lead === 0 && a.hashes[i] !== b.hashes[j]) return a.indexes[i];
    if (lead <= 0) i += 1;
    if (lead >= 0) j += 1;
  }
  return undefined;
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

export function pack({ version, since, indexes, hashes }: Answers): PackedAnswers {
  const writer = new ByteWriter(indexes.length + 8);
  for (let i = 0; i < indexes.length; i++) writer.varint(indexes[i]! - (indexes[i - 1] ?? 0));
  return { version, since, indexes: writer.copy(), hashes: packHashes(hashes) };
}

export function unpack(packed: PackedAnswers): Answers {
  const reader = new ByteReader(packed.indexes);
  const indexes: LogIndex[] = [];
  while (reader.remaining > 0) indexes.push((indexes.at(-1) ?? 0) + reader.varint());
  const { version, since = 0 } = packed;
  return { version, since, indexes, hashes: unpackHashes(packed.hashes) };
}

/** Joins the runs of each process, so that a start says few lists. */
export function keptText(runs: readonly Answers[]): string {
  const processes = new Map(runs.map(run => [`${run.version} ${run.since}`, run]));
  const joined = [...processes.values()].slice(-PROCESSES_KEPT_MAX).map(({ version, since }) => {
    const own = runs.filter(run => run.version === version && run.since === since);
    const all = (part: 'indexes' | 'hashes') =>
      own.map(run => run[part]).reduce((a, b) => a.concat(b));
    return pack({ version, since, indexes: all('indexes'), hashes: all('hashes') });
  });
  const json = new TextDecoder().decode(jsonCodec.encode(joined));
  return `${json}\n${checksum(json)}\n`;
}

/** Nothing of a damaged text: a changed bit would accuse a sound node. */
export function keptAnswers(text: string): Answers[] {
  const [json = '', sum] = text.split('\n');
  if (json === '' || sum !== checksum(json)) return [];
  return (jsonCodec.decode(new TextEncoder().encode(json)) as PackedAnswers[]).map(unpack);
}
