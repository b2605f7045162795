// The runs of schedules on several nodes: when and where they start, what they propose, and how they end.

import { describe, expect, test } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { isHeld } from '../../../src/shared/coordination/locks/lock.ts';
import type {
  ScheduledRun,
  ScheduleOptions,
} from '../../../src/shared/coordination/schedules/definition.ts';
import { LogCluster, type LogNode } from './log-cluster.ts';

/** Due at 5 s, and then not for an hour. */
const ONCE = { cron: '5 0 * * * *', ttlMs: 3000 };
const KEY = 'job@1970-01-01T00:00:05.000Z';
const STEPS = ['take', 'finish', 'untake', 'claim', 'begin', 'end', 'unbegun', 'release'];

type Work = (run: ScheduledRun) => unknown;
const hang = () => new Promise(() => {});
const untilAborted: Work = ({ signal }) =>
  new Promise<void>(resolve => signal.addEventListener('abort', () => resolve()));

/** The leader has no functions. */
function start(isStepwise = false, options: Parameters<LogCluster['add']>[0] = {}) {
  const cluster = new LogCluster();
  cluster.isStepwise = isStepwise;
  const leader = cluster.add();
  const a = cluster.add(options);
  const b = cluster.add(options);
  /** Each start as `time node due attempt`. */
  const runs: string[] = [];
  const schedule = (
    node: LogNode,
    given: Partial<ScheduleOptions> = {},
    work: Work = () => {},
    name = 'job',
  ) =>
    node.schedules.add(name, { ...ONCE, ...given }, run => {
      runs.push(`${cluster.clock.now()} ${node.id} ${run.due.getTime()} ${run.attempt}`);
      return work(run);
    });
  const history = () => cluster.now(leader.control.history('job'));
  const outcomes = async () => (await history()).map(({ outcome }) => outcome).reverse();
  const info = async () => (await cluster.now(leader.control.list()))[0]!;
  const taking = (ms: number) => () => pause(cluster.clock, ms);
  return { cluster, leader, a, b, runs, schedule, history, outcomes, info, taking };
}

describe('A run', () => {
  test.each([
    [false, ['5000 2 take', '5300 2 finish']],
    [true, ['5000 2 claim', '5000 2 begin', '5300 2 end', '5300 2 release']],
  ])('(stepwise: %s) takes the entries %j', async (isStepwise, entries) => {
    const events: object[] = [];
    const observer = {
      started: (run: object) => void events.push(run),
      ended: (run: object) => void events.push(run),
    };
    const { cluster, a, schedule, info, taking } = start(isStepwise, { observer });
    schedule(a, {}, taking(300));
    await cluster.advanceTo(5100);
    const run = { key: KEY, due: new Date(5000), attempt: 1 };
    const startedAt = new Date(5000);
    expect(await info()).toEqual({
      name: 'job',
      cron: ONCE.cron,
      timeZone: 'UTC',
      missed: 'run-once',
      crashed: 'run-again',
      isPaused: false,
      next: new Date(3_605_000),
      waiting: 0,
      retry: null,
      last: null,
      running: {
        ...run,
        node: 2,
        host: 'pod-2',
        startedAt,
      },
      nodes: [{ id: 2, host: 'pod-2', cron: ONCE.cron, timeZone: 'UTC' }],
    });
    await cluster.advanceTo(70_000);
    expect(cluster.history()).toEqual(['0 2 register', '20 1 due', '5000 1 due', ...entries]);
    expect(await info()).toMatchObject({
      running: null,
      last: { due: run.due, node: 2, end: 'done' },
    });
    const started = { name: 'job', ...run, startedAt };
    expect(events).toEqual([started, { ...started, outcome: 'done', durationMs: 300 }]);
    expect(cluster.lines).toEqual([]);
  });

  test.each([
    ['run-again', 3000, ['5000 2 5000 1', '8600 3 5000 2'], ['crashed', 'done']],
    ['run-again', 1000, ['5000 2 5000 1', '6600 3 5000 2'], ['crashed', 'done']],
    ['skip', 3000, ['5000 2 5000 1'], ['crashed']],
  ] as const)(
    'whose node crashes, with %s and a TTL of %i ms, starts at %j',
    async (crashed, ttlMs, starts, ends) => {
      const { cluster, a, b, runs, schedule, outcomes } = start();
      schedule(a, { crashed, ttlMs }, hang);
      schedule(b, { crashed, ttlMs });
      await cluster.advanceTo(5100);
      a.kill();
      await cluster.advanceTo(10_000);
      expect([runs, await outcomes()]).toEqual([starts, ends]);
      // The standby waits once more for a node that has just begun a run, if the TTL leaves time for that.
      expect(cluster.history('claim')).toEqual([`${ttlMs > 1000 ? 7000 : 6000} 3 claim`]);
      expect(cluster.lines).toEqual(
        crashed === 'skip' ? [expect.stringContaining(`${KEY} was lost with node 2`)] : [],
      );
    },
  );

  test('of a silent node goes to another after a second, and that node gets no more until it answers', async () => {
    const { cluster, a, b, runs, schedule } = start();
    for (const node of [a, b]) schedule(node, { cron: '*/5 * * * * *' });
    await cluster.advanceTo(4000);
    a.setConnected(false);
    await cluster.advanceTo(16_000);
    a.setConnected(true);
    await cluster.advanceTo(26_000);
    expect(runs).toEqual([
      '6000 3 5000 1',
      '10000 3 10000 1',
      '15000 3 15000 1',
      '20000 2 20000 1',
      '25000 3 25000 1',
    ]);
  });

  test.each([
    ['run-once', ['5000 2 5000 1', '22000 2 20000 1']],
    ['skip', ['5000 2 5000 1', '22000 2 20000 1']],
    ['run-all', ['5000 2 5000 1', '22000 2 10000 1', '22000 2 15000 1', '22000 2 20000 1']],
  ] as const)(
    'that blocks due times, with %s, is followed by %j under the same lock',
    async (missed, starts) => {
      const { cluster, a, b, runs, schedule, info, taking } = start();
      const work = () => (runs.length === 1 ? taking(17_000)() : undefined);
      for (const node of [a, b]) schedule(node, { cron: '*/5 * * * * *', missed }, work);
      await cluster.advanceTo(21_000);
      expect((await info()).waiting).toBe(starts.length - 1);
      await cluster.advanceTo(24_000);
      expect(runs).toEqual(starts);
      expect(cluster.history('take', 'claim')).toEqual(['5000 2 take', '7000 3 claim']);
    },
  );

  test.each([
    [60_000, 1],
    [60_001, 0],
  ])('with skip that is %i ms late starts %i times', async (lateMs, count) => {
    const { cluster, a, b, runs, schedule } = start();
    schedule(a, { missed: 'skip' });
    await cluster.advanceTo(100);
    a.kill();
    await cluster.advanceTo(5000 + lateMs);
    schedule(b, { missed: 'skip' });
    await cluster.advanceTo(70_000);
    expect(runs).toHaveLength(count);
  });

  test.each([false, true])(
    'that is granted too late to start is given back, and does not count as a crash (stepwise: %s)',
    async isStepwise => {
      const { cluster, a, runs, schedule, outcomes } = start(isStepwise);
      schedule(a, { crashed: 'skip' });
      cluster.appended = ({ command: { order } }) => {
        if (!['take', 'begin'].includes(order.do)) return;
        cluster.appended = () => {};
        cluster.clock.suspend(3000);
      };
      await cluster.advanceTo(10_000);
      expect(cluster.history('untake', 'unbegun')).toEqual([
        isStepwise ? '5000 2 unbegun' : '5000 2 untake',
      ]);
      expect([runs, await outcomes()]).toEqual([
        [`${isStepwise ? 5500 : 5000} 2 5000 1`],
        ['done'],
      ]);
    },
  );

  test('that ends during an outage is recorded afterwards', async () => {
    const { cluster, a, runs, schedule, outcomes, taking } = start();
    schedule(a, {}, taking(300));
    await cluster.advanceTo(5100);
    a.setConnected(false);
    await cluster.advanceTo(20_000);
    a.setConnected(true);
    await cluster.advanceTo(40_000);
    expect([runs.length, await outcomes()]).toEqual([1, ['done']]);
    expect(cluster.lines).toEqual([]);
  });

  test.each<[string, Work, string[]]>([
    ['never looks at its lock', () => {}, ['done']],
    ['reads its signal', run => run.signal, ['crashed', 'done']],
    ['fails a check', run => isHeld(run), ['crashed', 'done']],
    ['throws', run => run.attempt === 1 && Promise.reject(new Error('late')), ['crashed', 'done']],
  ])('that outlasts its lock and %s has the outcomes %j', async (_, end, ends) => {
    const { cluster, a, schedule, outcomes, taking } = start();
    schedule(a, {}, async run => {
      if (run.attempt === 1) await taking(10_000)();
      await end(run);
    });
    await cluster.advanceTo(5100);
    a.setConnected(false);
    await cluster.advanceTo(14_000);
    a.setConnected(true);
    await cluster.advanceTo(30_000);
    expect(await outcomes()).toEqual(ends);
  });

  test('waits for a free slot, in the order of arrival', async () => {
    const { cluster, a, runs, schedule, taking } = start(false, { scheduledRunsMax: 2 });
    for (const name of 'vwxyz') schedule(a, {}, taking(300), name);
    await cluster.advanceTo(7000);
    expect(runs.map(one => Number.parseInt(one, 10))).toEqual([5000, 5000, 5300, 5300, 5600]);
    expect(cluster.history('due', 'dueMany')).toEqual(['20 1 dueMany', '5000 1 dueMany']);
    expect(
      cluster.entries.flatMap(({ command: { order } }) => (order.do === 'take' ? order.name : [])),
    ).toEqual([...'vwxyz']);
  });
});

describe('A run that fails', () => {
  test('is retried after delays that double up to their limit, and each attempt is recorded', async () => {
    const { cluster, a, runs, schedule, history, info } = start();
    const errors: unknown[] = [];
    const onError = (error: unknown, { attempt }: ScheduledRun) =>
      errors.push(`${attempt} ${error}`);
    schedule(a, { retries: 3, retryDelayMs: 1000, retryDelayMaxMs: 3000, onError }, () =>
      Promise.reject('no luck'),
    );
    await cluster.advanceTo(5000);
    expect(await info()).toMatchObject({
      waiting: 1,
      running: null,
      retry: { key: KEY, at: new Date(6000) },
    });
    await cluster.advanceTo(5500);
    expect((await info()).retry?.at).toEqual(new Date(6020));
    await cluster.advanceTo(20_000);
    // The leader's scan, which starts the delay, comes 20 ms after a change.
    expect(runs).toEqual(['5000 2 5000 1', '6020 2 5000 2', '8040 2 5000 3', '11060 2 5000 4']);
    expect(errors).toEqual([1, 2, 3, 4].map(attempt => `${attempt} no luck`));
    expect((await history())[0]).toEqual({
      key: KEY,
      due: new Date(5000),
      attempt: 4,
      outcome: 'failed',
      isManual: false,
      startedAt: new Date(11_060),
      durationMs: 0,
      node: 2,
      host: 'pod-2',
      error: 'no luck',
    });
    expect(await info()).toMatchObject({
      waiting: 0,
      retry: null,
      last: { end: 'failed', error: 'no luck' },
    });
    expect(a.schedules.problems.all()).toEqual([
      { name: 'JOB_FAILING', subject: 'job', detail: 'no luck' },
    ]);
  });

  test('is not retried by default, and an onError that throws is logged', async () => {
    const { cluster, a, runs, schedule } = start();
    schedule(a, { onError: () => Promise.reject('no pager') }, () => Promise.reject('no luck'));
    await cluster.advanceTo(9000);
    expect(runs).toHaveLength(1);
    expect(cluster.lines.join()).toMatch(/threw: no pager. The run had failed with: no luck/);
    expect(a.schedules.problems.all()).toMatchObject([{ detail: 'no luck' }]);
  });

  test.each([
    [untilAborted, 5400, []],
    [hang, 6400, ['has ignored its signal (timed-out)']],
  ])(
    'by its timeout ends then, or a second later if it ignores its signal',
    async (work, endsAt, warnings) => {
      const { cluster, a, schedule, history } = start();
      const seen: ScheduledRun[] = [];
      schedule(a, { timeoutMs: 400, onError() {} }, run => seen.push(run) && work(run));
      await cluster.advanceTo(60_000);
      expect(cluster.history(...STEPS)).toEqual(['5000 2 take', `${endsAt} 2 finish`]);
      expect(await history()).toMatchObject([
        { outcome: 'timed-out', error: expect.stringContaining('(400 ms)') },
      ]);
      expect(() => seen[0]!.check()).toThrow('timeoutMs');
      expect(cluster.lines).toEqual(warnings.map(text => expect.stringContaining(text)));
    },
  );
});

describe('An operator', () => {
  test('runs a paused schedule by hand, with keys that no due time has', async () => {
    const { cluster, leader, a, runs, schedule, history, info, taking } = start();
    const { control } = leader;
    schedule(a, { cron: '*/5 * * * * *' }, taking(100));
    await cluster.advanceTo(1000);
    await cluster.now(control.pause('job'));
    await cluster.advanceTo(12_000);
    expect(await info()).toMatchObject({ isPaused: true, next: null });
    const dues = [];
    for (const _ of [1, 2, 3]) dues.push((await cluster.now(control.runNow('job'))).due.getTime());
    expect(dues).toEqual([12_001, 12_002, 12_002]);
    await cluster.now(control.resume('job'));
    await cluster.advanceTo(16_000);
    expect(runs).toEqual(['12000 2 12001 1', '12100 2 12002 1', '15000 2 15000 1']);
    expect((await history()).map(({ isManual }) => isManual)).toEqual([false, true, true]);
    expect((await cluster.now(control.runNow('job'))).key).toBe('job@1970-01-01T00:00:16.001Z');
  });

  test('cancels a run in progress by its key, and one that waits', async () => {
    const { cluster, leader, a, schedule, history, info } = start();
    const { control } = leader;
    const handle = schedule(a, { retries: 1 }, untilAborted);
    await cluster.advanceTo(5100);
    expect(await cluster.now(control.cancel('job', 'job@1970-01-01T00:00:06.000Z'))).toBeNull();
    expect(await cluster.now(control.cancel('job', KEY))).toEqual({
      key: KEY,
      due: new Date(5000),
    });
    expect(await cluster.now(control.cancel('job'))).toBeNull();
    await cluster.now(handle.stop());
    await cluster.now(control.runNow('job'));
    await cluster.now(control.cancel('job'));
    expect(await history()).toMatchObject([
      {
        due: new Date(5100),
        attempt: 1,
        outcome: 'cancelled',
        isManual: true,
        node: 0,
        startedAt: null,
        durationMs: null,
        host: null,
      },
      {
        due: new Date(5000),
        attempt: 1,
        outcome: 'cancelled',
        isManual: false,
        node: 2,
        durationMs: 100,
        error: null,
      },
    ]);
    expect(await info()).toMatchObject({ waiting: 0, last: { end: 'interrupted' }, nodes: [] });
  });

  test('is told of a run that hangs, from its next due time until it ends', async () => {
    const { cluster, leader, a, schedule } = start();
    schedule(
      a,
      { cron: '5 * * * * *', ttlMs: 30_000 },
      run => run.key === KEY && untilAborted(run),
    );
    const reports = () => [
      a.schedules.alarms.length,
      leader.schedules.problems.all().map(({ name, run }) => `${name} ${run}`),
    ];
    await cluster.advanceTo(64_000);
    expect(reports()).toEqual([0, []]);
    await cluster.advanceTo(65_000);
    expect(reports()).toEqual([1, [`JOB_HUNG ${KEY}`]]);
    expect(cluster.lines).toEqual([`65000 2 ${a.schedules.alarms[0]}`]);
    await cluster.now(leader.control.cancel('job'));
    await cluster.advanceTo(66_000);
    expect(reports()).toEqual([0, []]);
  });

  test('is told of a schedule without a function after a minute, once, until it is paused or removed', async () => {
    const { cluster, leader, a, b, schedule } = start();
    const handles = ['job', 'other'].map(name => schedule(a, {}, undefined, name));
    await cluster.advanceTo(100);
    for (const handle of handles) void handle.stop();
    await cluster.advanceTo(59_999);
    expect(b.schedules.alarms).toEqual([]);
    await cluster.advanceTo(130_000);
    expect(cluster.lines).toEqual(b.schedules.alarms.map(text => `60000 1 ${text}`));
    expect(b.schedules.problems.all()).toEqual(
      ['job', 'other'].map(subject => ({ name: 'JOB_NOT_RUNNING', subject, detail: '' })),
    );
    await cluster.now(Promise.all([leader.control.pause('job'), leader.control.remove('other')]));
    await cluster.advanceTo(131_000);
    expect([b.schedules.alarms, b.schedules.problems.all()]).toEqual([[], []]);
  });

  test.each(['history', 'runNow', 'cancel', 'pause', 'resume', 'remove'] as const)(
    'can not call %s() for an unknown name',
    async call => {
      const { cluster, leader } = start();
      for (const name of ['job', 1 as never])
        await expect(cluster.now<unknown>(leader.control[call](name))).rejects.toThrow(
          'there is no schedule',
        );
    },
  );
});

describe('A node', () => {
  test.each([
    [undefined, 300, 5100, ['done'], ['is stopping', 'counts as done']],
    [0, 300, 5100, ['interrupted', 'done'], ['drainMs (0 ms)', 'counts as interrupted']],
    [100, 300, 5200, ['interrupted', 'done'], ['drainMs (100 ms)', 'counts as interrupted']],
    [1000, 300, 5300, ['done'], []],
  ])(
    'with a drainMs of %s and a run of %i ms has closed at %i',
    async (drainMs, workMs, closedAt, ends, warnings) => {
      const { cluster, a, b, schedule, outcomes, info, taking } = start(false, { drainMs });
      schedule(a, {}, run => Promise.race([untilAborted(run), taking(workMs)()]));
      schedule(b);
      await cluster.advanceTo(5100);
      const closed = a.close().then(() => cluster.clock.now());
      await cluster.advanceTo(6000);
      expect([await closed, await outcomes()]).toEqual([closedAt, ends]);
      expect(cluster.history('leave')).toEqual(['5100 2 leave']);
      expect((await info()).nodes).toMatchObject([{ id: 3 }]);
      expect(cluster.lines).toEqual(warnings.map(text => expect.stringContaining(text)));
    },
  );

  test.each([
    [undefined, 5100],
    [200, 6300],
  ])(
    'that drains with a drainMs of %s is done at %i, and takes no more runs',
    async (drainMs, drainedAt) => {
      const { cluster, a, runs, schedule, taking } = start(false, { drainMs });
      schedule(a, { cron: '*/5 * * * * *' }, taking(3000));
      await cluster.advanceTo(5100);
      const drained = a.schedules.drain().then(() => cluster.clock.now());
      await cluster.advanceTo(12_000);
      expect([await drained, runs.length]).toEqual([drainedAt, 1]);
    },
  );

  test.each([
    [undefined, 8000],
    [200, 6300],
  ])(
    'with a drainMs of %s stops a function that ignores its signal at %i, and registers it again after its end',
    async (drainMs, stoppedAt) => {
      const { cluster, a, schedule, taking } = start(false, { drainMs });
      const handle = schedule(a, {}, taking(3000));
      expect(() => schedule(a)).toThrow('already registered');
      await cluster.advanceTo(5100);
      const stopped = handle.stop().then(() => cluster.clock.now());
      await cluster.advanceTo(7000);
      expect(() => schedule(a)).toThrow('still stopping');
      await cluster.advanceTo(9000);
      expect(await stopped).toBe(stoppedAt);
      schedule(a);
      await cluster.now(handle.stop());
      expect(cluster.history('register', 'unregister')).toEqual([
        '0 2 register',
        '5100 2 unregister',
        '9000 2 register',
      ]);
    },
  );

  test('that reloads a module replaces the function, and proposes only a changed definition', async () => {
    const { cluster, a, schedule } = start();
    const replaced: string[] = [];
    const calls: string[] = [];
    a.schedules.onReplaced = what => replaced.push(what);
    for (const timeZone of ['UTC', 'UTC', 'Europe/Berlin']) {
      schedule(a, { timeZone }, () => calls.push(timeZone));
      await cluster.clock.advance(100);
    }
    await cluster.advanceTo(6000);
    expect([replaced.length, calls]).toEqual([2, ['Europe/Berlin']]);
    expect(cluster.history('register', 'due')).toEqual([
      '0 2 register',
      '20 1 due',
      '200 2 register',
      '220 1 due',
      '5000 1 due',
    ]);
  });

  test.each([
    ['TIMEOUT', ['0 register', '500 register', '1000 register'], 0],
    ['TOO_LARGE', ['0 register'], 1],
  ] as const)('whose registration fails with %s proposes %j', async (refusal, proposed, errors) => {
    const { cluster, a, schedule } = start();
    a.refusal = refusal;
    schedule(a);
    await cluster.advanceTo(700);
    a.refusal = null;
    await cluster.advanceTo(4000);
    expect([a.proposed, cluster.lines.length]).toEqual([proposed, errors]);
  });

  test('repeats a correction that fails, one at a time', async () => {
    const { cluster, a, schedule } = start();
    const handle = schedule(a);
    await cluster.advanceTo(10);
    a.refusal = 'TIMEOUT';
    void handle.stop();
    await cluster.advanceTo(700);
    a.refusal = null;
    await cluster.advanceTo(4000);
    expect(a.proposed).toEqual([
      '0 register',
      '10 unregister',
      '510 unregister',
      '1010 unregister',
    ]);
  });

  test('with the newest definition rules until it has missed four roll calls, and again when it returns', async () => {
    const { cluster, a, b, schedule, info } = start();
    schedule(a, { cron: '0 1 * * *' });
    await cluster.advanceTo(100);
    schedule(b, { cron: '0 2 * * *' });
    await cluster.advanceTo(200);
    b.setConnected(false);
    await cluster.advanceTo(20_000);
    expect(await info()).toMatchObject({
      cron: '0 2 * * *',
      nodes: [{ cron: '0 1 * * *' }, { cron: '0 2 * * *' }],
    });
    await cluster.advanceTo(40_000);
    expect((await info()).cron).toBe('0 1 * * *');
    expect([cluster.history('rollCall').length, cluster.history('present').length]).toEqual([4, 4]);
    b.setConnected(true);
    await cluster.advanceTo(40_100);
    expect((await info()).cron).toBe('0 2 * * *');
  });

  test('that becomes the leader announces what was missed at once', async () => {
    const { cluster, leader, a, runs, schedule } = start();
    schedule(a, { cron: '*/5 * * * * *', missed: 'run-all' });
    await cluster.advanceTo(100);
    a.schedules.leaderChanged(true);
    leader.kill();
    await cluster.advanceTo(11_000);
    cluster.elect(a);
    await cluster.advanceTo(12_000);
    expect(runs).toEqual(['11020 2 5000 1', '11020 2 10000 1']);
  });

  test('that leads repeats a lost due time twice a second', async () => {
    const { cluster, leader, a, runs, schedule } = start();
    schedule(a);
    await cluster.advanceTo(4000);
    leader.sends = false;
    await cluster.advanceTo(5700);
    leader.sends = true;
    await cluster.advanceTo(7000);
    expect(leader.proposed.filter(one => one.endsWith('due'))).toEqual([
      '20 due',
      '5000 due',
      '5500 due',
      '6000 due',
    ]);
    expect(runs).toEqual(['6000 2 5000 1']);
  });

  test.each([
    [3_000_000, 1],
    [3_700_000, 2],
  ])(
    'that leads, and whose clock is set back by %i ms, has %i runs in the next minute',
    async (backMs, count) => {
      const { cluster, a, runs, schedule } = start();
      cluster.clock.suspend(7_200_000);
      schedule(a, { cron: '5 * * * * *' });
      await cluster.advanceTo(6000);
      cluster.clock.suspend(-backMs);
      await cluster.advanceTo(66_000);
      expect(runs).toHaveLength(count);
    },
  );
});
