// Finds the entry after which a node may continue a chain, and the points by which it would notice a fork.

import type { LogIndex } from '../../../../core/engine/raft/types.ts';
import { isFromElsewhere, type Lineage, lists } from '../../../../core/members/lineage.ts';
import { type LogPoint, pathFrom, type Segment } from './chain.ts';
import type { OwnHistory } from './own-history.ts';
import type { StoredLog } from './stored-log.ts';

export interface ChainEnd {
  readonly backup: LogPoint;
  /** The last stored entry. In an idle cluster it precedes the newest backup. */
  readonly last: LogPoint;
}

export interface Survey {
  /** The reason instead, if a restore of the history's newest backup would not reach the end of the chain. */
  readonly end: ChainEnd | string;
  /** The newest points that are stored under the history's id, in whichever chain. */
  readonly points: readonly LogPoint[];
  /** A backup of another history of this cluster was passed. */
  readonly hasOtherHistory?: boolean;
}

export interface SurveyRequest {
  /** Null if the cluster has none that it could continue. */
  readonly chain: string | null;
  readonly own: OwnHistory;
  readonly lineage: Lineage;
  /** Only the last segments up to about this index are listed, and all later ones. With 0, all since the newest backup. */
  readonly near: LogIndex;
}

/** The first listing begins this many entries before `near`. While it is empty, the distance grows by the factor. */
const LOOK_BACK = { entries: 256, factor: 16 };

export async function surveyChain(log: StoredLog, request: SurveyRequest): Promise<Survey> {
  const { chain, own, lineage, near } = request;
  const points: LogPoint[] = [];
  let end: ChainEnd | null = null;
  /** False once a backup has been passed that a restore would take, and that the chain does not continue. */
  let mayContinue = chain !== null;
  let hasOtherHistory = false;
  for await (const one of log.newestBackups()) {
    if (chain === null && lists(lineage, one.cluster)) break;
    hasOtherHistory ||= one.cluster === own.cluster && !own.hasMade(one);
    if (!own.hasMade(one)) continue;
    const isHere = !isFromElsewhere(one.lineage, lineage);
    if (isHere && one.log?.chain !== chain) mayContinue = false;
    const continues = isHere && mayContinue;
    if (points.length > 0 && !mayContinue) break;
    if (one.log === undefined || (points.length > 0 && !continues)) continue;
    const point = { index: one.position, mark: one.log.mark };
    const backup: LogPoint = end?.backup ?? point;
    const { segments, from } = await lastSegments(log, one.log.chain, one.position, near);
    if (one.lineage?.isRehearsal !== true) points.push(point);
    for (const { last } of segments) points.push(last);
    if (!continues) continue;
    const { problem } = pathFrom(
      from > backup.index ? firstPoint(segments, backup) : backup,
      segments,
    );
    if (problem !== null) return { end: problem, points };
    end = { backup, last: segments.at(-1)?.last ?? point };
    if (segments.length > 0) break;
  }
  const why =
    chain === null
      ? 'no stored log leads to the present state'
      : 'the newest backup does not belong to the stored log';
  return { end: end ?? why, points, hasOtherHistory };
}

async function lastSegments(
  log: StoredLog,
  chain: string,
  first: LogIndex,
  near: LogIndex,
): Promise<{ segments: Segment[]; from: LogIndex }> {
  for (let distance = LOOK_BACK.entries; ; distance *= LOOK_BACK.factor) {
    const from = Math.max(first, near - distance);
    const segments = await log.list(chain, from);
    if (segments.length > 0 || from === first) return { segments, from };
  }
}

/** The point that the listed segments continue, or the backup if they reach back to it. */
function firstPoint(segments: readonly Segment[], backup: LogPoint): LogPoint {
  const first = segments.map(({ after }) => after).reduce((a, b) => (b.index < a.index ? b : a));
  return first.index > backup.index ? first : backup;
}
