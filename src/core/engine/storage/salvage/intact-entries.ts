// Determines which entries of a damaged log can still be applied to a given state, and where the log once ended.

import {
  type Entry,
  type LogId,
  type LogIndex,
  ORIGIN,
  type SnapshotMeta,
  type Term,
} from '../../raft/types.ts';
import type { ScannedRecord } from './scan-log.ts';

/**
 * The consecutive entries after the committed entry `base`. A gap may have overwritten the uncommitted entries before
 * it, so entries are joined across a gap only if the earlier one is committed or both have the same term (§5.3).
 */
export function entriesAfter(base: LogId, records: readonly ScannedRecord[]): Entry[] {
  const kept: Entry[] = [];
  /** The kept entries up to this index are known to be committed. */
  let committed = base.index;
  /** Whether the previous entry of the log is known to be one of `kept`, or `base`. */
  let isConnected = false;
  /** The log has another entry in the place of `base`, so the entries that follow it belong to a lost branch. */
  let isOtherBranch = false;
  const add = (entry: Entry): void => {
    const at = entry.index - base.index - 1;
    if (at < 0) {
      isOtherBranch = at === -1 && entry.term !== base.term;
      isConnected = at === -1 && !isOtherBranch;
      return;
    }
    const previous = at === 0 ? base : kept[at - 1];
    if (previous === undefined || isOtherBranch || entry.term < previous.term) {
      isConnected = false;
      return;
    }
    const isKnown = kept[at]?.term === entry.term;
    isConnected ||= isKnown || previous.index <= committed || previous.term === entry.term;
    if (!isConnected || isKnown) return;
    kept.length = at;
    kept.push(entry);
  };
  for (const record of records) {
    if (record.kind === 'entries') for (const entry of record.entries) add(entry);
    else if (record.kind === 'hardState' && isConnected) {
      const { commitIndex } = record.hardState;
      committed = Math.max(committed, Math.min(commitIndex, base.index + kept.length));
    } else if (record.kind === 'gap' || (record.kind === 'install' && !record.keepSuffix)) {
      isConnected = false;
      isOtherBranch = false;
    }
  }
  return kept;
}

/** The facts that the intact records of a log reveal. */
export interface LogOutline {
  /** The last entry of the log; null if later entries may have been lost without a trace. */
  readonly end: LogId | null;
  /** The highest index that the log is known to have reached. */
  readonly lastKnownIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly term: Term;
  /** The snapshots and compactions that the log mentions. */
  readonly bases: readonly SnapshotMeta[];
  readonly configEntries: readonly Entry[];
}

export function outlineOf(records: readonly ScannedRecord[]): LogOutline {
  let last = ORIGIN;
  let isEndKnown = false;
  let commitIndex = 0;
  let term = 0;
  const bases: SnapshotMeta[] = [];
  let configEntries: Entry[] = [];
  for (const record of records) {
    if (record.kind === 'gap') isEndKnown = false;
    if ('hardState' in record) {
      commitIndex = Math.max(commitIndex, record.hardState.commitIndex);
      term = Math.max(term, record.hardState.currentTerm);
    }
    if ('meta' in record) bases.push(record.meta);
    if (record.kind === 'preamble') bases.push(record.base);
    if (record.kind === 'entries') {
      const from = record.entries[0]?.index ?? Number.POSITIVE_INFINITY;
      configEntries = configEntries.filter(({ index }) => index < from);
      configEntries.push(...record.entries.filter(({ config }) => config !== null));
    }
    const end = endAfter(record);
    if (end !== undefined) {
      last = end;
      isEndKnown = true;
    }
  }
  return {
    end: isEndKnown ? { term: last.term, index: last.index } : null,
    lastKnownIndex: Math.max(last.index, commitIndex, bases.at(-1)?.last.index ?? 0),
    commitIndex,
    term: Math.max(term, last.term),
    bases,
    configEntries,
  };
}

function endAfter(record: ScannedRecord): LogId | undefined {
  if (record.kind === 'entries') return record.entries.at(-1);
  if (record.kind === 'preamble') return record.last;
  return record.kind === 'install' && !record.keepSuffix ? record.meta.last : undefined;
}
