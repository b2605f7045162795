// Schedules and maps of `kontiki/client` against three real processes.

import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import type { ScheduledRun } from '../../../src/etcd/client/coordination/schedules.ts';
import type { SharedMap } from '../../../src/etcd/client/index.ts';
import type {
  SharedMap as NodeMap,
  ScheduledRun as NodeRun,
} from '../../../src/library/entry/index.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

let cluster: ProcessCluster;
let here: EtcdClient;
let there: EtcdClient;

beforeAll(async () => {
  cluster = await ProcessCluster.start();
  here = new EtcdClient({ endpoints: cluster.endpoints });
  there = new EtcdClient({ endpoints: [...cluster.endpoints].reverse() });
});

afterAll(async () => {
  await Promise.all([here?.close(), there?.close()]);
  await cluster?.stop();
});

test('code that uses the maps and schedules of a node can use those of a client', () => {
  type Calls = Pick<NodeMap<number>, keyof NodeMap<number>>;
  expectTypeOf<SharedMap<number>>().toExtend<Calls>();
  expectTypeOf<ScheduledRun>().toExtend<Omit<NodeRun, 'name'>>();
});

test('a map is the same at all servers, and tells its changes', async () => {
  const [mine, theirs] = [here, there].map(client => client.map<object | string>('limits/a'));
  await mine!.set('mail', { perMinute: 5 });
  expect(await theirs!.get('mail')).toEqual({ perMinute: 5 });
  expect(await theirs!.compareAndSet('mail', { perMinute: 4 }, 'no')).toBe(false);
  expect(await theirs!.compareAndSet('post', undefined, 'new')).toBe(true);
  expect(await theirs!.compareAndSet('post', undefined, 'no')).toBe(false);
  const changes = mine!.watch();
  const next = async () => Object.values((await changes.next()).value!);
  expect([await next(), await next()]).toEqual([
    ['mail', { perMinute: 5 }],
    ['post', 'new'],
  ]);
  await theirs!.delete('mail');
  expect(await next()).toEqual(['mail', undefined]);
  await theirs!.set('post', 'newer');
  expect(await next()).toEqual(['post', 'newer']);
  await changes.return();
  expect(await mine!.entries()).toEqual([['post', 'newer']]);
  expect(await here.map('limits').entries()).toEqual([]);
});

test('each due time is run once, also when all that is run fails, and its process is gone', async () => {
  const runs: { readonly by: string; readonly run: ScheduledRun }[] = [];
  const third = new EtcdClient({ endpoints: cluster.endpoints });
  const fail = () => {
    throw new Error('no mail server');
  };
  const options = { cron: '* * * * * *', missed: 'run-all', ttlMs: 2000, onError: fail } as const;
  const handles = Object.entries({ here, there, third }).map(([by, client]) =>
    client.schedule('job', options, run => {
      runs.push({ by, run });
      fail();
    }),
  );
  await until('it has run twice', () => runs.length >= 2, 30_000);
  const [{ by, run }] = runs as [(typeof runs)[0]];
  const first = Object.keys({ here, there, third }).indexOf(by);
  await (by === 'third' ? third.close() : handles[first]!.stop());
  const others = () => runs.filter(one => one.by !== by);
  await until('another one goes on', () => others().length >= 3, 30_000);
  await Promise.all(handles.map(handle => handle.stop()));
  const seconds = runs.map(one => one.run.due.getTime() / 1000);
  expect(seconds).toEqual(seconds.map((_, i) => seconds[0]! + i));
  expect(others()[0]!.run.token).toBeGreaterThan(run.token);
  expect(run.key).toBe(`job@${run.due.toISOString()}`);
  await third.close();
}, 90_000);

test('a run that is interrupted goes on in another process, with the same key', async () => {
  const runs: ScheduledRun[] = [];
  const options = { cron: '*/2 * * * * *', ttlMs: 2000 } as const;
  const work = (run: ScheduledRun) => {
    runs.push(run);
    if (run.attempt > 1) return;
    return new Promise((_, reject) =>
      run.signal.addEventListener('abort', () => reject(run.signal.reason)),
    );
  };
  const first = here.schedule('long', options, work);
  await until('it has begun', () => runs.length === 1, 30_000);
  const second = there.schedule('long', options, work);
  await first.stop();
  await until('it is run again', () => runs.length >= 2, 30_000);
  await second.stop();
  expect(runs[1]).toMatchObject({ key: runs[0]!.key, attempt: 2 });
  expect(() => here.schedule('x', { cron: 'never' }, work)).toThrow('is not a valid schedule');
}, 90_000);

/** Not due while the tests run. */
const RARELY = { cron: '0 3 29 2 *', ttlMs: 2000 } as const;

async function defined(name: string): Promise<void> {
  const isListed = async () => (await there.schedules.list()).some(info => info.name === name);
  await until('it is defined', isListed, 30_000);
}

async function outcomesOf(name: string, count: number): Promise<string[]> {
  const history = () => there.schedules.history(name);
  await until('the attempts have ended', async () => (await history()).length === count, 30_000);
  return (await history()).map(({ outcome }) => outcome).reverse();
}

test('a run that another client starts is retried after an error and a timeout, and cancelled', async () => {
  const runs: ScheduledRun[] = [];
  const options = { ...RARELY, retries: 5, retryDelayMs: 10, onError() {} };
  const work = (run: ScheduledRun) => {
    if (runs.push(run) === 1) throw new Error('no mail server');
    return new Promise<void>(resolve => run.signal.addEventListener('abort', resolve));
  };
  const hasty = here.schedule(
    'a/b',
    { ...options, timeoutMs: 100, retryDelayMs: 0, retries: 1 },
    work,
  );
  await defined('a/b');
  const { key } = await there.schedules.runNow('a/b');
  expect(await outcomesOf('a/b', 2)).toEqual(['failed', 'timed-out']);
  expect(runs.map(run => run.key)).toEqual([key, key]);
  await hasty.stop();
  await using _patient = here.schedule('a/b', options, work);
  const second = await there.schedules.runNow('a/b');
  await until('it has begun', () => runs.length === 3, 30_000);
  const info = (await there.schedules.list()).find(({ name }) => name === 'a/b');
  expect(info).toMatchObject({ running: second, nodes: [{ cron: RARELY.cron }] });
  expect(await there.schedules.cancel('a/b')).toEqual(second);
  expect(await outcomesOf('a/b', 3)).toEqual(['failed', 'timed-out', 'cancelled']);
  await expect(there.schedules.runNow('c')).rejects.toMatchObject({ name: 'LockError' });
}, 90_000);

test('close() waits for a run with drainMs, which can still use the client', async () => {
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  const closing = new Promise<void>(resolve => {
    client.schedule('drained', { ...RARELY, drainMs: 60_000 }, async ({ signal }) => {
      resolve(client.close());
      await client.put('drained', 'yes');
      signal.throwIfAborted();
    });
  });
  await defined('drained');
  await there.schedules.runNow('drained');
  await closing;
  expect(await outcomesOf('drained', 1)).toEqual(['done']);
}, 90_000);

test('with drainMs, stop() does not wait for a function that ignores its signal', async () => {
  let finish: (() => void) | undefined;
  const work = () => new Promise<void>(resolve => (finish = resolve));
  const handle = here.schedule('deaf', { cron: '* * * * * *', drainMs: 0 }, work);
  await until('it has begun', () => finish !== undefined, 30_000);
  await handle.stop();
  expect(
    (await there.schedules.list()).find(({ name }) => name === 'deaf')!.running,
  ).not.toBeNull();
  finish!();
});

test('a name that no key can hold is refused', async () => {
  const name = 'cut \ud83d';
  expect(() => here.schedule(name, { cron: '@daily' }, () => {})).toThrow('lone surrogate');
  expect(() => here.map(name)).toThrow('lone surrogate');
  await expect(here.schedules.history(name)).rejects.toThrow('lone surrogate');
});
