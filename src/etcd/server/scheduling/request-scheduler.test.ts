import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ALL_CALLERS, type Caller, RequestScheduler, type Step } from './request-scheduler.ts';

/** Time passes by work alone. */
function setup() {
  let nowMs = 1;
  const turns: (() => void)[] = [];
  const timers: (() => void)[] = [];
  const work = new RequestScheduler({
    now: () => nowMs,
    nextTurn: run => turns.push(run),
    later: run => timers.push(run),
  });
  /** The time that the work of one turn took. */
  const turn = (): number => {
    const before = nowMs;
    for (const run of turns.splice(0)) run();
    return nowMs - before;
  };
  const spend = (ms: number) => {
    nowMs += ms;
  };
  return { work, turn, spend, timers, turns };
}

const caller = (): Caller & { isHeldUp: boolean } => ({ isHeldUp: false });

/** A job of so many steps of half a millisecond; `log` gets its name at each. */
function job(name: string, steps: number, log: string[], spend: (ms: number) => void): Step {
  let left = steps;
  const step: Step = () => {
    spend(0.5);
    log.push(name);
    left -= 1;
    return left > 0 ? step : null;
  };
  return step;
}

describe('the work of a turn', () => {
  test('is bounded for all callers and jobs together', () => {
    const { work, turn, spend } = setup();
    const log: string[] = [];
    for (let i = 0; i < 1500; i++) work.runJob(caller(), job(`${i}`, 20, log, spend));
    const longest = Math.max(...Array.from({ length: 50 }, turn));
    expect(longest).toBeGreaterThan(0);
    expect(longest).toBeLessThanOrEqual(8.5);
  });

  test('is bounded for requests that come all at once, and none is lost', () => {
    const { work, turn, spend } = setup();
    const greedy = caller();
    const modest = caller();
    const done: string[] = [];
    const ask = (who: Caller, name: string) => {
      const run = () => {
        spend(1);
        done.push(name);
      };
      if (work.hasTimeFor(who)) run();
      else work.enqueue(who, run);
    };
    for (let i = 0; i < 5000; i++) ask(greedy, 'greedy');
    expect(done.length).toBe(8);
    ask(modest, 'modest');
    expect(turn()).toBeLessThanOrEqual(8);
    expect(done.indexOf('modest')).toBeLessThanOrEqual(10);
    while (work.waiting > 0) expect(turn()).toBeLessThanOrEqual(8);
    expect(done.length).toBe(5001);
  });

  test('is bounded together with what comes later in the same turn', () => {
    const { work, turn, spend } = setup();
    const log: string[] = [];
    for (let i = 0; i < 30; i++) work.runJob(caller(), job('early', 1, log, spend));
    // The first 16 were done at once; this takes 7 of the next 8 milliseconds.
    expect(turn()).toBe(7);
    for (let i = 0; i < 30; i++) work.runJob(caller(), job('late', 1, log, spend));
    expect(log.filter(name => name === 'late')).toHaveLength(2);
    while (work.waiting > 0) turn();
    expect(log).toHaveLength(60);
    // The next turn has all of its time again.
    turn();
    expect(work.hasTimeFor(caller())).toBe(true);
  });

  test('is short for long jobs beside writes, but as long as all else took', () => {
    const { work, turn, spend } = setup();
    work.runJob(caller(), job('list', 100, [], spend));
    expect(turn()).toBe(8);
    work.isWriting = () => true;
    expect(turn()).toBe(0.5);
    spend(3);
    expect(turn()).toBe(3);
  });

  test('has few steps beside writes, however quick they are', () => {
    const { work, turn, spend } = setup();
    const log: string[] = [];
    work.isWriting = () => true;
    work.runJob(
      caller(),
      job('cached list', 100, log, () => {}),
    );
    turn();
    log.length = 0;
    turn();
    expect(log).toHaveLength(1);
    spend(1);
    turn();
    expect(log).toHaveLength(5);
  });

  test('gives quick jobs of one step their whole share beside writes', () => {
    const { work, turn, spend } = setup();
    work.isWriting = () => true;
    const sendEvent = () => {
      spend(1 / 32);
      return null;
    };
    for (let stream = 0; stream < 2000; stream++) work.runJob(caller(), sendEvent);
    turn();
    const before = work.waiting;
    spend(2);
    turn();
    expect(before - work.waiting).toBe(64);
  });

  test.each([
    { isWriting: false, quickSteps: 8 },
    { isWriting: true, quickSteps: 2 },
  ])(
    'is half for the job of all callers, however many others wait (writes: $isWriting)',
    ({ isWriting, quickSteps }) => {
      const { work, turn, spend } = setup();
      const log: string[] = [];
      work.isWriting = () => isWriting;
      const quickly = () => spend(1 / 16);
      for (let i = 0; i < 2000; i++) work.runJob(caller(), job('own', 100, log, quickly));
      work.runJob(ALL_CALLERS, job('all', 50, log, spend));
      log.length = 0;
      while (log.length < 1000) expect(turn()).toBeLessThanOrEqual(8.5);
      const halves = ['all', ...Array(quickSteps).fill('own')];
      expect(log.slice(0, 50 * halves.length)).toEqual(Array(50).fill(halves).flat());
    },
  );

  test('is all for the job of all callers when no other can run', () => {
    const { work, turn, spend } = setup();
    const log: string[] = [];
    work.runJob({ isHeldUp: true }, job('slow', 1, log, spend));
    work.runJob(ALL_CALLERS, job('all', 20, log, spend));
    expect([turn(), turn(), turn()]).toEqual([8, 1.5, 0]);
    expect(log).toEqual(Array(20).fill('all'));
  });

  test('goes around the callers, and of one caller one job after another', () => {
    const { work, turn, spend } = setup();
    const log: string[] = [];
    const a = caller();
    const b = caller();
    spend(0);
    work.runJob(a, job('a1', 40, log, spend));
    work.runJob(a, job('a2', 3, log, spend));
    work.runJob(b, job('b', 3, log, spend));
    while (work.waiting > 0) turn();
    expect(log.lastIndexOf('b')).toBeLessThan(10);
    expect(log.indexOf('a2')).toBeGreaterThan(log.lastIndexOf('a1'));
  });

  test('leaves out who does not read its answers, except for what has begun', () => {
    const { work, turn, spend, timers, turns } = setup();
    const log: string[] = [];
    const slow = caller();
    work.runJob(slow, job('begun', 3, log, spend));
    work.runJob(slow, job('next', 3, log, spend));
    slow.isHeldUp = true;
    turn();
    turn();
    expect(log).toEqual(['begun', 'begun', 'begun']);
    // Nothing spins while it waits.
    expect([turns.length, timers.length]).toEqual([0, 1]);
    slow.isHeldUp = false;
    timers[0]!();
    turn();
    expect(log.slice(3)).toEqual(['next', 'next', 'next']);
  });
});

// A service that schedules its own work escapes the budget: thousands of such jobs make one long turn.
test('nothing in the services takes turns of its own', () => {
  const folder = join(import.meta.dirname, '..');
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const own = files.filter(name => {
    if (!/^[^.]+\.ts$/.test(name)) return false;
    return /\b(setImmediate|nextTurn|endOfTurn)\b/.test(readFileSync(join(folder, name), 'utf8'));
  });
  // One job in all, whatever clients ask for: it removes what compactions have hidden.
  // And a restore at an empty start, which ends before any client is served.
  // The host and the server only supply the clocks.
  expect(own.filter(name => !/(sweeper|location|system-host|server)\.ts$/.test(name))).toEqual([
    join('scheduling', 'request-scheduler.ts'),
  ]);
});

test('work that throws is reported and dropped, and the work after it runs', () => {
  const turns: (() => void)[] = [];
  const work = new RequestScheduler({ now: () => 1, nextTurn: run => turns.push(run), later() {} });
  const seen: string[] = [];
  const caller = { isHeldUp: false };
  const failing = (name: string) => () => {
    throw new Error(name);
  };
  work.onError = error => seen.push((error as Error).message);
  work.runJob(caller, failing('first step'));
  work.runJob(caller, () => failing('later step'));
  work.enqueue(caller, failing('request'));
  work.enqueue(caller, () => seen.push('next'));
  turns.shift()!();
  expect([seen, work.waiting]).toEqual([['first step', 'request', 'next', 'later step'], 0]);
});
