// Turns a target into a backup, verified segments and an index. A time becomes an index only here.

import { type Clock, wallOf } from '../../../../core/base/clock.ts';
import { KontikiError } from '../../../../core/base/errors.ts';
import type { LogIndex } from '../../../../core/raft/types.ts';
import type { CatalogBackup } from '../catalog.ts';
import type { Segment } from './chain.ts';
import { lastTimeIn, type Replayable, timesIn } from './replayable.ts';
import type { SegmentContent } from './segment-format.ts';
import type { StoredLog } from './stored-log.ts';
import { describePoint, type Target } from './target.ts';

export interface ReplayContext {
  readonly stored: StoredLog;
  readonly replayable: Replayable;
  readonly clock: Clock;
  log(level: 'info' | 'warn', text: string): void;
}

interface Reached {
  index: LogIndex;
  /** The time of the last transaction up to `index`, or of the backup. */
  time: number;
}

export interface ReplayPlan extends Readonly<Reached> {
  readonly backup: CatalogBackup;
  readonly segments: readonly Segment[];
  /** The number of transactions to apply of the entry at `index`; 0 for all. */
  readonly partOfLast: number;
}

const PROGRESS_MS = 5000;

/** Returns a function that logs its text at most every few seconds. */
export function progressLog({ clock, log }: ReplayContext): (text: string) => void {
  let loggedAt = clock.now();
  return text => {
    if (clock.now() - loggedAt < PROGRESS_MS) return;
    loggedAt = clock.now();
    log('info', text);
  };
}

/** The newest backup from before the target. */
export function backupFor(
  { cluster, by, value }: Target,
  backups: readonly CatalogBackup[],
): CatalogBackup | undefined {
  return backups.findLast(one => one.cluster === cluster && one[by] <= value);
}

/** Throws INVALID_STATE, with the point that can be reached, if the location lacks a part of the way. */
export async function planReplay(target: Target, context: ReplayContext): Promise<ReplayPlan> {
  const { cluster, by, value, extra } = target;
  if (by === 'time' && value > wallOf(context.clock))
    throw unreachable(`${new Date(value).toISOString()} is in the future. Check its time zone.`);
  const backups = (await context.stored.backups()).filter(one => one.cluster === cluster);
  const backup = backupFor(target, backups);
  if (backup === undefined) throw noBackupError(cluster, backups[0]);
  const next = backups[backups.indexOf(backup) + 1];
  const path = await context.stored.pathAfter(backup);
  const reached = { index: backup.position, time: backup.time };
  const stop = (why: string) => {
    const later = next ? ` The next backup is ${next.id}.` : '';
    return unreachable(
      `${why.replace(/\.$/, '')}. The last point that can be reached is ${describePoint(cluster, reached.index, reached.time)}: choose it as the target to accept the loss of later writes.${later}`,
    );
  };
  const last = extra > 0 ? { ...target, value: value + 1 } : target;
  const isFound = await follow(last, { backup, ...path }, reached, context).catch(error => {
    const isDamage = error instanceof KontikiError && error.code === 'STORAGE_CORRUPT';
    throw isDamage ? stop(error.text) : error;
  });
  if (!isFound) {
    if (path.problem !== null) throw stop(`in ${backup.log!.chain}, ${path.problem}`);
    // The log of an idle database ends early too. Only the next backup can show that transactions are missing.
    const hasGap = next !== undefined && (next.log?.changed ?? next.position) > path.end.index;
    if (by === 'position' || hasGap || backup.log === undefined)
      throw stop('the stored log ends before the target');
  }
  const isNeeded = ({ after }: Segment) => Math.max(after.index, backup.position) < reached.index;
  return { ...reached, backup, segments: path.segments.filter(isNeeded), partOfLast: extra };
}

/** Moves `reached` towards the target. Resolves to false if the segments end first. */
async function follow(
  { by, value }: Target,
  { backup, segments }: Pick<ReplayPlan, 'backup' | 'segments'>,
  reached: Reached,
  context: ReplayContext,
): Promise<boolean> {
  if (by === 'position' && value === reached.index) return true;
  const { stored, replayable } = context;
  const advance = by === 'time' ? advanceToTime : advanceToIndex;
  const progress = progressLog(context);
  let count = 0;
  for await (const content of stored.read(backup.log?.chain ?? '', segments)) {
    const entries = content.entries.filter(({ index }) => index > reached.index);
    if (advance(reached, value, { ...content, entries }, replayable)) return true;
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

/** Stops before the first transaction with a later time, even if earlier times follow. Other entries have no time. */
function advanceToTime(
  reached: Reached,
  time: number,
  { entries, storedAt }: SegmentContent,
  replayable: Replayable,
): boolean {
  for (const entry of entries) {
    const times = timesIn(entry, replayable);
    if (times.some(one => one > time)) return true;
    if (times.length > 0 || storedAt <= time) reached.index = entry.index;
    reached.time = times.at(-1) ?? reached.time;
  }
  return false;
}

function noBackupError(cluster: number, oldest: CatalogBackup | undefined): KontikiError {
  return unreachable(
    oldest === undefined
      ? `the location has no backup of the cluster ${cluster}. \`kontiki backup log\` lists its clusters.`
      : `the target precedes the oldest backup. The first point that can be reached is ${describePoint(cluster, oldest.position, oldest.time)}.`,
  );
}

function unreachable(text: string): KontikiError {
  return new KontikiError('INVALID_STATE', 'not-applied', text);
}
