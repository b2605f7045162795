// Nodes with slow requests and answers run jobs and hold locks, and stop at random moments in each possible way.

import { expect, test } from 'vitest';
import { type Clock, pause } from '../../../src/core/base/clock.ts';
import type { ScheduledRun } from '../../../src/shared/coordination/schedules/definition.ts';
import { Dice } from '../../support/dice.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { LogCluster } from './log-cluster.ts';

const TTL_MS = 3000;
const TIMEOUTS_MS: Readonly<Record<string, number>> = {
  ...Object.fromEntries(['claim', 'take', 'renewMany', 'release'].map(verb => [verb, TTL_MS / 3])),
  ...Object.fromEntries(
    ['begin', 'unbegun', 'untake', 'end', 'finish'].map(verb => [verb, TTL_MS]),
  ),
};
const OTHER_TIMEOUT_MS = 5000;

function withTimerCount(clock: Clock): Clock & { readonly timers: Set<object> } {
  const timers = new Set<object>();
  return {
    timers,
    now: () => clock.now(),
    endOfTurn: run => clock.endOfTurn(run),
    task: run => clock.task!(run),
    after(ms, fire) {
      const timer = clock.after(ms, () => timers.delete(timer) && fire());
      timers.add(timer);
      return { cancel: () => void timers.delete(timer) };
    },
  };
}

test.each(seedsIn(seedRange({ ci: '1-40', proof: '1-1000' })))(
  'a node that stops starts no run, loses none, and leaves no timer, seed %i',
  async seed => {
    const dice = new Dice(seed);
    const cluster = new LogCluster();
    const { clock } = cluster;
    cluster.isStepwise = dice.chance(0.4);
    const leader = cluster.add();
    const faults: string[] = [];
    const running = new Set<string>();
    const started: string[] = [];
    const options = { ttlMs: TTL_MS, drainMs: 2000, timeoutMs: 60_000 };
    const times = { everyMs: 1000, missed: 'run-all' } as const;
    const askedTtls = new Set<number>();

    const join = () => {
      const own = withTimerCount(clock);
      const node = cluster.add({
        clock: own,
        scheduledRunsMax: dice.pick([null, 1, 2]),
        delay: ttlMs => {
          askedTtls.add(ttlMs);
          return null;
        },
      });
      [node.requestMs, node.answerMs] = [dice.pick([0, 40, 100]), dice.pick([0, 40, 100])];
      let isStopping = false;
      const work = async ({ name, key, attempt, signal }: ScheduledRun) => {
        if (isStopping) faults.push(`${key} has started on a node that stops`);
        if (running.has(name)) faults.push(`${key} overlaps another run`);
        if (attempt !== 1) faults.push(`${key} counts an attempt that never started`);
        running.add(name);
        started.push(key);
        await pause(clock, dice.pick([0, 100, 1200]));
        running.delete(name);
        if (signal.aborted) faults.push(`${key} was aborted within drainMs`);
      };
      const handles = [
        node.schedules.add('job', { ...times, ...options }, work),
        node.control.handle('mail', options, work),
      ];
      const stop = async () => {
        isStopping = true;
        const way = dice.pick(['handles', 'drain', 'close']);
        if (way === 'handles') await Promise.all(handles.map(handle => handle.stop()));
        if (way === 'drain') await node.schedules.drain();
        await node.close();
        await pause(clock, 0);
        if (own.timers.size > 0) faults.push(`${way} has left ${own.timers.size} timers`);
      };
      return { node, stop };
    };

    const workers = [join(), join(), join()];
    await cluster.now(leader.control.upsert('stored', { handler: 'mail', ...times }));
    await clock.advance(1000);
    const stopped: Promise<void>[] = [];
    for (const { stop } of workers.splice(0)) {
      // Most stops fall into the time between a due time and the start of its run.
      await clock.advance(1000 - (clock.now() % 1000) + dice.between(0, 450));
      stopped.push(stop());
    }
    const last = join();
    await clock.advance(8000);
    stopped.push(last.stop());
    await clock.advance(5000);
    await Promise.all(stopped);

    expect([faults, cluster.lines, [...askedTtls]]).toEqual([[], [], [TTL_MS]]);
    for (const name of ['job', 'stored']) {
      const keys = started.filter(key => key.startsWith(name));
      expect(keys.length).toBeGreaterThan(2);
      expect(keys).toEqual(keys.map((_, i) => `${name}@${new Date(1000 * (i + 1)).toISOString()}`));
      expect(cluster.tables.schedules.get(name)!.runs.filter(run => run.attempt > 0)).toEqual([]);
    }
    expect(cluster.tables.locks.isEmpty).toBe(true);
    for (const { command } of cluster.entries)
      if ('ttlMs' in command.order) expect(command.order.ttlMs).toBe(TTL_MS);
    for (const line of cluster.nodes.flatMap(({ timeouts }) => [...timeouts])) {
      const verb = line.split(' ')[0]!;
      expect(line).toBe(`${verb} ${TIMEOUTS_MS[verb] ?? OTHER_TIMEOUT_MS}`);
    }
  },
);

test.each([0, 1500, 2500])(
  'a node that fails %i ms into runs that hang leaves no timer, also as a standby',
  async ms => {
    const cluster = new LogCluster();
    const nodes = [1, 2, 3].map(() => {
      const own = withTimerCount(cluster.clock);
      const node = cluster.add({ clock: own });
      const hang = () => new Promise(() => {});
      node.schedules.add('job', { everyMs: 5000, timeoutMs: 60_000 }, hang);
      node.schedules.add('short', { everyMs: 5000, timeoutMs: 1000 }, hang);
      node.control.handle('mail', { drainMs: 9000 }, hang);
      return { node, own };
    });
    await cluster.now(nodes[0]!.node.control.upsert('x', { handler: 'mail', at: 5000 }));
    await cluster.advanceTo(5000 + ms);
    for (const { node } of nodes) node.kill();
    await cluster.clock.advance(0);
    expect(nodes.map(({ own }) => own.timers.size)).toEqual([0, 0, 0]);
  },
);
