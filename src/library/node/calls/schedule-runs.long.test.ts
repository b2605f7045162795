// What happens around a scheduled run, over whole clusters in virtual time: drains, timeouts, retries, manual runs,
// assignment, and competing definitions.

import { afterEach, describe, expect, test } from 'vitest';
import { type Counter, NodeCluster } from '../../../../test/support/node-cluster.ts';
import { pause } from '../../../core/base/clock.ts';
import type {
  ScheduledRun,
  ScheduleOptions,
} from '../../../shared/coordination/schedules/definition.ts';
import type { OpenOptions } from '../open/open-node.ts';

/** Due at 5 s, and then not for an hour. */
const ONCE = { cron: '5 0 * * * *', ttlMs: 1000 } as const;
const EVERY_SECOND = { cron: '* * * * * *', ttlMs: 1000 } as const;
const KEY = 'job@1970-01-01T00:00:05.000Z';

type Run = ScheduledRun & { readonly node: number; readonly at: number };
let cluster: NodeCluster;
let runs: Run[];

afterEach(() => cluster.close());

async function start(count = 3, options: Partial<OpenOptions<Counter>> = {}): Promise<void> {
  cluster = new NodeCluster();
  runs = [];
  const ids = Array.from({ length: count }, (_, i) => i + 1);
  // Slow heartbeats, because these tests let minutes pass.
  const slow = { heartbeatMs: 100, electionMs: 400, snapshotCount: 50, ...options };
  for (const id of ids)
    await cluster.start(id, { with: ids, options: { name: `pod-${id}`, ...slow } });
  await cluster.leader();
}

function scheduleOn(node: number, options: ScheduleOptions, work: Work = () => {}, name = 'job') {
  return cluster.node(node).schedule(name, options, run => {
    runs.push({ ...run, node, at: cluster.clock.now() });
    return work(run);
  });
}

function scheduleAll(options: ScheduleOptions, work?: Work, name?: string): void {
  for (const id of cluster.nodes.keys()) scheduleOn(id, options, work, name);
}

async function kill(id: number): Promise<void> {
  const node = cluster.node(id);
  cluster.nodes.delete(id);
  await cluster.run(node.kill());
}

type Work = (run: ScheduledRun) => unknown;
const hang = () => new Promise(() => {});
const aborted: Work = ({ signal }) =>
  new Promise<void>(resolve => signal.addEventListener('abort', resolve));
const fail = () => Promise.reject(new Error('no mail server'));
const started = (count: number) => cluster.clock.until(() => runs.length >= count, 30_000);
const control = () => [...cluster.nodes.values()][0]!.schedules;
const info = async () => (await cluster.run(control().list()))[0]!;
const history = () => cluster.run(control().history('job'));
const outcomes = async () => (await history()).map(({ outcome }) => outcome).reverse();
const logged = (text: string) => cluster.log.filter(line => line.includes(text));

test('with runJobs: false, schedule() only checks its arguments', async () => {
  await start(1, { runJobs: false });
  const handle = scheduleOn(1, EVERY_SECOND);
  expect(() => cluster.node(1).schedule('wrong', '* *', () => {})).toThrow('not a valid schedule');
  await cluster.run(pause(cluster.clock, 3000));
  expect([runs, await info()]).toEqual([[], undefined]);
  await handle.stop();
  control().handle('mail', fail);
  await cluster.run(control().upsert('stored', { handler: 'mail', at: 1 }));
  await cluster.clock.advance(1000);
  expect(await info()).toMatchObject({ waiting: 1, nodes: [] });
});

describe('shutdown', () => {
  test.each([
    [{}, 'done'],
    [{ drainMs: 0 }, 'interrupted'],
  ])("the node's drainMs is the default: with %j a run is %s", async (own, outcome) => {
    await start(1, { drainMs: 5000 });
    const handle = scheduleOn(1, { ...ONCE, ...own }, () => pause(cluster.clock, 500));
    await started(1);
    await cluster.run(handle.stop());
    expect([await outcomes(), runs[0]!.signal.aborted]).toEqual([[outcome], outcome !== 'done']);
  });

  test.each(['close', 'stop'])('%s() lets a run that outlasts its TTL finish, once', async how => {
    await start();
    const work: Work = async run => {
      await pause(cluster.clock, 4000);
      await cluster.node(runs[0]!.node).propose(1, { lock: run });
    };
    const handles = [1, 2, 3].map(id => scheduleOn(id, { ...ONCE, drainMs: 20_000 }, work));
    await started(1);
    const { node, at, signal } = runs[0]!;
    await cluster.run(how === 'close' ? cluster.node(node).close() : handles[node - 1]!.stop());
    expect(cluster.clock.now() - at).toBeLessThan(5000);
    await cluster.stop(node);
    await cluster.clock.advance(3000);
    expect([runs.length, signal.aborted, await outcomes()]).toEqual([1, false, ['done']]);
    expect(logged('job')).toEqual([]);
  });

  test('stop() ends a second after the drain, and a run that continues keeps its lock', async () => {
    await start();
    const work: Work = run => run.attempt === 1 && pause(cluster.clock, 10_000);
    const handles = [1, 2, 3].map(id => scheduleOn(id, { ...ONCE, drainMs: 2000 }, work));
    await started(1);
    const { node, at } = runs[0]!;
    await cluster.run(handles[node - 1]!.stop());
    expect(cluster.clock.now() - at).toBeGreaterThanOrEqual(3000);
    expect(cluster.clock.now() - at).toBeLessThan(3500);
    expect(logged('stop() no longer waits')).toHaveLength(1);
    expect(() => scheduleOn(node, ONCE)).toThrow('is still stopping');
    await started(2);
    expect(runs[1]!.at - at).toBeGreaterThanOrEqual(10_000);
    await cluster.clock.advance(100);
    expect(() => scheduleOn(node, ONCE)).not.toThrow();
  });

  test('without drainMs, stop() waits until the function has ended', async () => {
    await start(1);
    const handle = scheduleOn(1, ONCE, () => pause(cluster.clock, 5000));
    await started(1);
    await cluster.run(handle.stop());
    expect(cluster.clock.now() - runs[0]!.at).toBeGreaterThanOrEqual(5000);
  });

  test('a draining node takes no run of any schedule', async () => {
    await start();
    scheduleOn(1, { ...ONCE, drainMs: 20_000 }, () => pause(cluster.clock, 5000), 'long');
    await started(1);
    scheduleAll(EVERY_SECOND);
    await cluster.stop(1);
    expect(new Set(runs.slice(1).map(({ node }) => node))).toEqual(new Set([2, 3]));
  });

  test('a run that returns on its signal after the drain is repeated', async () => {
    await start();
    scheduleAll({ ...ONCE, drainMs: 2000 }, run => run.attempt === 1 && aborted(run));
    await started(1);
    await cluster.stop(runs[0]!.node);
    await started(2);
    expect(runs[1]).toMatchObject({ key: KEY, attempt: 2 });
    expect(runs[1]!.at - runs[0]!.at).toBeGreaterThanOrEqual(2000);
    await cluster.clock.advance(100);
    expect(await outcomes()).toEqual(['interrupted', 'done']);
    expect(logged('did not finish within drainMs')).toHaveLength(1);
  });

  test('without drainMs such a run counts as done, and a warning names the option', async () => {
    await start();
    scheduleAll(ONCE, aborted);
    await started(1);
    await cluster.stop(runs[0]!.node);
    expect(await outcomes()).toEqual(['done']);
    expect(logged(`${KEY} returned after its signal was aborted`)[0]).toContain('drainMs');
  });
});

describe('timeouts and retries', () => {
  test('a hung run times out, loses its token, and the schedule continues', async () => {
    await start();
    scheduleOn(2, { ...EVERY_SECOND, timeoutMs: 1500 }, () => runs.length === 1 && hang());
    await started(3);
    const [hung, next] = runs as [Run, Run];
    expect(next.token).toBeGreaterThan(hung.token);
    expect(hung.signal.reason).toMatchObject({ code: 'TIMEOUT' });
    expect(() => hung.check()).toThrow('timeoutMs (1500 ms)');
    const late = cluster.run(cluster.node(1).propose(1, { lock: hung }));
    await expect(late).rejects.toMatchObject({ code: 'LOCK_LOST' });
    expect((await outcomes()).slice(0, 2)).toEqual(['timed-out', 'done']);
    expect(logged('has ignored its signal')).toHaveLength(1);
  });

  test('without a timeout, a run that blocks its schedule is reported until it ends', async () => {
    await start(1);
    scheduleAll(EVERY_SECOND, run => runs.length === 1 && aborted(run));
    await cluster.clock.advance(33_000);
    expect(logged('blocks later due times')).toHaveLength(1);
    expect(cluster.node(1).health()).toMatchObject({
      isReady: true,
      alarms: [expect.stringContaining(runs[0]!.key)],
    });
    await cluster.run(control().cancel('job'));
    await started(2);
    expect(cluster.node(1).health().alarms).toBeUndefined();
  });

  test('retries back off up to their limit, with one key, and survive the node', async () => {
    await start();
    scheduleAll({ ...ONCE, retries: 3, retryDelayMs: 3000, retryDelayMaxMs: 7000 }, fail);
    await started(1);
    await cluster.clock.advance(200);
    expect((await info()).retry).toMatchObject({ key: KEY });
    await kill(runs[0]!.node);
    await started(4);
    await cluster.clock.advance(10_000);
    expect(runs.map(({ key, attempt }) => [key, attempt])).toEqual([1, 2, 3, 4].map(n => [KEY, n]));
    for (const [i, delayMs] of [3000, 6000, 7000].entries()) {
      expect(runs[i + 1]!.at - runs[i]!.at).toBeGreaterThanOrEqual(delayMs);
      expect(runs[i + 1]!.at - runs[i]!.at).toBeLessThan(delayMs + 1500);
    }
    expect(await info()).toMatchObject({ retry: null, waiting: 0, last: { end: 'failed' } });
  });

  test.each([
    [new AggregateError([new Error('refused ::1'), new Error('refused')]), 'refused ::1; refused'],
    [{ message: 'no such row', code: 5 }, 'no such row'],
    [new RangeError(), 'RangeError'],
  ])('the history has a text for the error %o', async (error, text) => {
    await start(1);
    scheduleAll(ONCE, () => Promise.reject(error));
    await cluster.clock.advance(6000);
    expect(await history()).toMatchObject([{ error: text }]);
  });

  test('a failure is logged with its stack and causes, and recorded with its host', async () => {
    await start();
    scheduleAll(ONCE, async function chargeCards() {
      await pause(cluster.clock, 250);
      throw new TypeError('fetch failed', { cause: new AggregateError([new Error('refused')]) });
    });
    await cluster.clock.advance(6000);
    expect(logged(`${KEY} failed: fetch failed`)[0]).toMatch(
      /chargeCards.*caused by Error: refused/,
    );
    const { node } = runs[0]!;
    expect(await history()).toEqual([
      {
        key: KEY,
        due: new Date(5000),
        attempt: 1,
        outcome: 'failed',
        isManual: false,
        startedAt: expect.any(Date),
        durationMs: 250,
        error: 'fetch failed',
        node,
        host: `pod-${node}`,
      },
    ]);
  });
});

describe('run now and cancel', () => {
  test('a node without the function starts a paused schedule, and cancels the run', async () => {
    await start();
    scheduleOn(2, { ...ONCE, retries: 5 }, aborted);
    await cluster.clock.advance(300);
    await cluster.run(control().pause('job'));
    const { key } = await cluster.run(control().runNow('job'));
    await started(1);
    expect((await info()).running).toMatchObject({ key, host: 'pod-2' });
    expect(await cluster.run(control().cancel('job', KEY))).toBeNull();
    expect(await cluster.run(control().cancel('job', key))).toMatchObject({ key });
    await cluster.clock.advance(5000);
    expect(runs).toMatchObject([{ key }]);
    expect(runs[0]!.signal.reason).toMatchObject({ code: 'ABORTED' });
    expect(await history()).toMatchObject([{ outcome: 'cancelled', isManual: true }]);
    expect(await cluster.run(control().cancel('job'))).toBeNull();
  });

  test('a cancelled run is not repeated when its node dies', async () => {
    await start();
    scheduleAll(ONCE, hang);
    await started(1);
    await kill(runs[0]!.node);
    await cluster.leader();
    await cluster.run(control().cancel('job'));
    await cluster.clock.advance(5000);
    expect([runs.length, (await info()).running]).toEqual([1, null]);
  });

  test('a retry that waits can be started at once, or cancelled', async () => {
    await start(1);
    scheduleAll({ ...ONCE, retries: 5, retryDelayMs: 600_000 }, fail);
    await cluster.clock.advance(6000);
    expect(await cluster.run(control().runNow('job'))).toMatchObject({ key: KEY });
    await cluster.clock.advance(500);
    await cluster.run(control().cancel('job'));
    expect(await outcomes()).toEqual(['failed', 'failed', 'cancelled']);
  });

  test('bad arguments and options are refused', async () => {
    await start(1);
    for (const call of ['history', 'runNow', 'cancel', 'pause'] as const)
      for (const name of ['job', undefined as never])
        await expect(cluster.run<unknown>(control()[call](name))).rejects.toThrow('no schedule');
    await expect(control().cancel('job', 'other@1970')).rejects.toThrow('the key of a run');
    const bad = {
      drainMs: -1,
      timeoutMs: 0,
      retries: 1.5,
      retryDelayMs: '5',
      retryDelayMaxMs: 1 / 0,
    };
    for (const [name, value] of Object.entries(bad))
      expect(() => scheduleOn(1, { ...ONCE, [name]: value })).toThrow(`${name} is`);
    for (const options of [{ name: '' }, { scheduledRunsMax: 0 }, { drainMs: -1 }])
      await expect(cluster.start(2, { options })).rejects.toThrow(`${Object.keys(options)} is`);
  });
});

describe('assignment', () => {
  const countsByNode = (some: Run[]) =>
    [...cluster.nodes.keys()].map(id => some.filter(({ node }) => node === id).length);

  test('twenty jobs that are due together are spread evenly, also after a crash', async () => {
    await start(5);
    for (let i = 0; i < 20; i++)
      scheduleAll({ cron: '*/5 * * * * *' }, () => pause(cluster.clock, 2000), `job-${i}`);
    await started(20);
    expect(countsByNode(runs)).toEqual([4, 4, 4, 4, 4]);
    await cluster.clock.advance(2500);
    await kill(5);
    await started(60);
    expect(countsByNode(runs.slice(40))).toEqual([5, 5, 5, 5]);
    await cluster.clock.advance(2500);
  });

  test('the runs of one short job take turns', async () => {
    await start();
    scheduleAll(EVERY_SECOND);
    await started(12);
    expect(countsByNode(runs)).toEqual([4, 4, 4]);
    await cluster.clock.advance(100);
    expect(await history()).toHaveLength(10);
  });

  test('no node exceeds scheduledRunsMax, and every run gets its turn', async () => {
    await start(3, { scheduledRunsMax: 2 });
    for (let i = 0; i < 15; i++) scheduleAll(ONCE, () => pause(cluster.clock, 1500), `job-${i}`);
    await cluster.clock.advance(11_000);
    expect(new Set(runs.map(({ key }) => key)).size).toBe(15);
    const overlapping = ({ node, at }: Run) =>
      runs.filter(other => other.node === node && other.at <= at && at < other.at + 1500).length;
    expect(Math.max(...runs.map(overlapping))).toBe(2);
  });
});

describe('definitions', () => {
  const CANARY = { cron: '0 3 1 1 *' };

  test.each(['closes', 'crashes'])('a canary rules until it %s, without flapping', async how => {
    await start(5);
    for (const id of [1, 2]) scheduleOn(id, EVERY_SECOND);
    await started(1);
    scheduleOn(5, CANARY);
    await cluster.clock.advance(500);
    const before = runs.length;
    // A node of the old release starts after the canary.
    scheduleOn(3, EVERY_SECOND);
    await cluster.clock.advance(25_000);
    expect([runs.length, (await info()).cron]).toEqual([before, CANARY.cron]);
    expect((await info()).nodes).toHaveLength(4);
    await (how === 'closes' ? cluster.stop(5) : kill(5));
    await cluster.clock.until(() => runs.length > before, how === 'closes' ? 3000 : 26_000);
    expect((await info()).nodes!.map(({ host }) => host)).toEqual(['pod-1', 'pod-2', 'pod-3']);
  });

  test('a node that was cut off registers again, and an idle cluster then writes nothing', async () => {
    await start();
    for (const id of [1, 2]) scheduleOn(id, { cron: '0 4 1 1 *' });
    await cluster.clock.advance(100);
    const canary = scheduleOn(3, CANARY);
    await cluster.clock.advance(100);
    cluster.network.isolate(3);
    await cluster.clock.advance(27_000);
    expect((await info()).cron).toBe('0 4 1 1 *');
    cluster.network.healAll();
    await cluster.clock.advance(3000);
    expect((await info()).cron).toBe(CANARY.cron);
    await cluster.run(canary.stop());
    await cluster.clock.advance(11_000);
    const { commitIndex } = cluster.node(1).metrics();
    await cluster.clock.advance(11_000);
    expect([cluster.node(1).metrics().commitIndex, (await info()).cron]).toEqual([
      commitIndex,
      '0 4 1 1 *',
    ]);
  });

  test('a schedule whose function is gone after a crash is reported until it is removed', async () => {
    await start(1);
    scheduleAll(EVERY_SECOND);
    await started(1);
    await kill(1);
    await cluster.start(1, { options: { heartbeatMs: 250, electionMs: 1000 } });
    await cluster.clock.advance(95_000);
    expect(logged('no running node has a function for the schedule "job"')).toHaveLength(1);
    expect([(await info()).nodes, cluster.node(1).health().alarms?.length]).toEqual([[], 1]);
    await cluster.run(control().remove('job'));
    expect(cluster.node(1).health().alarms).toBeUndefined();
  });

  test.each([
    ['1970-01-01T00:00:05', 'UTC'],
    ['1970-01-01T01:00:05', 'Europe/Berlin'],
    ['1970-01-01T00:00:05.000Z', 'Europe/Berlin'],
  ])('the date %s in %s runs once, and is accepted at later starts', async (cron, timeZone) => {
    await start(1);
    scheduleAll({ cron, timeZone });
    await cluster.clock.advance(7000);
    await cluster.stop(1);
    await cluster.start(1);
    scheduleAll({ cron, timeZone });
    await cluster.clock.advance(2000);
    expect([runs.map(({ key }) => key), (await info()).next]).toEqual([[KEY], null]);
  });
});

test('drainJobs() drains all jobs together, and leaves the node usable', async () => {
  await start(1);
  const node = cluster.node(1);
  scheduleOn(1, { ...EVERY_SECOND, drainMs: 5000 }, () => pause(cluster.clock, 2000));
  scheduleOn(1, { ...EVERY_SECOND, drainMs: 3000 }, hang, 'hangs');
  scheduleOn(1, EVERY_SECOND, aborted, 'without drainMs');
  await started(3);
  const from = cluster.clock.now();
  await cluster.run(Promise.all([node.drainJobs(), node.drainJobs()]));
  expect(Math.round((cluster.clock.now() - from) / 1000)).toBe(4);
  scheduleOn(1, EVERY_SECOND, () => {}, 'late');
  await cluster.clock.advance(3000);
  expect(runs.map(({ signal }) => signal.aborted)).toEqual([false, true, false]);
  expect(await outcomes()).toEqual(['done']);
  await cluster.run(node.lock('l').then(lock => lock.release()));
  await cluster.stop(1);
  expect(runs[2]!.signal.aborted).toBe(true);
});
