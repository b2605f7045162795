// Turns a target into a backup, segments and an index. A time becomes an index only here. Only the segments near the
// target are read, because the replay downloads and verifies all of them.

import { type Clock, wallOf } from '../../../../core/base/clock.ts';
import { KontikiError } from '../../../../core/base/errors.ts';
import type { LogIndex } from '../../../../core/engine/raft/types.ts';
import { historyOf, sourceOf } from '../../../../core/members/histories.ts';
import { SKEW_MS_MAX } from '../../../../core/replica/backup-policy.ts';
import type { Replayable } from '../../interfaces/replayable.ts';
import type { CatalogBackup } from '../catalog.ts';
import { DateCheck } from '../dates.ts';
import type { Segment } from './chain.ts';
import { backupsBefore, checkOneChain, checkOneHistory, isNamedBy } from './choose-history.ts';
import { lastTimeIn, timesIn } from './logged-transactions.ts';
import { replayStart } from './replay-start.ts';
import { isDamage, type SegmentContent } from './segment-format.ts';
import { expiredError, type StoredLog } from './stored-log.ts';
import { describePoint, type Target, targetName } from './target.ts';

export interface ReplayContext {
  readonly stored: StoredLog;
  readonly replayable: Replayable;
  readonly clock: Clock;
  /** The plan reads every segment, because no replay follows. */
  readonly verifiesAll?: boolean | undefined;
  log(level: 'info' | 'warn', text: string): void;
}

export interface Reached {
  index: LogIndex;
  /** The time of the last transaction up to `index`, or of the backup. */
  time: number;
}

export interface ReplayPlan extends Readonly<Reached> {
  /** The id by which a target names the plan's history. */
  readonly source: number;
  readonly backup: CatalogBackup;
  /** The next backup of that history. */
  readonly next: CatalogBackup | undefined;
  readonly segments: readonly Segment[];
  /** The number of transactions to apply of the entry at `index`; 0 for all. */
  readonly partOfLast: number;
}

/** The dates that a search for a time has passed. */
interface Timeline {
  readonly dates: DateCheck;
  /** Transactions with wrong dates follow the point that is reached. */
  hasLeftOut: boolean;
}

const PROGRESS_MS = 5000;
/** The plan stops at the target, so segments that are read ahead are downloaded in vain. */
const PLAN_READS_AT_ONCE = 2;

/** Returns a function that logs its text at most every few seconds. */
export function progressLog({ clock, log }: ReplayContext): (text: string) => void {
  let loggedAt = clock.now();
  return text => {
    if (clock.now() - loggedAt < PROGRESS_MS) return;
    loggedAt = clock.now();
    log('info', text);
  };
}

/**
 * Plans the replay from a backup to the target. Throws INVALID_STATE, with the point that can be reached, if the location
 * lacks a part of the way.
 */
export async function planReplay(target: Target, context: ReplayContext): Promise<ReplayPlan> {
  const { cluster, by, value, extra } = target;
  const wall = wallOf(context.clock);
  if (by === 'time' && value > wall)
    throw unreachable(`${new Date(value).toISOString()} is in the future. Check its time zone.`);
  const backups = await context.stored.backups();
  const before = backupsBefore(target, backups);
  checkOneHistory(target, before);
  const start = await replayStart(target, backups, { ...context, wall });
  if (start === undefined) throw noBackupError(cluster, backups, before.length > 0);
  const { backup, path, skipped } = start;
  await checkOneChain(
    target,
    [...before.filter(one => one !== backup), backup],
    path,
    context.stored,
  );
  for (const { id } of skipped.filter(one => before.includes(one)))
    context.log(
      'warn',
      `the backup ${id} is skipped, because it is dated before a backup or write that was made earlier. A clock was wrong.`,
    );
  const source = cluster === backup.cluster ? sourceOf(backup, backups) : cluster;
  const isPassed = (one: CatalogBackup) => skipped.includes(one) && one.position <= path.end.index;
  const next = backups
    .slice(backups.indexOf(backup) + 1)
    .find(one => historyOf(one) === historyOf(backup) && !isPassed(one));
  const reached = { index: backup.position, time: backup.time };
  const timeline = { dates: new DateCheck(wall, start.time), hasLeftOut: false };
  // The leader removes the segments of an expired backup, which then look as if they were lost.
  const stop = async (why: string) =>
    (await context.stored.backups()).some(({ id }) => id === backup.id)
      ? stoppedError(why, { source, next }, reached)
      : expiredError(backup.id);
  const last = extra > 0 ? { ...target, value: value + 1 } : target;
  const isFound = await follow(last, { backup, ...path }, reached, timeline, context).catch(
    async error => {
      throw isDamage(error) ? await stop(error.text) : error;
    },
  );
  if (!isFound && path.problem !== null)
    throw await stop(`in ${backup.log!.chain}, ${path.problem}`);
  // A log that ends at the very time of the target lacks nothing earlier. The nodes report that time as restorable.
  const endsAtTarget = by === 'time' && timeline.dates.latest === value;
  if (!isFound && !endsAtTarget) {
    // B3: the log of an idle database ends early too. Only the next backup can show that transactions are missing.
    const hasGap = next !== undefined && (next.log?.changed ?? next.position) > path.end.index;
    if (by === 'position' || hasGap || backup.log === undefined)
      throw await stop('the stored log ends before the target');
    if (next === undefined) context.log('warn', endsEarlyText(source, reached, value));
  }
  const isDatedEarlier = ({ after, time }: Segment) =>
    after.index >= reached.index && time < value - SKEW_MS_MAX;
  if (by === 'time' && (timeline.hasLeftOut || path.segments.some(isDatedEarlier)))
    context.log(
      'warn',
      `a clock was wrong, so the dates in the stored log after ${targetName(source, reached.index)} are out of order. The result has no write that may be later than the target, but may lack earlier ones. To get those, choose an index with \`kontiki backup log --find\`.`,
    );
  const isNeeded = ({ after }: Segment) => Math.max(after.index, backup.position) < reached.index;
  return {
    ...reached,
    source,
    backup,
    next,
    segments: path.segments.filter(isNeeded),
    partOfLast: extra,
  };
}

/** B5: names the last point that can be restored. */
export function stoppedError(
  why: string,
  { source, next }: Pick<ReplayPlan, 'source' | 'next'>,
  { index, time }: Reached,
): KontikiError {
  const later = next ? ` The next backup is ${next.id}.` : '';
  return unreachable(
    `${why.replace(/\.$/, '')}. The last point that can be reached is ${describePoint(source, index, time)}: choose it as the target to accept the loss of later writes.${later}`,
  );
}

function endsEarlyText(source: number, { index, time }: Reached, target: number): string {
  const seconds = Math.max(0, Math.ceil((target - time) / 1000));
  return `the stored log ends at ${describePoint(source, index, time)}, ${seconds} s before the target. If the database was not idle in that time, its later writes are not backed up, and the result lacks them.`;
}

/** The number of segments that precede the target by their names. The clocks of the nodes may differ a little. */
function skippedCount(
  { by, value }: Target,
  segments: readonly Segment[],
  dates: DateCheck,
): number {
  let count = 0;
  for (const [i, { last, time }] of segments.entries()) {
    if (by === 'time' && !dates.trusts(time)) continue;
    if (by === 'time' ? time > value - SKEW_MS_MAX : last.index >= value) break;
    dates.add(time);
    count = i;
  }
  return count;
}

/** Moves `reached` towards the target. Resolves to false if the segments end first. */
async function follow(
  target: Target,
  { backup, segments }: Pick<ReplayPlan, 'backup' | 'segments'>,
  reached: Reached,
  timeline: Timeline,
  context: ReplayContext,
): Promise<boolean> {
  const { by, value } = target;
  if (by === 'position' && value === reached.index) return true;
  const { stored, replayable, verifiesAll } = context;
  const skipped = verifiesAll === true ? 0 : skippedCount(target, segments, timeline.dates);
  const before = segments[skipped - 1];
  if (before !== undefined) Object.assign(reached, { index: before.last.index, time: before.time });
  const advance = by === 'time' ? advanceToTime : advanceToIndex;
  const progress = progressLog(context);
  let count = 0;
  for await (const content of stored.read(
    backup.log?.chain ?? '',
    segments.slice(skipped),
    verifiesAll ? undefined : PLAN_READS_AT_ONCE,
  )) {
    const entries = content.entries.filter(({ index }) => index > reached.index);
    if (advance(reached, value, { ...content, entries }, replayable, timeline)) return true;
    progress(`verifying the stored log: ${++count} of at most ${segments.length} segments`);
  }
  return false;
}

function advanceToIndex(
  reached: Reached,
  index: LogIndex,
  { entries }: SegmentContent,
  replayable: Replayable,
): boolean {
  const wanted = entries.filter(entry => entry.index <= index);
  reached.index += wanted.length;
  reached.time = lastTimeIn(wanted, replayable) ?? reached.time;
  return reached.index === index;
}

/**
 * B2: stops before the first transaction with a later time, even if earlier times follow. An entry with a wrong date, or with
 * none, is included only if the date of its upload or of a later transaction shows that it precedes the target.
 */
function advanceToTime(
  reached: Reached,
  time: number,
  { entries, storedAt }: SegmentContent,
  replayable: Replayable,
  timeline: Timeline,
): boolean {
  const { dates } = timeline;
  for (const entry of entries) {
    const times = timesIn(entry, replayable);
    const trusted = times.filter(one => dates.add(one));
    if (trusted.some(one => one > time)) return true;
    const isEarlier = trusted.length > 0 || (storedAt <= time && dates.trusts(storedAt));
    if (isEarlier) reached.index = entry.index;
    reached.time = trusted.at(-1) ?? reached.time;
    timeline.hasLeftOut = !isEarlier && (timeline.hasLeftOut || times.length > 0);
  }
  return false;
}

function noBackupError(
  cluster: number,
  backups: readonly CatalogBackup[],
  isMisdated: boolean,
): KontikiError {
  if (isMisdated)
    return unreachable(
      'a clock was wrong, so no backup is known to precede the target. Choose an index with `kontiki backup log`.',
    );
  const oldest = backups.find(one => isNamedBy(cluster, one));
  return unreachable(
    oldest === undefined
      ? `the location has no backup of the cluster ${cluster}. \`kontiki backup log\` lists its clusters.`
      : `the target precedes the oldest backup. The first point that can be reached is ${describePoint(cluster === oldest.cluster ? sourceOf(oldest, backups) : cluster, oldest.position, oldest.time)}.`,
  );
}

function unreachable(text: string): KontikiError {
  return new KontikiError('INVALID_STATE', 'not-applied', text);
}
