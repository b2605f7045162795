// The pure function that decides which state is kept when the states of instances differ (docs/adr/0039).

import { assert } from '../../../core/engine/raft/assert.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Fingerprint } from './fingerprint.ts';
import { differenceOf } from './fingerprint.ts';

/** The strongest kind of answer that callers have got from a state since the last decision. */
export const Answered = { NOTHING: 0, REFUSAL: 1, RESULT: 2 } as const;

/** What a member reports about its state in a round. It is stored as JSON. */
export interface Report {
  readonly node: NodeId;
  readonly print: Fingerprint;
  readonly answered: number;
  /**
   * Whether callers have read this state, or have sent commands through its instance. Absent before cluster format 10.
   */
  readonly wasRead?: boolean;
  /** Whether an earlier round has outvoted this state. */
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
  /** The members whose state is kept. */
  readonly kept: readonly Report[];
  /**
   * The member that answers commands on behalf of members whose program may differ. Undefined if all members are
   * leaving.
   */
  readonly answerer: Report | undefined;
}

/**
 * Decides from a round's reports which state is kept.
 * @param keep The node whose state an operator has chosen, or NO_NODE.
 * @param previous The current answerer. It keeps that role if it can, because commands are already being sent to it.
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
 * Ranks a side, which is a group of members with equal states. The first number in which two ranks differ decides, and
 * the side with the oldest instance wins a tie.
 * @param resultsAgree All sides have computed the same results, so it does not matter which side has answered callers.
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
    // Prefer fewer refusals, because a side that has refused a command lacks what the other may have acknowledged.
    -side[0]!.print.refusals,
    answered === Answered.NOTHING && side.some(one => staying.includes(one)),
    side.length,
    // Prefer the side of the newest instance, because that instance stays in a rolling update.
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
