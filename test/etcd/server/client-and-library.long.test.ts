// The same tests of schedules for the library, in virtual time, and for the client, with a server and a fake date.

import { AsyncLocalStorage } from 'node:async_hooks';
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { prefixRange } from '../../../src/etcd/client/operations.ts';
import type {
  KontikiNode,
  ScheduleControl,
  StoredRun,
  StoredScheduleCalls,
} from '../../../src/library/entry/index.ts';
import { testCluster } from '../../../src/verify/testing/test-cluster.ts';
import { ProcessCluster } from '../../support/processes.ts';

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

  describe('stored schedules', () => {
    const JOB = { handler: 'mail', at: START + 10_000 };
    const PAST = { handler: 'mail', at: new Date(START - 90_000) };

    async function stored() {
      const host = await open();
      const calls: ScheduleControl & StoredScheduleCalls<Run> = host.jobs.schedules;
      const runs: (Run & StoredRun)[] = [];
      return {
        ...host,
        calls,
        runs,
        upsert: (...args: Parameters<typeof calls.upsert>) => host.run(calls.upsert(...args)),
        list: () => host.run(calls.list()),
        left: (count: number) => host.until(async () => (await calls.list()).length === count),
        handle: (work: (run: Run & StoredRun) => unknown = () => {}, name = 'mail') =>
          calls.handle(
            name,
            { ...TTL, retries: 5, onError() {} },
            run => runs.push(run) && work(run),
          ),
      };
    }

    test('a one-off job waits for its time and its handler, runs with its data, and is removed', async () => {
      const { upsert, list, handle, runs, left, reach, until, calls } = await stored();
      const data = { to: new Set(['ann']), since: new Date(5) };
      await upsert('a/past', { ...PAST, data });
      await upsert('later', JOB);
      expect(await list()).toMatchObject([
        { name: 'a/past', handler: 'mail', data, nodes: [] },
        { next: new Date(JOB.at) },
      ]);
      await upsert('skipped', { ...PAST, missed: 'skip' });
      const seen: unknown[] = [];
      tenant.run('handler', () => handle(() => seen.push(tenant.getStore())));
      await left(1);
      await until(async () => (await calls.list())[0]!.nodes!.length === 1);
      expect(runs).toMatchObject([{ id: 'a/past', data, due: PAST.at }]);
      await tenant.run('request', () => reach(10));
      await left(0);
      expect(seen).toEqual(['handler', 'handler']);
    });

    test('an upsert with the same time keeps the due times, and replaces the data', async () => {
      const { upsert, handle, runs, reach, until } = await stored();
      const job = { handler: 'mail', everyMs: 5000, missed: 'run-all' } as const;
      await upsert('job', { ...job, data: 1 });
      await reach(11);
      await upsert('job', { ...job, data: 2 });
      handle();
      await until(() => runs.length === 2);
      expect(runs.map(({ due, data }) => `${+due - START} ${data}`)).toEqual(['5000 2', '10000 2']);
    });

    test('a run can give its own job a new time and handler', async () => {
      const { upsert, handle, runs, left, calls } = await stored();
      handle(({ id }) => calls.upsert(id, { handler: 'sms', at: START, data: 2 }));
      handle(() => {}, 'sms');
      await upsert('job', { ...PAST, data: 1 });
      await left(0);
      expect(runs.map(({ data }) => data)).toEqual([1, 2]);
    });

    test('a one-off job that fails for good stays until runNow() succeeds', async () => {
      const { upsert, handle, runs, left, calls, run, until } = await stored();
      handle(() => runs.length < 3 && Promise.reject(new Error('no mail server')));
      await upsert('job', { ...PAST, retries: 1, retryDelayMs: 0 });
      await until(async () => (await calls.list())[0]!.last?.error === 'no mail server');
      expect(await run(calls.history('job'))).toMatchObject([{ attempt: 2 }, { attempt: 1 }]);
      await run(calls.runNow('job'));
      await left(0);
      expect(runs).toHaveLength(3);
    });

    test('a paused one-off job waits, and a removed or postponed one does not run', async () => {
      const { upsert, handle, runs, left, calls, run, reach } = await stored();
      for (const id of ['paused', 'removed', 'postponed', 'z']) await upsert(id, PAST);
      await reach(2);
      await run(Promise.all([calls.pause('paused'), calls.remove('removed')]));
      await upsert('postponed', JOB);
      handle();
      await left(2);
      await run(calls.resume('paused'));
      await left(1);
      expect(runs.map(({ id }) => id)).toEqual(['z', 'paused']);
    });

    test('a run is repeated after stop() and a timeout, and ends with cancel()', async () => {
      const { upsert, handle, runs, left, calls, run, until } = await stored();
      const wait = ({ signal }: Run) =>
        new Promise<void>(resolve => signal.addEventListener('abort', resolve));
      const first = handle(wait);
      await upsert('job', PAST);
      await until(() => runs.length === 1);
      await run(first.stop());
      await upsert('job', { ...PAST, timeoutMs: 10, retryDelayMs: 60_000 });
      handle(wait);
      await until(async () => (await calls.history('job')).length === 2);
      expect(await run(calls.history('job'))).toMatchObject([
        { outcome: 'timed-out' },
        { outcome: 'interrupted' },
      ]);
      await upsert('job', PAST);
      await run(calls.runNow('job'));
      await until(() => runs.length === 3);
      await run(calls.cancel('job'));
      await left(0);
    });

    test('the longest id and handler name work in any script', async () => {
      const { upsert, handle, runs, left, until, calls } = await stored();
      const name = '請'.repeat(400);
      handle(() => {}, name);
      await upsert(name, { ...PAST, handler: name });
      await upsert('later', { ...JOB, handler: name });
      await left(1);
      await until(async () => (await calls.list())[0]!.nodes!.length === 1);
      expect(runs).toMatchObject([{ id: name }]);
    });

    test('invalid arguments and taken names are refused', async () => {
      const { upsert, handle, jobs, left, calls } = await stored();
      jobs.schedule('coded', '@daily', () => {});
      await left(1);
      await expect(upsert('coded', JOB)).rejects.toThrow('that schedule() has registered');
      for (const [wrong, text] of [
        [{ at: undefined }, 'exactly one of'],
        [{ cron: '@daily' }, 'exactly one of'],
        [{ at: undefined, cron: '2031-01-01T00:00:00' }, 'takes a date as at'],
        [{ at: new Date(Number.NaN) }, 'a valid Date'],
        [{ at: '2031' }, 'a valid Date'],
        [{ handler: '' }, 'handler must be a string'],
        [{ retries: -1 }, 'retries'],
        [{ ttlMs: 5000n }, 'ttlMs must be a number'],
        [{ onError() {} }, 'no option onError'],
        [{ data: { send() {} } }, '.send is a function'],
        [{ data: 'é'.repeat(8192) }, 'TOO_LARGE'],
      ] as const)
        await expect(upsert('job', { ...JOB, ...wrong } as never)).rejects.toThrow(text);
      handle();
      expect(handle).toThrow('already registered');
      expect(() => calls.handle('sms', {} as never)).toThrow('needs a function');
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

describe('a handler of a client', { timeout: 60_000 }, () => {
  const PATIENT = { timeout: 40_000 };
  const JOB = { handler: 'mail', at: 1 };

  test('keeps no name of a finished job, and follows a server whose revision went back', async () => {
    await using etcd = new EtcdClient({ endpoints: server.endpoints, deadlineMs: 30_000 });
    const { schedules } = etcd;
    schedules.handle('mail', () => {});
    await schedules.upsert('before', JOB);
    await expect.poll(() => schedules.list(), PATIENT).toEqual([]);
    // A client refuses a lock with the name of an election that it remembers.
    await (await etcd.lock('schedules/before')).release();
    await server.kill(0);
    rmSync(`${server.directory}/n1.etcd`, { recursive: true });
    await server.restart(0);
    await schedules.upsert('after', JOB);
    await expect.poll(() => schedules.list(), PATIENT).toEqual([]);
  });

  test('warns if it may not write', async () => {
    const as = (username: string) =>
      new EtcdClient({
        endpoints: server.endpoints,
        deadlineMs: 30_000,
        auth: { username, password: 'secret' },
      });
    await using root = as('root');
    await root.roles.add('reader');
    await root.roles.grant('reader', 'read', prefixRange('schedules/'));
    for (const name of ['root', 'reader']) {
      await root.users.add(name, 'secret');
      await root.users.grant(name, name);
    }
    await root.auth.enable();
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    await using reader = as('reader');
    reader.schedules.handle('mail', () => {});
    await expect.poll(() => warn.mock.calls.join(), PATIENT).toMatch(/"mail".*permission denied/);
    await root.auth.disable();
  });
});
