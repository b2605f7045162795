// The one decision on whose state continues when instances differ (docs/adr/0039). Pure.

import { assert } from '../../../core/raft/assert.ts';
import type { NodeId } from '../../../core/raft/types.ts';
import type { Fingerprint } from './fingerprint.ts';
import { differenceOf } from './fingerprint.ts';

/** The most that a state has told callers since the last decision. */
export const Answered = { NOTHING: 0, REFUSAL: 1, RESULT: 2 } as const;

/** A member's part in a round. It is stored as JSON. */
export interface Report {
  readonly node: NodeId;
  readonly print: Fingerprint;
  readonly answered: number;
  /** Callers have read this state, or have sent commands through its instance. From cluster format 10 on. */
  readonly wasRead?: boolean;
  /** An earlier decision went against this state. */
  readonly isOutvoted: boolean;
  readonly isLeader: boolean;
  readonly isLeaving: boolean;
  /** When the instance started. */
  readonly since: number;
  /**
   * The `commandVersion`, the lowest version that reads its snapshots, and the checksum of its commands' source text.
   */
  readonly version: number;
  readonly readableFrom: number;
  readonly code: number;
}

export interface Decision {
  /** The members whose state continues. */
  readonly kept: readonly Report[];
  /** The member that answers commands for those whose program may differ; undefined if all are leaving. */
  readonly answerer: Report | undefined;
}

/**
 * @param keep The node that an operator has chosen, or NO_NODE.
 * @param previous The answerer so far. It stays one if it can, because commands are on their way to it.
 */
export function decide(reports: readonly Report[], keep: NodeId, previous?: NodeId): Decision {
  assert(reports.length > 0, 'a decision needs a report');
  const resultsAgree = reports.every(
    ({ print, wasRead }) => wasRead !== undefined && print.results === reports[0]!.print.results,
  );
  const byAge = reports.toSorted((a, b) => a.since - b.since || a.node - b.node);
  const staying = byAge.filter(({ isLeaving }) => !isLeaving);
  const ranked = sidesOf(byAge).map(side => ({
    side,
    rank: rankOf(side, staying, keep, resultsAgree),
  }));
  ranked.sort((a, b) => b.rank.map((value, i) => value - a.rank[i]!).find(lead => lead !== 0) ?? 0);
  const kept = ranked[0]!.side;
  const able = staying.filter(one => kept.includes(one));
  return { kept, answerer: able.find(({ node }) => node === previous) ?? able[0] ?? staying[0] };
}

export function wasSeen({ answered, wasRead }: Pick<Report, 'answered' | 'wasRead'>): boolean {
  return answered !== Answered.NOTHING || wasRead === true;
}

/**
 * The first number in which two sides differ decides. The oldest instance breaks a tie.
 * @param resultsAgree No side contradicts a result, so it does not matter which has given them.
 */
function rankOf(
  side: readonly Report[],
  staying: readonly Report[],
  keep: NodeId,
  resultsAgree: boolean,
): number[] {
  const answered = resultsAgree ? Answered.NOTHING : Math.max(...side.map(one => one.answered));
  const isReadable = ({ readableFrom }: Report) =>
    staying.every(({ version }) => version >= readableFrom);
  return [
    side.some(({ node }) => node === keep),
    side.some(isReadable),
    side.some(({ isOutvoted }) => !isOutvoted),
    side.some(wasSeen),
    answered,
    // A side that has refused more commands lacks some that the other may have acknowledged.
    -side[0]!.print.refusals,
    answered === Answered.NOTHING && side.some(one => staying.includes(one)),
    side.length,
    // In a rolling update, the newest instance is the one that will stay.
    resultsAgree && side.some(wasSeen) && side.some(one => one === staying.at(-1)),
    side.some(({ isLeader }) => isLeader),
  ].map(Number);
}

function sidesOf(reports: readonly Report[]): Report[][] {
  const sides: Report[][] = [];
  for (const report of reports) {
    const side = sides.find(others => differenceFrom(others, report.print) === null);
    if (side === undefined) sides.push([report]);
    else side.push(report);
  }
  return sides;
}

export function differenceFrom(side: readonly Report[], own: Fingerprint): string | null {
  return side.map(({ print }) => differenceOf(own, print)).find(what => what !== null) ?? null;
}
