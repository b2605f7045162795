// The end of an episode: the cluster has to become healthy, and every pod to serve all acknowledged writes.

import { sleep } from './context.ts';
import type { Episode, FaultTarget } from './faults/fault.ts';
import { healthProblem } from './oracles/health.ts';

const STEP_MS = 1000;
const SETTLE_MS = 120_000;

export async function settle(target: FaultTarget, episode: Episode): Promise<void> {
  const { context } = target.platform;
  const { world, judge } = context;
  const endMs = world.nowMs + SETTLE_MS;
  let problem = await problemOf(target, episode);
  while (problem !== null && world.nowMs < endMs) {
    await sleep(context, STEP_MS);
    problem = await problemOf(target, episode);
  }
  judge.check('heals', 0, problem === null, () => `the cluster stays unhealthy:\n${problem}`);
  if (problem === null) for (const check of episode.checks) check();
}

async function problemOf(
  { platform: { main }, ledger }: FaultTarget,
  { pending }: Episode,
): Promise<string | null> {
  const problem = healthProblem(main) ?? (pending.size > 0 ? `${[...pending]} does not end` : null);
  if (problem !== null) return problem;
  for (const pod of main.pods)
    if (!(await ledger.write(pod)) || !(await ledger.read(pod))) return `${pod.name} fails a call`;
  return healthProblem(main);
}
