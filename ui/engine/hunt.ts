// Looks for the run that shows best what harm a core with a rule taken out does: seed after seed with a
// few things going wrong, and then as little of them as still does it. What the production core does as well
// under the same trouble is not the rule's doing.

import { Raft } from '../../src/core/engine/raft/raft.ts';
import { Chaos, type Wanted } from './chaos.ts';
import { Cluster } from './cluster.ts';
import type { Property, Step } from './frame.ts';
import type { Run, TimedAct } from './run.ts';
import type { CoreClass } from './server.ts';

/** Where to look. */
export interface Hint extends Wanted {
  /** The seed to begin with: one that does harm. */
  readonly first?: number;
  /** The lesson whose run does harm. */
  readonly lesson?: string;
  /** A run that does harm, where chance would need long to come upon one. */
  readonly known?: Run;
}

interface Harm {
  /** The step at which it is done. */
  readonly step: number;
  /** The lowest says most: see RANKS. */
  readonly rank: number;
}

export interface Catch extends Harm {
  readonly run: Run;
  /** So many were looked at. */
  readonly runs: number;
}

/**
 * A broken property of Figure 3 or a stale read has rank 0. That says more than a false acknowledgement, a cluster
 * that makes no progress, or a failed assertion.
 */
const RANKS: Partial<Record<Property, number>> = { 'True Acknowledgements': 1, Progress: 2 };
const FAILURE_RANK = 3;

const STEPS_MAX = 400;
const ACTS_MAX = 9;

/** Null when `isOver` says so before anything was found; it is told whether something was. */
export function hunt(
  broken: string,
  core: CoreClass,
  isOver: (hasFound: boolean) => boolean,
  { first = 1, known, lesson: _, ...wanted }: Hint = {},
): Catch | null {
  const harm = known === undefined ? null : firstHarm(known, core);
  let best: Catch | null = harm === null ? null : shrink({ run: known!, ...harm, runs: 1 }, core);
  let runs = known === undefined ? 0 : 1;
  for (let seed = first; !isOver(best !== null); seed++) {
    const chaos = new Chaos(broken, seed, wanted);
    runs += 1;
    const found = play(chaos, core, best?.rank === 0 ? best.step : STEPS_MAX);
    if (found !== null && isBetter(found, best) && isSound(found.run)) {
      best = shrink({ ...found, runs }, core);
    }
  }
  return best === null ? null : { ...best, runs };
}

function isBetter(found: Harm, best: Harm | null): boolean {
  if (best === null || found.rank !== best.rank) return best === null || found.rank < best.rank;
  return found.step < best.step;
}

/** Goes on until harm is done, or to `end`. */
function play(chaos: Chaos, core: CoreClass, end: number): Omit<Catch, 'runs'> | null {
  const acts: TimedAct[] = [];
  const run = { settings: chaos.settings, acts };
  const cluster = new Cluster(run, core);
  while (cluster.n < end - 1) {
    const isCalm = acts.length >= ACTS_MAX || cluster.n < (acts.at(-1)?.after ?? -1);
    const fresh = isCalm ? [] : chaos.after(cluster.n, cluster.leaders);
    for (const act of fresh) acts.push({ after: cluster.n, act });
    const step = cluster.next();
    if (step === null) return null;
    const harm = harmOf(step);
    if (harm !== null) return { run, ...harm };
  }
  return null;
}

function harmOf({ n, broken, failure }: Step): Harm | null {
  if (broken.length === 0) return failure === null ? null : { step: n, rank: FAILURE_RANK };
  return { step: n, rank: Math.min(...broken.map(({ property }) => RANKS[property] ?? 0)) };
}

/** The production core does no harm in it. */
function isSound(run: Run): boolean {
  return firstHarm(run, Raft) === null;
}

function firstHarm(run: Run, core: CoreClass, end = STEPS_MAX): Harm | null {
  const cluster = new Cluster(run, core);
  while (cluster.n < end - 1) {
    const step = cluster.next();
    const harm = step === null ? null : harmOf(step);
    if (step === null || harm !== null) return harm;
  }
  return null;
}

/** Leaves out whatever is not needed. */
function shrink(found: Catch, core: CoreClass): Catch {
  let best = found;
  for (let i = best.run.acts.length - 1; i >= 0; i--) {
    for (const acts of [without(best.run.acts, i, 1), without(best.run.acts, i, 0)]) {
      const run = { ...best.run, acts };
      const harm = firstHarm(run, core, best.step + 1);
      if (harm === null || harm.rank > best.rank || !isSound(run)) continue;
      best = { ...best, run, ...harm };
      break;
    }
  }
  const acts = best.run.acts.filter(({ after }) => after < best.step);
  return { ...best, run: { ...best.run, acts } };
}

/** What is done is a step as well: whatever comes `steps` earlier then meets the cluster as it was. */
function without(acts: readonly TimedAct[], i: number, steps: number): readonly TimedAct[] {
  const later = acts.slice(i + 1).map(({ after, act }) => ({ after: after - steps, act }));
  return [...acts.slice(0, i), ...later];
}
