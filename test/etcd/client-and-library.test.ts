// The same tests of schedules for the library, in virtual time, and for the client, with a server and a fake date.

import { AsyncLocalStorage } from 'node:async_hooks';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { EtcdClient } from '../../src/client/client.ts';
import type { KontikiNode } from '../../src/node/index.ts';
import { testCluster } from '../../src/testing/test-cluster.ts';
import { ProcessCluster } from '../support/processes.ts';

interface Host {
  readonly jobs: KontikiNode | EtcdClient;
  run<T>(call: Promise<T>): Promise<T>;
  /** Advances the time to this many seconds after START. */
  reach(seconds: number): Promise<void>;
  until(condition: () => boolean | Promise<boolean>): Promise<void>;
}

type Run = {
  readonly key: string;
  readonly due: Date;
  readonly attempt: number;
  readonly signal: AbortSignal;
};

const START = Date.parse('2030-01-01T00:00:00Z');
/** Longer than any jump of the fake date. */
const TTL = { ttlMs: 600_000, drainMs: 0 };
const tenant = new AsyncLocalStorage<string>();
let server: ProcessCluster;

beforeAll(async () => {
  server = await ProcessCluster.start({ size: 1 });
});
afterAll(() => server?.stop());

async function library(): Promise<Host> {
  const cluster = await testCluster(1, { startAt: new Date(START), logger: { warn() {} } });
  onTestFinished(() => cluster.close());
  return {
    jobs: cluster.node(1),
    run: call => cluster.run(call),
    reach: seconds => cluster.tick(START + 1000 * seconds - cluster.now.getTime()),
    async until(condition) {
      while (!(await cluster.run(Promise.resolve(condition())))) await cluster.tick(50);
    },
  };
}

async function client(): Promise<Host> {
  const jobs = new EtcdClient({ endpoints: server.endpoints, deadlineMs: 30_000 });
  const now = vi.spyOn(Date, 'now').mockReturnValue(START);
  onTestFinished(async () => {
    await jobs.close();
    now.mockRestore();
    await using other = new EtcdClient({ endpoints: server.endpoints, deadlineMs: 30_000 });
    for (const { key } of await other.getAll('schedules/')) await other.delete(key);
  });
  return {
    jobs,
    run: call => call,
    reach: async seconds => void now.mockReturnValue(START + 1000 * seconds),
    async until(condition) {
      await expect.poll(condition, { timeout: 40_000 }).toBe(true);
    },
  };
}

/** Starts a manual run of `job`, and waits until it is among `runs`. */
async function runNow(
  { jobs: { schedules }, run, until }: Host,
  runs: readonly Run[],
): Promise<void> {
  await until(async () => (await schedules.list()).length > 0);
  const { key } = await run(schedules.runNow('job'));
  await until(() => runs.some(one => one.key === key));
}

/** The seconds of the due times that have run. Two manual runs make sure that nothing is left to queue. */
async function dueSeconds(host: Host, runs: readonly Run[]): Promise<number[]> {
  for (let i = 0; i < 2; i++) await runNow(host, runs);
  return runs.map(({ due }) => (due.getTime() - START) / 1000).filter(Number.isInteger);
}

describe.each([
  ['library', library],
  ['client', client],
])('%s', { timeout: 60_000 }, (_, open) => {
  describe.each(['run', 'retry'])('due times that pass during a %s', during => {
    test.each([
      ['run-all', 30, [10, 15, 20]],
      ['run-once', 30, [20]],
      ['run-once', 85, [20]],
      ['skip', 30, [20]],
      ['skip', 85, []],
    ] as const)('with missed: %s, until second %d', async (missed, end, expected) => {
      const host = await open();
      const runs: Run[] = [];
      let finish = () => {};
      const retry = { retries: 1, retryDelayMs: 300_000, onError() {} };
      const options = { cron: '10,15,20 0 0 * * *', missed, ...TTL, ...retry };
      host.jobs.schedule('job', options, async (run: Run) => {
        if (runs.push(run) > 1) return;
        await new Promise<void>(resolve => {
          finish = resolve;
        });
        if (during === 'retry') throw new Error('no mail server');
      });
      await runNow(host, runs);
      await host.reach(end);
      finish();
      if (during === 'retry') {
        await host.until(async () => (await host.jobs.schedules.list())[0]!.retry !== null);
        await runNow(host, runs);
      }
      expect(await dueSeconds(host, runs)).toEqual(expected);
    });
  });

  test('everyMs is due at its multiples', async () => {
    const host = await open();
    const runs: Run[] = [];
    host.jobs.schedule('job', { everyMs: 45_000, missed: 'run-all', ...TTL }, (run: Run) =>
      runs.push(run),
    );
    await runNow(host, runs);
    await host.reach(100);
    expect(await dueSeconds(host, runs)).toEqual([45, 90]);
    expect(await host.run(host.jobs.schedules.list())).toMatchObject([
      { cron: '@every 45s', next: new Date(START + 135_000) },
    ]);
    for (const wrong of [{ everyMs: 1500 }, { everyMs: 0 }, { everyMs: 1000, cron: '@daily' }])
      expect(() => host.jobs.schedule('wrong', wrong, () => {})).toThrow('everyMs');
  });

  test('a job and its abort listener run in the context of schedule()', async () => {
    const host = await open();
    const runs: Run[] = [];
    const seen: unknown[] = [];
    const work = (run: Run) => {
      runs.push(run);
      seen.push(tenant.getStore());
      return new Promise(resolve =>
        run.signal.addEventListener('abort', () => resolve(seen.push(tenant.getStore()))),
      );
    };
    const handle = tenant.run('job', () =>
      host.jobs.schedule('job', { cron: '@daily', ...TTL }, work),
    );
    await tenant.run('request', () => runNow(host, runs).then(() => host.run(handle.stop())));
    expect(seen).toEqual(['job', 'job']);
  });
});

test('the callbacks of watches that share a connection keep their own contexts', async () => {
  await using etcd = new EtcdClient({ endpoints: server.endpoints });
  const connected = () =>
    new Promise(resolve => etcd.watch('key', { onConnect: () => resolve(tenant.getStore()) }));
  expect([await tenant.run('a', connected), await tenant.run('b', connected)]).toEqual(['a', 'b']);
});
