// A chain is an unbroken part of one cluster's log in the backup location: a folder of segments, which continue the
// backups that name it (docs/adr/0043). This file has the stored names, and the pure decisions that need only those.
//
//     log-CLUSTER-START-RANDOM/LAST-AFTER-PREVIOUS_MARK-MARK-TIME.klog
//
// After a fork, RANDOM has 16 characters, and begins with the id of the history. 0.9 reads such names too.

import type { LogIndex, Mark } from '../../../../core/engine/raft/types.ts';
import type { OfHistory } from '../../../../core/members/histories.ts';

/** An entry of one history: its index, and the leadership mark under which it was written. */
export interface LogPoint {
  readonly index: LogIndex;
  readonly mark: string;
}

/** The place of a backup in a chain. A stored format, in the backup's header. */
export interface ChainLink {
  readonly chain: string;
  readonly mark: string;
  /** The backup has no transaction after this index. */
  readonly changed: LogIndex;
}

/** Consecutive entries of one leadership. */
export interface Segment {
  /** The entry before its first one. */
  readonly after: LogPoint;
  readonly last: LogPoint;
  /** The time of its last transaction or, without one, of its upload. */
  readonly time: number;
}

const CHAIN = /^log-(\d{1,16})-(\d{1,16})-([0-9a-z]{1,16})$/;
const SEGMENT = /^(\d{16})-(\d{1,16})-([0-9a-z.]+)-([0-9a-z.]+)-(\d{1,15})\.klog$/;

/** The digits of a 53-bit number in base 36. */
const ID_CHARS = 11;
const FORKED_CHARS = 16;

export function chainName(
  cluster: number,
  start: LogIndex,
  random: number,
  history?: number,
): string {
  const digits = (id: number) => id.toString(36).padStart(ID_CHARS, '0');
  const end =
    history === undefined
      ? random.toString(36)
      : digits(history) + digits(random).slice(ID_CHARS - FORKED_CHARS);
  return `log-${cluster}-${start}-${end}`;
}

export interface ParsedChain extends OfHistory {
  readonly start: LogIndex;
  /** Names the chain in a target, if 0.9 has stored two histories under one id. */
  readonly id: number;
}

export function parseChain(name: string): ParsedChain | null {
  const [, cluster, start, end] = CHAIN.exec(name) ?? [];
  if (end === undefined) return null;
  const isForked = end.length === FORKED_CHARS;
  return {
    cluster: Number(cluster),
    start: Number(start),
    id: Number.parseInt(end.slice(1 - ID_CHARS), 36),
    history: isForked ? Number.parseInt(end.slice(0, ID_CHARS), 36) : undefined,
  };
}

export function parseLink(value: unknown): ChainLink | null {
  const { chain, mark, changed } = Object(value);
  const isValid = typeof chain === 'string' && CHAIN.test(chain) && typeof mark === 'string';
  return isValid && Number.isSafeInteger(changed) ? { chain, mark, changed } : null;
}

export function markName(mark: Mark | undefined): string {
  return mark === undefined ? '0' : `${mark.term}.${mark.value.toString(36)}`;
}

export const NO_MARK: string = markName(undefined);

/** The key that sorts directly before the names of the segments that end at this index. */
export function sortKey(index: LogIndex): string {
  return String(index).padStart(16, '0');
}

export function segmentName({ after, last, time }: Segment): string {
  return `${sortKey(last.index)}-${after.index}-${after.mark}-${last.mark}-${time}.klog`;
}

export function parseSegment(name: string): Segment | null {
  const match = SEGMENT.exec(name);
  return (
    match && {
      after: { index: Number(match[2]), mark: match[3]! },
      last: { index: Number(match[1]), mark: match[4]! },
      time: Number(match[5]),
    }
  );
}

export interface Path {
  /** Each one continues the one before, and may overlap it. */
  readonly segments: readonly Segment[];
  readonly end: LogPoint;
  /** The reason why the later segments of the chain can't be applied; null if there are none. */
  readonly problem: string | null;
}

/** B1: follows a chain from a backup, up to a gap or another history. Segments overlap when two nodes have stored the same entries. */
export function pathFrom(start: LogPoint, stored: readonly Segment[]): Path {
  const sorted = stored
    .filter(({ last }) => last.index > start.index)
    .sort((a, b) => a.after.index - b.after.index || b.last.index - a.last.index);
  const segments: Segment[] = [];
  let end = start;
  for (const segment of sorted) {
    const { after, last } = segment;
    if (after.index > end.index) {
      const problem = `the entries ${end.index + 1} to ${after.index} are missing`;
      return { segments, end, problem };
    }
    if ((after.index === end.index ? after.mark : last.mark) !== end.mark) {
      // The names do not say which of the two histories is wanted, so neither is followed.
      const shared = segments.filter(one => one.last.index <= after.index);
      const problem = `${segmentName(segment)} belongs to another history than the entry ${end.index}`;
      return { segments: shared, end: shared.at(-1)?.last ?? start, problem };
    }
    if (last.index <= end.index) continue;
    segments.push(segment);
    end = last;
  }
  return { segments, end, problem: null };
}

/** The mark of an entry in a backup or its segments; undefined if they lack the entry. */
export function markAt(
  index: LogIndex,
  { position, log }: LinkedBackup,
  segments: readonly Segment[],
): string | undefined {
  if (index <= position) return index === position ? log?.mark : undefined;
  return segments.find(({ after, last }) => after.index < index && index <= last.index)?.last.mark;
}

export interface LinkedBackup {
  readonly cluster: number;
  readonly position: LogIndex;
  readonly log?: ChainLink;
}

/**
 * B10: the index up to which no backup needs the segments of a chain.
 * @param newest The cluster's newest backup. A chain that began later may still wait for its first backup.
 */
export function expiredUpTo(
  chain: string,
  backups: readonly LinkedBackup[],
  newest: LinkedBackup,
): LogIndex {
  const parsed = parseChain(chain);
  if (parsed?.cluster !== newest.cluster) return 0;
  const linked = backups.filter(({ log }) => log?.chain === chain);
  if (linked.length === 0 && parsed.start >= newest.position) return 0;
  return linked.reduce((min, { position }) => Math.min(min, position), Number.POSITIVE_INFINITY);
}
