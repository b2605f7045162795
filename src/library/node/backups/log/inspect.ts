// Reads a backup location for an operator: the ranges that can be restored, and the statements in them.

import { invalid } from '../../../../core/base/check-options.ts';
import { jsonCodec } from '../../../../core/base/json-codec.ts';
import { ApplyBatch } from '../../../../core/engine/driver/apply/apply-batch.ts';
import { SESSION_PREFIX, SessionTable } from '../../../../core/engine/driver/apply/sessions.ts';
import { LIMITS } from '../../../../core/engine/driver/driver-types.ts';
import type { Entry, LogIndex } from '../../../../core/engine/raft/types.ts';
import { historyOf, sourceOf } from '../../../../core/members/histories.ts';
import { UNKNOWN_CLUSTER } from '../../../../core/members/start/choose-backup.ts';
import { readImage, takeNames } from '../../formats/machine-image.ts';
import { REPLIES } from '../../formats/reply.ts';
import type { Replayable } from '../../interfaces/replayable.ts';
import { Bookkeeping } from '../../tables/bookkeeping.ts';
import { WRITE_LOCK } from '../../tables/transaction-table.ts';
import { FREE_LOCK, mayCommit, stepLock, type WriteLock } from '../../tables/write-lock.ts';
import type { CatalogBackup } from '../catalog.ts';
import { misdatedBackups } from '../dates.ts';
import { markAt, type Path } from './chain.ts';
import { chainIdOf } from './choose-history.ts';
import { directTimeOf, transactionCommandOf } from './logged-transactions.ts';
import type { StoredLog } from './stored-log.ts';
import { checkTarget, parseTarget, type Target } from './target.ts';

/** A backup and the segments that continue it. Every index from the backup to the end of the path can be restored. */
export interface Range extends Path {
  readonly backup: CatalogBackup;
  /** The id with which a target means this range, and no other history. */
  readonly source: number;
}

export interface LoggedStatement {
  readonly index: LogIndex;
  readonly time: number;
  readonly sql: string;
  /** The number of changed rows; -1 if the statement has failed. */
  readonly rows: number;
  /** The transactions that precede this one in its entry. */
  readonly earlierInEntry: number;
}

/**
 * The ranges that can be restored from a location.
 * @param since Leaves out the backups that no later point needs.
 */
export async function rangesIn(stored: StoredLog, since: number, wall: number): Promise<Range[]> {
  const backups = (await stored.backups()).filter(one => one.cluster !== UNKNOWN_CLUSTER);
  const misdated = misdatedBackups(backups, wall);
  const ranges: Range[] = [];
  for (const [i, backup] of backups.entries()) {
    const { position, log } = backup;
    const later = backups.slice(i + 1).filter(one => historyOf(one) === historyOf(backup));
    if (later.some(one => one.time <= since && !misdated.has(one))) continue;
    const covers = (range: Range) =>
      range.backup.log?.chain === log?.chain &&
      range.backup.position <= position &&
      position <= range.end.index;
    if (log === undefined || !ranges.some(covers))
      ranges.push({
        backup,
        source: sourceOf(backup, backups),
        ...(await stored.pathAfter(backup)),
      });
  }
  return ranges.map(range =>
    ranges.some(other => conflicts(range, other))
      ? { ...range, source: chainIdOf(range.backup)! }
      : range,
  );
}

/** Whether two ranges with one id have different entries at one index. */
function conflicts(a: Range, b: Range): boolean {
  const index = Math.min(a.end.index, b.end.index);
  const [one, other] = [a, b].map(({ backup, segments }) => markAt(index, backup, segments));
  return a.source === b.source && one !== undefined && other !== undefined && one !== other;
}

/** Parses the target of an export. An export replaces nothing, so the cluster may be left out if the location has only one. */
export async function targetIn(stored: StoredLog, name: string, text: string): Promise<Target> {
  const point = parseTarget(`0@${text}`);
  if (point === null) return checkTarget(name, text);
  const backups = (await stored.backups()).filter(one => one.cluster !== UNKNOWN_CLUSTER);
  const clusters = new Set(backups.map(({ cluster }) => cluster));
  const [cluster, ...more] = clusters;
  if (cluster === undefined) throw invalid('the location has no backups.');
  if (more.length === 0) return { ...point, cluster };
  const running = backups.findLast(one => one[point.by] <= point.value)?.cluster ?? cluster;
  throw invalid(
    `the location has backups of the clusters ${[...clusters].join(', ')}. Name one, as in ${running}@${text}.`,
  );
}

/** Yields the committed statements of each segment, or null for one with a direct command, which has no statements. */
export async function* statementsIn(
  { backup, segments }: Range,
  stored: StoredLog,
  unpack: Replayable['unpack'],
): AsyncGenerator<LoggedStatement[] | null, void> {
  if (segments.length === 0) return;
  const accepted = acceptedWrites(await bookkeepingOf(backup, stored));
  let last = backup.position;
  for await (const { entries } of stored.read(backup.log!.chain, segments)) {
    const statements = [...accepted(entries.filter(({ index }) => index > last))].flatMap(
      ({ index, writes }) =>
        unpack(writes).flatMap(({ time, steps }, earlierInEntry) =>
          steps.map(([sql, , rows]) => ({ index, time, sql, rows, earlierInEntry })),
        ),
    );
    yield entries.some(entry => directTimeOf(entry) !== null) ? null : statements;
    last = entries.at(-1)!.index;
  }
}

async function bookkeepingOf({ id }: CatalogBackup, stored: StoredLog): Promise<Bookkeeping> {
  const reader = await stored.openBackup(id);
  try {
    await reader.header();
    return new Bookkeeping((await takeNames(readImage(reader.image()))).names);
  } finally {
    await reader.close();
  }
}

/** The log also has retries and refused commits. The sessions and the write lock tell them apart without the database. */
function acceptedWrites(names: Bookkeeping) {
  const sessions = new SessionTable(LIMITS.sessionsMax);
  sessions.load(names.entries(SESSION_PREFIX));
  const bytes = names.encoded.get(WRITE_LOCK);
  let lock = bytes === undefined ? FREE_LOCK : (jsonCodec.decode(bytes) as WriteLock);
  return function* (entries: readonly Entry[]): Generator<{ index: LogIndex; writes: unknown }> {
    const batch = new ApplyBatch(sessions, REPLIES);
    batch.admit(entries);
    for (const entry of batch.commands) {
      const command = transactionCommandOf(entry);
      if (command === null) continue;
      if (command.do === 'commit' && command.writes !== undefined && mayCommit(lock, command))
        yield { index: entry.index, writes: command.writes };
      lock = stepLock(lock, command) ?? lock;
    }
  };
}
