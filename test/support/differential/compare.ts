// Two servers are asked the same, one call after another, and have to answer the same.

import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { until, WaitError } from '../process-wait.ts';
import { randomStep } from './random-steps.ts';
import { isOver, type Server } from './server.ts';
import { type Step, showStep, type World } from './steps.ts';

/** What watches are told is compared after so many steps, and before a compaction or an end. */
const WATCH_STEPS = 25;
const STEPS_SHOWN = 12;
const EVENT_MS_MAX = 5000;
const EXPIRED = 'mutex: session is expired';

export interface Comparison {
  readonly seed: number;
  readonly steps: number;
  readonly ours: Server;
  readonly theirs: Server;
  readonly release: Release;
}

/** What an older release of etcd does otherwise than the newest, which is the measure. */
export interface Release {
  /** The two are not asked. */
  isLeftOut(step: Step): boolean;
  /** Both answers are right. */
  areAlike(step: Step, ours: string, theirs: string): boolean;
}

/** Rejects with an account of the first difference. */
export async function compareServers(comparison: Comparison): Promise<void> {
  const { seed, steps, ours, theirs, release } = comparison;
  const prng = new Prng(seed);
  const done: string[] = [];
  let world: World = { revision: 1, compacted: 0, waiting: [], watches: [] };
  try {
    for (let i = 0; i < steps; i++) {
      const step = randomStep(prng, world);
      if (release.isLeftOut(step)) continue;
      if (i % WATCH_STEPS === 0 || isSevere(step)) await compareWatches(ours, theirs);
      done.push(showStep(step));
      world = await compareStep(step, world, comparison);
    }
    done.push('(the end)');
    await compareWatches(ours, theirs);
  } catch (error) {
    const last = done.slice(-STEPS_SHOWN).join('\n  ');
    throw new Error(`seed ${seed}, step ${done.length}:\n  ${last}\n${String(error)}`);
  }
}

/** What a watch lacks when its history goes, or when it ends, is a matter of speed. */
function isSevere(step: Step): boolean {
  return step.kind === 'unwatch' || (step.kind === 'call' && step.call.name === 'Compact');
}

async function compareStep(
  step: Step,
  { compacted }: World,
  { ours, theirs, release }: Comparison,
): Promise<World> {
  const [answer, wanted] = await Promise.all([ours.perform(step), theirs.perform(step)]);
  if (!release.areAlike(step, answer, wanted)) expectSame('answers', answer, wanted);
  const [line, wantedLine] = await Promise.all([ours.settle(), theirs.settle()]);
  expectSame('answers to those who wait', line, withoutFalseWinners(line, wantedLine));
  for (const server of [ours, theirs]) server.forgetAnswered();
  const [revision, wantedRevision] = await Promise.all([ours.revision(), theirs.revision()]);
  expectSame('revision', String(revision), String(wantedRevision));
  return {
    revision,
    compacted: compactedBy(step, answer) ?? compacted,
    waiting: [...ours.waiting.keys()],
    watches: [...ours.told].filter(([id, lines]) => id >= 0 && !isOver(lines)).map(([id]) => id),
  };
}

/**
 * etcd tells a candidate whose key went away while it waited that it leads, and older releases tell the
 * same to those who wait for a lock; Kontiki says what happened.
 */
function withoutFalseWinners(ours: string, theirs: string): string {
  const answers: [string, string | null][] = JSON.parse(ours);
  const wanted: [string, string | null][] = JSON.parse(theirs);
  const isFalse = (i: number) => answers[i]?.[1] === EXPIRED && wanted[i]![1]?.startsWith('{');
  return JSON.stringify(wanted.map(([key, answer], i) => [key, isFalse(i) ? EXPIRED : answer]));
}

function compactedBy(step: Step, answer: string): number | null {
  if (step.kind !== 'call' || step.call.name !== 'Compact' || !answer.startsWith('{')) return null;
  return (step.call.request as { readonly revision: number }).revision;
}

async function compareWatches(ours: Server, theirs: Server): Promise<void> {
  await Promise.all([ours.caughtUp(), theirs.caughtUp()]);
  const told = (server: Server) => JSON.stringify([...server.told].sort(([a], [b]) => a - b));
  const isSame = () => {
    for (const server of [ours, theirs]) server.cancelCompacted();
    return told(ours) === told(theirs);
  };
  await until('watches are told the same', isSame, EVENT_MS_MAX).catch(error => {
    if (!(error instanceof WaitError)) throw error;
    for (const [id, lines] of theirs.told) {
      const own = ours.told.get(id) ?? [];
      const at = lines.findIndex((line, i) => line !== own[i]);
      const first = at < 0 ? lines.length : at;
      expectSame(
        `line ${first} of watch ${id}`,
        own[first] ?? 'nothing',
        lines[first] ?? 'nothing',
      );
    }
    throw error;
  });
}

function expectSame(what: string, ours: string, theirs: string): void {
  if (ours !== theirs) throw new Error(`${what} differ\n  Kontiki: ${ours}\n  etcd:    ${theirs}`);
}
