import { expect, test } from 'vitest';
import type { ServerCall } from '../../grpc/calls.ts';
import { systemMemberHost } from '../member/system-host.ts';
import { RequestScheduler } from './request-scheduler.ts';
import { type PendingWrite, WriteAdmission } from './write-admission.ts';

const WAIT_MS_MAX = 30_000;

/** A store that takes `room` writes each time that it is looked at. */
function setup() {
  let now = 0;
  let held = 0;
  const timers: (() => void)[] = [];
  const turns: (() => void)[] = [];
  const work = new RequestScheduler({ now: () => 1, nextTurn: run => turns.push(run), later() {} });
  const store = { room: 0, isOpen: true, done: [] as number[], refused: [] as number[] };
  const clock = { now: () => now, later: (run: () => void) => void timers.push(run) };
  const late = new WriteAdmission(
    work,
    () => store.isOpen,
    clock,
    systemMemberHost.budget.waitingWrites,
  );
  const connection = { isHeldUp: false, holdUnsent() {}, holdWaiting: (n: number) => (held += n) };
  const write = (number: number): PendingWrite => ({
    call: { connection, ended: false } as unknown as ServerCall,
    bytes: 100,
    position: null,
    propose() {
      if (store.room === 0) return late.requeue(this);
      late.done(this);
      store.room -= 1;
      store.done.push(number);
    },
    refuse: () => void store.refused.push(number),
  });
  const pass = (ms: number, room = 0) => {
    now += ms;
    store.room = room;
    for (const run of timers.splice(0)) run();
    while (turns.length > 0) for (const run of turns.splice(0)) run();
  };
  return { late, store, write, pass, held: () => held };
}

test('writes for which there is no room are done later, in their order, and none is refused', () => {
  const { late, store, write, pass, held } = setup();
  for (let i = 0; i < 50; i++) late.submit(write(i));
  expect([late.waiting, held()]).toEqual([50, 5000]);
  for (let i = 0; i < 100 && late.waiting > 0; i++) pass(10, 3);
  expect(store).toMatchObject({ done: Array.from({ length: 50 }, (_, i) => i), refused: [] });
  expect(held()).toBe(0);
});

test('a new write does not pass those that wait', () => {
  const { late, store, write, pass } = setup();
  late.submit(write(1));
  store.room = 1;
  late.submit(write(2));
  expect(store.done).toEqual([]);
  pass(10, 2);
  pass(10, 2);
  expect(store.done).toEqual([1, 2]);
});

test('who has waited for too long is refused, also when nothing is tried', () => {
  const { late, store, write, pass, held } = setup();
  store.isOpen = false;
  late.submit(write(1));
  pass(WAIT_MS_MAX / 2);
  late.submit(write(2));
  pass(WAIT_MS_MAX / 2);
  expect([store.refused, late.waiting]).toEqual([[1], 1]);
  store.isOpen = true;
  pass(10, 1);
  expect([store.done, held()]).toEqual([[2], 0]);
});

test('so many bytes are under way at a time, and the others follow as these are done', () => {
  const { late, store, write, pass } = setup();
  const underWay: PendingWrite[] = [];
  for (let i = 0; i < 100; i++) {
    const large = { ...write(i), bytes: 1024 * 1024 };
    large.propose = () => void underWay.push(large);
    late.submit(large);
  }
  expect(underWay).toHaveLength(8);
  for (let done = 1; done <= 100; done++) {
    late.done(underWay[done - 1]!);
    pass(10);
    expect(underWay).toHaveLength(Math.min(100, 8 + done));
  }
  expect(store.refused).toEqual([]);
});

test('a small write passes large ones that wait, and then they go one at a time', () => {
  const { late, store, write, pass } = setup();
  const underWay: PendingWrite[] = [];
  for (let i = 0; i < 20; i++) {
    const large: PendingWrite = {
      ...write(i),
      bytes: 1024 * 1024,
      propose: () => void underWay.push(large),
    };
    late.submit(large);
  }
  store.room = 1;
  late.submit(write(99));
  expect(store.done).toEqual([99]);
  for (const large of underWay.splice(0)) late.done(large);
  pass(10);
  expect(underWay).toHaveLength(1);
  for (let i = 0; i < 10; i++) pass(10);
  expect(underWay).toHaveLength(8);
});

test('large writes go one at a time until a slow small write is answered, and for a moment after', () => {
  const { late, write, pass } = setup();
  const slow = { ...write(0), propose() {} };
  late.submit(slow);
  for (let i = 0; i < 20; i++) late.submit({ ...slow, bytes: 1024 * 1024 });
  pass(200);
  late.done(slow);
  pass(10);
  expect(late.waiting).toBe(19);
});
