// The measurements of the job benchmark. Each gets a service that has just started.

import { setTimeout as pause } from 'node:timers/promises';
import { type Figure, type Figures, median } from '../../versus/table.ts';
import type { Testbed } from '../testbed.ts';
import type { Worker } from '../worker.ts';

export interface Trial {
  readonly testbed: Testbed;
  readonly workers: readonly Worker[];
  /** Between 0 and 1, spread evenly over the rounds. It places an event within a peer's polling interval. */
  readonly phase: number;
}

const JOBS = 1000;
const POLL_MS = 100;
const LATE_MS_MAX = 5000;
const ADDING_MS_MAX = 2000;
/** The intervals of pg-boss's polling and of BullMQ's check for stalled jobs. */
const FETCH_INTERVAL_MS = 2000;
const STALLED_INTERVAL_MS = 30_000;
const DAY_MS = 86_400_000;

export async function lateness(
  { testbed, workers, phase }: Trial,
  warmUps: number,
): Promise<Figures> {
  // Workers that start at different times also poll at different times.
  for (const worker of workers) {
    await worker.call('startWork');
    await pause(FETCH_INTERVAL_MS / workers.length);
  }
  const first = await burst(testbed, workers, phase / workers.length);
  let warm = first;
  // A system that has not finished the first burst is limited by its settings, and would only build a backlog.
  if (!first.last.isLowerBound) {
    await workers[0]!.call('add', jobsAt(Date.now(), warmUps));
    if ((await startsOf(workers, warmUps, Date.now() + 120_000)).length < warmUps)
      throw new Error('the jobs of the warm-up have not run within two minutes');
    // Workers that finish a backlog together then poll together, so the phase covers a whole interval.
    warm = await burst(testbed, workers, phase);
  }
  return {
    '1,000 due together, first time: median lateness, ms': first.middle,
    '1,000 due together, first time: the last job, ms': first.last,
    '1,000 due together, warm: median lateness, ms': warm.middle,
    '1,000 due together, warm: the last job, ms': warm.last,
  };
}

export async function crash({ workers, phase }: Trial, secondsMax: number): Promise<Figures> {
  const [victim, ...others] = workers as [Worker, ...Worker[]];
  await victim.call('startWork');
  await victim.call('add', [{ id: 'hanging', due: Date.now(), hangs: true }]);
  if ((await startsOf([victim], 1, Date.now() + 30_000)).length === 0)
    throw new Error('the job has not started within 30 s');
  await Promise.all(others.map(worker => worker.call('startWork')));
  await pause(phase * STALLED_INTERVAL_MS);
  const killedAt = Date.now();
  await victim.stop('SIGKILL');
  const [at = Infinity] = await startsOf(others, 1, killedAt + 1000 * secondsMax);
  if (at < killedAt) throw new Error('the job was repeated before the crash');
  return { 'SIGKILL during a job to its repeat, s': bounded((at - killedAt) / 1000, secondsMax) };
}

/** Waits for as long as it then measures, so that V8 has finished compiling and has shrunk its heap. */
export async function rest({ testbed, workers }: Trial, seconds: number): Promise<Figures> {
  await Promise.all(workers.map(worker => worker.call('startWork')));
  await workers[0]!.call('add', jobsAt(Date.now() + DAY_MS, JOBS));
  await pause(1000 * seconds);
  const before = testbed.cpuSeconds();
  await pause(1000 * seconds);
  const percent = (100 * (testbed.cpuSeconds() - before)) / seconds;
  return {
    'at rest, all processes: % of a core': { value: percent, isLessBetter: true },
    'at rest, all processes: memory, MB': { value: testbed.megabytes(), isLessBetter: true },
  };
}

async function burst(
  testbed: Testbed,
  workers: readonly Worker[],
  phase: number,
): Promise<Record<'middle' | 'last', Figure>> {
  const due = Date.now() + ADDING_MS_MAX + Math.round(phase * FETCH_INTERVAL_MS);
  await workers[0]!.call('add', jobsAt(due, JOBS));
  const before = testbed.cpuSeconds();
  if (Date.now() > due)
    throw new Error('the jobs were due before all were added; measure on a quieter machine');
  await pause(due - Date.now());
  const starts = await startsOf(workers, JOBS, due + LATE_MS_MAX);
  const cpu = starts.length === JOBS && { cpuUs: (1e6 * (testbed.cpuSeconds() - before)) / JOBS };
  const delays = Array.from({ length: JOBS }, (_, i) => (starts[i] ?? Infinity) - due);
  if (Math.min(...delays) < 0) throw new Error('a job has started before its time');
  return {
    middle: bounded(median(delays), LATE_MS_MAX),
    last: { ...bounded(Math.max(...delays), LATE_MS_MAX), ...cpu },
  };
}

function jobsAt(due: number, count: number): object[] {
  return Array.from({ length: count }, (_, i) => ({ id: `${due}-${i}`, due }));
}

/** The start times of the next `count` jobs, or of fewer at the deadline. */
async function startsOf(
  workers: readonly Worker[],
  count: number,
  deadline: number,
): Promise<number[]> {
  const starts = new Map<string, number>();
  while (starts.size < count && Date.now() < deadline) {
    await pause(POLL_MS);
    for (const worker of workers) {
      for (const { id, at } of await worker.call<{ id: string; at: number }[]>('takeStarts')) {
        if (starts.has(id)) throw new Error(`the job ${id} has run twice`);
        starts.set(id, at);
      }
    }
  }
  return [...starts.values()];
}

function bounded(value: number, max: number): Figure {
  return { value: Math.min(value, max), isLowerBound: value > max, isLessBetter: true };
}
