// Checks the members' health verdicts against what clients experience.

import { problemTitle } from '../../../shared/health/problems.ts';
import type { Problem, Verdict } from '../../../shared/health/report.ts';
import type { Judge } from './judge.ts';

/** Two periodic checks notice a stall, and two more rounds of statuses bring it to every member. */
const NOTICE_MS = 20_000;
/** Verdicts are only read once no write has been acknowledged for this long, which keeps the check cheap. */
const QUIET_MS = 2000;
const ATTEMPTS_MIN = 5;
/** The time within which a healed cluster has to drop its problems. */
export const CLEAR_MS = 60_000;

/** The verdicts of the members that are running and not paused, by node. */
export type Verdicts = ReadonlyMap<number, Pick<Verdict, 'health' | 'problems'>>;

export interface WriteCounts {
  readonly operations: number;
  readonly acknowledged: number;
}

export class VerdictOracle {
  readonly #judge: Judge;
  #progress = { acknowledged: 0, atMs: 0 };
  /** For each member that says "healthy" while no write succeeds: the first such observation. */
  #claims = new Map<number, { readonly atMs: number; readonly operations: number }>();

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  /** Called at least once a second. */
  observe(atMs: number, { operations, acknowledged }: WriteCounts, verdicts: () => Verdicts): void {
    const before = this.#claims;
    this.#claims = new Map();
    if (acknowledged !== this.#progress.acknowledged) this.#progress = { acknowledged, atMs };
    if (atMs - this.#progress.atMs < QUIET_MS) return;
    for (const [node, { health }] of verdicts()) {
      if (health !== 'healthy') continue;
      const first = before.get(node) ?? { atMs, operations };
      this.#claims.set(node, first);
      const isFalse =
        atMs - first.atMs > NOTICE_MS && operations - first.operations >= ATTEMPTS_MIN;
      this.#judge.check('verdict', node, !isFalse, () => {
        return `node ${node} has said "healthy" for ${NOTICE_MS} ms in which every write failed`;
      });
    }
  }

  checkHealed(verdicts: Verdicts): void {
    const kept = keptProblems(verdicts);
    this.#judge.check('verdict', 0, kept.length === 0, () => {
      return `the healed cluster keeps problems:\n${kept.join('\n')}`;
    });
  }
}

export function keptProblems(verdicts: ReadonlyMap<number, Pick<Verdict, 'problems'>>): string[] {
  return [...verdicts].flatMap(([node, { problems }]) =>
    problems.filter(isFault).map(one => `node ${node}: ${problemTitle(one)} ${one.detail}`),
  );
}

/** One of these warnings describes the last five minutes, and the other one the clients' data. */
function isFault({ name }: Problem): boolean {
  return name !== 'LEADER_FLAPPING' && name !== 'DATABASE_NEARLY_FULL';
}
