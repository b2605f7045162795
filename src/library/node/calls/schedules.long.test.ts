// Schedules over whole clusters in virtual time, which begins in 1970.

import { expect, test, vi } from 'vitest';
import { type Counter, NodeCluster } from '../../../../test/support/node-cluster.ts';
import type { Clock } from '../../../core/base/clock.ts';
import type {
  ScheduledRun,
  ScheduleOptions,
} from '../../../shared/coordination/schedules/definition.ts';
import type { OpenOptions, Surroundings } from '../open/open-node.ts';

const TTL_MS = 1000;
const EVERY_SECOND = { cron: '* * * * * *', ttlMs: TTL_MS } as const;

async function threeNodes(): Promise<NodeCluster> {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  return cluster;
}

/** On all nodes that run. */
function scheduleAll(
  cluster: NodeCluster,
  options: ScheduleOptions,
  work: (run: ScheduledRun, node: number) => unknown,
): void {
  for (const [id, node] of cluster.nodes) {
    node.schedule('job', options, run => work(run, id));
  }
}

function secondsOf(runs: readonly { readonly due: Date }[]): number[] {
  return runs.map(({ due }) => due.getTime() / 1000);
}

function undefinedLogger(): void {
  throw new TypeError('logger.eror is not a function');
}

function countsUp(numbers: readonly number[]): boolean {
  return numbers.every((number, i) => i === 0 || number === numbers[i - 1]! + 1);
}

test('each due time is run once, on one of the nodes, with a key and a growing token', async () => {
  const cluster = await threeNodes();
  const runs: ScheduledRun[] = [];
  scheduleAll(cluster, EVERY_SECOND, run => void runs.push(run));
  await cluster.clock.until(() => runs.length === 5, 10_000);
  expect(countsUp(secondsOf(runs))).toBe(true);
  expect(runs[0]!.key).toBe(`job@${runs[0]!.due.toISOString()}`);
  const tokens = runs.map(({ token }) => token);
  expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
  expect(runs.map(({ attempt }) => attempt)).toEqual([1, 1, 1, 1, 1]);
  await cluster.close();
});

test.each(['run-again', 'skip'] as const)(
  'a run whose node dies is treated as `crashed` says: %s',
  async crashed => {
    const cluster = await threeNodes();
    const runs: (ScheduledRun & { node: number })[] = [];
    // The first run never ends.
    const work = (run: ScheduledRun, node: number) => {
      runs.push({ ...run, node });
      return runs.length === 1 ? new Promise<void>(() => {}) : undefined;
    };
    scheduleAll(cluster, { ...EVERY_SECOND, missed: 'run-all', crashed }, work);
    await cluster.clock.until(() => runs.length === 1, 10_000);
    const { node, key, token } = runs[0]!;
    const dead = cluster.node(node);
    cluster.nodes.delete(node);
    await cluster.run(dead.kill());
    await cluster.clock.until(() => runs.length === 8, 20_000);
    const repeated = crashed === 'run-again' ? [key] : [];
    expect(
      runs
        .slice(1)
        .filter(run => run.key === key)
        .map(run => run.key),
    ).toEqual(repeated);
    if (crashed === 'run-again') expect(runs[1]).toMatchObject({ key, attempt: 2 });
    expect(runs[1]!.token).toBeGreaterThan(token);
    const isLostTold = cluster.log.some(line => line.includes(`${key} was lost with node ${node}`));
    expect(isLostTold).toBe(crashed === 'skip');
    expect(countsUp([...new Set(secondsOf(runs))])).toBe(true);
    await cluster.close();
  },
);

test('a node that is cut off is told before another one runs the same again', async () => {
  const cluster = await threeNodes();
  const book: string[] = [];
  const work = (run: ScheduledRun, node: number) =>
    new Promise<void>((resolve, reject) => {
      book.push(`${node} begins`);
      if (run.attempt > 1) return resolve();
      run.signal.addEventListener('abort', () => {
        book.push(`${node} is told: ${(run.signal.reason as { code: string }).code}`);
        expect(() => run.check()).toThrow('LOCK_LOST');
        reject(run.signal.reason);
      });
    });
  scheduleAll(cluster, { ...EVERY_SECOND, cron: '*/30 * * * * *' }, work);
  await cluster.clock.until(() => book.length === 1, 40_000);
  const first = Number(book[0]![0]);
  cluster.network.isolate(first);
  await cluster.clock.until(() => book.length === 3, 20_000);
  expect(book.slice(0, 2)).toEqual([`${first} begins`, `${first} is told: LOCK_LOST`]);
  expect(book[2]).not.toContain(`${first}`);
  cluster.network.healAll();
  const [info] = await cluster.run(cluster.node(first).schedules.list());
  expect(info!.last).toMatchObject({ end: 'done', node: Number(book[2]![0]) });
  await cluster.close();
});

const MISSED = [
  ['run-once', [40]],
  ['run-all', [15, 20, 25, 30, 35, 40]],
] as const;

test.each(MISSED)(
  'times that pass while all nodes are down are missed: %s',
  async (missed, expected) => {
    const cluster = await threeNodes();
    const runs: ScheduledRun[] = [];
    const options = { cron: '*/5 * * * * *', missed, ttlMs: TTL_MS };
    const schedule = () => scheduleAll(cluster, options, run => void runs.push(run));
    schedule();
    await cluster.clock.until(() => runs.length === 2, 30_000);
    expect(secondsOf(runs)).toEqual([5, 10]);
    await cluster.stop(1, 2, 3);
    cluster.clock.skip(42_000 - cluster.clock.now());
    for (const id of [1, 2, 3]) await cluster.start(id);
    schedule();
    await cluster.clock.until(() => runs.length === 2 + expected.length, 2000);
    expect(secondsOf(runs).slice(2)).toEqual(expected);
    await cluster.close();
  },
);

test('missed: skip leaves out a time that is more than a minute ago, and no other', async () => {
  const cluster = await threeNodes();
  const runs: ScheduledRun[] = [];
  const options = { cron: '*/5 * * * *', missed: 'skip', ttlMs: TTL_MS } as const;
  const schedule = () => scheduleAll(cluster, options, run => void runs.push(run));
  schedule();
  await cluster.clock.advance(500);
  for (const startAt of [350_000, 670_000]) {
    await cluster.stop(1, 2, 3);
    cluster.clock.skip(startAt - cluster.clock.now());
    for (const id of [1, 2, 3]) await cluster.start(id);
    schedule();
    await cluster.clock.advance(2000);
    expect(secondsOf(runs)).toEqual([300]);
  }
  const [info] = await cluster.run(cluster.node(1).schedules.list());
  expect(info).toMatchObject({ waiting: 0, running: null });
  await cluster.close();
});

test.each([
  ['throws', () => Object.assign(new Error(), { message: {} }), () => undefinedLogger()],
  ['rejects', () => Object.create(null), () => Promise.reject(new Error('no logger'))],
  ['hears of megabytes', () => new Error('x'.repeat(3_000_000)), () => {}],
])(
  'a run that fails comes once, and the next one after it, when onError %s',
  async (_, make, onError) => {
    const cluster = await threeNodes();
    const runs: ScheduledRun[] = [];
    scheduleAll(cluster, { ...EVERY_SECOND, missed: 'run-all', onError }, run => {
      runs.push(run);
      throw make();
    });
    await cluster.clock.until(() => runs.length === 4, 10_000);
    expect(countsUp(secondsOf(runs))).toBe(true);
    const [job] = await cluster.run(cluster.node(1).schedules.list());
    expect(job!.last!.end).toBe('failed');
    expect(job!.last!.error!.length).toBeLessThanOrEqual(1000);
    await cluster.close();
  },
);

test('a closed node interrupts its run, and another one goes on with it', async () => {
  const cluster = await threeNodes();
  const book: [node: number, attempt: number][] = [];
  const work = ({ signal, attempt }: ScheduledRun, node: number) => {
    book.push([node, attempt]);
    if (attempt > 1) return;
    return new Promise((_, reject) =>
      signal.addEventListener('abort', () => reject(signal.reason)),
    );
  };
  scheduleAll(cluster, { ...EVERY_SECOND, ttlMs: 30_000 }, work);
  await cluster.clock.until(() => book.length === 1, 10_000);
  const closedAt = cluster.clock.now();
  await cluster.stop(book[0]![0]);
  await cluster.clock.until(() => book.length >= 2, 10_000);
  expect(cluster.clock.now() - closedAt).toBeLessThan(2000);
  expect(book[1]![0]).not.toBe(book[0]![0]);
  expect(book[1]![1]).toBe(2);
  await cluster.close();
});

test('schedules are listed, paused, resumed and removed through any node', async () => {
  const cluster = await threeNodes();
  let runs = 0;
  scheduleAll(cluster, EVERY_SECOND, () => {
    runs += 1;
    if (runs === 1) throw new Error('no mail server');
  });
  const { schedules } = cluster.node(2);
  await cluster.clock.until(() => runs === 1, 5000);
  await cluster.clock.advance(200);
  const [info] = await cluster.run(schedules.list());
  expect(info).toMatchObject({ name: 'job', timeZone: 'UTC', missed: 'run-once', isPaused: false });
  expect(info!.last).toMatchObject({ end: 'failed', error: 'no mail server' });
  expect(info!.next!.getTime()).toBeGreaterThan(cluster.clock.now());
  expect(cluster.log.some(line => /error the run job@.* failed: no mail server/.test(line))).toBe(
    true,
  );
  await cluster.run(schedules.pause('job'));
  const paused = runs;
  await cluster.clock.advance(5000);
  expect(runs).toBe(paused);
  await cluster.run(schedules.resume('job'));
  await cluster.clock.until(() => runs === paused + 1, 2000);
  await cluster.run(schedules.remove('job'));
  expect(await cluster.run(schedules.list())).toEqual([]);
  await expect(cluster.run(schedules.pause('job'))).rejects.toMatchObject({
    code: 'INVALID_OPTION',
  });
  await cluster.close();
});

test('a function that is taken back ends its run, and the others go on', async () => {
  const cluster = await threeNodes();
  const nodes: number[] = [];
  const handles = [1, 2].map(id =>
    cluster.node(id).schedule('job', EVERY_SECOND, () => void nodes.push(id)),
  );
  await cluster.clock.until(() => nodes.length === 2, 5000);
  await cluster.run(handles[0]!.stop());
  const before = nodes.length;
  await cluster.clock.until(() => nodes.length === before + 3, 5000);
  expect(nodes.slice(before)).toEqual([2, 2, 2]);
  await cluster.run(handles[1]!.stop());
  await cluster.close();
});

test('options that make no schedule are refused at once, in words', async () => {
  const cluster = await threeNodes();
  const add =
    (options: object, name = 'job', work: unknown = () => {}) =>
    () =>
      cluster.node(1).schedule(name, options as ScheduleOptions, work as () => void);
  expect(add({})).toThrow('a schedule needs a cron expression or an interval');
  expect(add({ cron: '0 25 * * *' })).toThrow('"0 25 * * *" in UTC is not a valid schedule:');
  expect(add({ cron: '0 3 * * *', timeZone: 'Mars/North' })).toThrow('Mars/North');
  expect(add({ cron: '0 0 31 2 *' })).toThrow('is never due');
  expect(add({ cron: '0 3 * * *', timezone: 'UTC' })).toThrow('Did you mean timeZone?');
  expect(add({ cron: '0 3 * * *', retry: 3 })).toThrow('Did you mean retries?');
  expect(add({ cron: '0 3 * * *', missed: 'once' })).toThrow('run-once, skip, run-all');
  expect(add({ cron: '0 3 * * *', ttlMs: 10 })).toThrow('at least 1000');
  expect(add({ cron: '0 3 * * *' }, '')).toThrow('name');
  expect(add({ cron: '0 3 * * *' }, 'job', 'text')).toThrow('function');
  add({ cron: '0 3 * * *' })();
  expect(add({ cron: '0 3 * * *' })).toThrow('is already registered on this node');
  await cluster.close();
});

test('a run whose node has died under it leaves no timer beyond a second', async () => {
  const cluster = await threeNodes();
  const after = cluster.clock.after.bind(cluster.clock);
  const fired = vi.fn((fire: () => void) => fire());
  cluster.clock.after = (ms, fire) => after(ms, () => fired(fire));
  let finish: () => void = () => {};
  const work = () => new Promise<void>(resolve => (finish = resolve));
  const handle = cluster.node(1).schedule('job', { ...EVERY_SECOND, missed: 'run-all' }, work);
  await cluster.clock.advance(3500);
  cluster.node(1).driver.kill();
  finish();
  await cluster.clock.advance(5000);
  await cluster.run(handle.stop());
  await cluster.run(cluster.node(1).kill());
  cluster.nodes.delete(1);
  await cluster.close();
  await cluster.clock.advance(1000);
  expect(fired).toHaveBeenCalled();
  fired.mockClear();
  await cluster.clock.advance(120_000);
  expect(fired.mock.calls.length).toBe(0);
});

test("a leader's clock that is ahead is told in the logs of the others", async () => {
  const cluster = new (class extends NodeCluster {
    protected override open(options: OpenOptions<Counter>, surroundings: Surroundings) {
      const { clock } = this;
      const ahead: Clock = {
        now: () => clock.now(),
        wall: () => clock.wall() + 60_000,
        after: (delayMs, fire) => clock.after(delayMs, fire),
        endOfTurn: run => clock.endOfTurn(run),
      };
      return super.open(
        options,
        options.id === 1 ? { ...surroundings, clock: ahead } : surroundings,
      );
    }
  })();
  await cluster.found(1, 2, 3);
  const leader = await cluster.leader();
  if (leader.id !== 1) await cluster.run(leader.transferLeadership(1));
  scheduleAll(cluster, EVERY_SECOND, () => {});
  await cluster.clock.advance(10_000);
  const warnings = cluster.log.filter(line => line.includes("the leader's clock is 60 s ahead"));
  expect(warnings.map(line => line.split(' ')[0]).sort()).toEqual(['2', '3']);
  await cluster.close();
});
