// Reads what the intact parts of a damaged directory are known to have committed, so that it can be compared with the
// cluster's log before a repair.

import { markOf } from '../../raft/extensions/marks.ts';
import {
  type Entry,
  type LogId,
  ORIGIN,
  type PartialHistory,
  type SnapshotMeta,
} from '../../raft/types.ts';
import type { Disk } from '../disk.ts';
import type { Identity } from '../log-store.ts';
import { SnapshotFiles } from '../snapshots/files.ts';
import { outlineOf } from './intact-entries.ts';
import { readOnlyDisk } from './read-only-disk.ts';
import { type ScannedRecord, scanLog } from './scan-log.ts';

/**
 * Reads what the intact files of a directory show of its committed history. `end` is the last entry in the log and the
 * snapshot files, committed or not. It is absent if damage hides it.
 */
export async function readCommittedHistory(
  disk: Disk,
  identity: Identity | null,
): Promise<PartialHistory & { readonly end?: LogId }> {
  const { records, owner } = await scanLog(disk, identity);
  const snapshots = new SnapshotFiles(readOnlyDisk(disk), owner?.clusterId ?? 0);
  await snapshots.open();
  const isEmpty = records.length === 0 && snapshots.warnings.length === 0;
  const ofLog = isEmpty ? ORIGIN : outlineOf(records).end;
  const end =
    ofLog && snapshots.all.reduce((a, { last }) => (last.index > a.index ? last : a), ofLog);
  return { ...committedHistory(records, snapshots.all), ...(end && { end }) };
}

export function committedHistory(
  records: readonly ScannedRecord[],
  snapshots: readonly SnapshotMeta[] = [],
): PartialHistory {
  const { bases, configEntries } = outlineOf(records);
  const metas = [...bases, ...snapshots];
  const compacted = metas.flatMap(meta => meta.marks ?? []);
  const entries = records.flatMap(record => (record.kind === 'entries' ? record.entries : []));
  return {
    committed: [...compacted, ...metas.map(meta => meta.last), ...committedEntries(records)],
    marks: [...compacted, ...entries.flatMap(entry => markOf(entry) ?? [])],
    books: configEntries.map(({ data }) => data),
  };
}

/**
 * The committed marks and the last committed entry between each two gaps. A commit index says nothing about the entries
 * before a gap, because the gap may have overwritten them.
 */
function* committedEntries(records: readonly ScannedRecord[]): Iterable<LogId> {
  let held: Entry[] = [];
  let committedCount = 0;
  const countBefore = (index: number) =>
    Math.max(0, Math.min(held.length, index - (held[0]?.index ?? 0)));
  for (const record of [...records, { kind: 'gap' } as const]) {
    if (record.kind === 'entries') {
      for (const entry of record.entries) {
        held.length = countBefore(entry.index);
        held.push(entry);
      }
    } else if ('hardState' in record) {
      committedCount = Math.max(committedCount, countBefore(record.hardState.commitIndex + 1));
    } else if (record.kind === 'gap' || (record.kind === 'install' && !record.keepSuffix)) {
      for (const [i, entry] of held.slice(0, committedCount).entries())
        if (i === committedCount - 1 || markOf(entry) !== null)
          yield { index: entry.index, term: entry.term };
      held = [];
      committedCount = 0;
    }
  }
}
