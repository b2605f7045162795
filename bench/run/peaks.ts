// Times the steps of a run with much data, and samples the launchers' memory and files meanwhile.

import { readFileSync, statSync } from 'node:fs';
import { type Launchers, type Member, until } from '../../test/library/run/launchers.ts';
import { request } from './requests.ts';

export const WAIT_MS = 3_600_000;

export const sizeOf = (path: string): number =>
  statSync(path, { throwIfNoEntry: false })?.size ?? 0;

/** The anonymous memory, without the files that the system caches. */
export function ownBytes({ process }: Member): number {
  try {
    const status = readFileSync(`/proc/${process.pid}/status`, 'utf8');
    return 1024 * Number(/RssAnon:\s+(\d+)/.exec(status)![1]);
  } catch {
    return 0;
  }
}

/** Each step prints a row with its time, and the most bytes that any member has had in each gauge. */
export function stepsOf(
  cluster: Launchers,
  label: string,
  gauges: readonly ((member: Member) => number)[],
) {
  const { members } = cluster;
  const step = async (title: string, work: () => Promise<unknown>): Promise<void> => {
    let peaks = gauges.map(() => 0);
    const sample = (): void => {
      peaks = gauges.map((gauge, i) => Math.max(peaks[i]!, ...members.map(gauge)));
    };
    using _sampler = setInterval(sample, 50);
    const from = performance.now();
    await work();
    const seconds = ((performance.now() - from) / 1000).toFixed(2);
    sample();
    const cells = peaks.map(bytes => `${Math.round(bytes / 1e6)} MB`);
    console.log(`| ${label}: ${title} | ${seconds} s | ${cells.join(' | ')} |`);
  };
  const active = () => cluster.active(members, WAIT_MS);
  /** Resolves to the member that it has stopped and started again. */
  const succession = async (signal: NodeJS.Signals): Promise<Member> => {
    const first = await active();
    await step(`from ${signal} to the next answer`, async () => {
      await Promise.race([first.stop(signal), cluster.active(cluster.others(first), WAIT_MS)]);
      const answers = () =>
        request(cluster.others(first)[0].port, '/page').then(
          () => true,
          () => false,
        );
      await until(answers, () => cluster.logs, WAIT_MS);
    });
    await first.exited;
    return first.start().ready();
  };
  return { step, active, succession };
}
