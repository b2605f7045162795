import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import { Deposed } from '../state/page-writer.ts';
import { Gate } from './gate.ts';

// The test ends batches and confirmations in any order, and knows when each one began.
test.each([1, 2, 3].flatMap(seed => [false, true].map(settles => ({ seed, settles }))))(
  'a piece passes only after its writes and a round that began after its request: seed $seed, events $settles',
  async ({ seed, settles }) => {
    const dice = new Dice(seed);
    const state = { time: 0, written: 0, taken: 0, replicated: 0, confirmedSince: -1 };
    const running: (() => void)[] = [];
    const later = () => new Promise<void>(resolve => running.push(resolve));
    const round = async (ended: () => void = () => {}) => {
      const begunAt = ++state.time;
      await later();
      state.confirmedSince = Math.max(state.confirmedSince, begunAt);
      ended();
    };
    // Callers share a wait until it begins, and a write shows only after a later wait.
    let seen = 0;
    let open = null as Promise<void> | null;
    const awaitEvents = async () => {
      await later();
      open = null;
      const { written } = state;
      await later();
      seen = Math.max(seen, written);
    };
    const changes = {
      ...(settles && { sharedLook: () => (open ??= awaitEvents()) }),
      get hasChanges() {
        return (settles ? seen : state.written) > state.taken;
      },
      take: () => [] as never,
    };
    async function write(): Promise<boolean> {
      const { written, taken } = state;
      state.taken = written;
      if (written > taken) await round(() => (state.replicated = written));
      return written > taken;
    }
    const writer = { write, tidy: async () => {}, isTidy: true };
    const gate = new Gate({ changes, writer, confirm: round, ended: new AbortController() });

    const arrived: { ticket: number; at: number }[] = [];
    const passed: Promise<boolean>[] = [];
    const steps = [
      () => arrived.push({ at: ++state.time, ticket: gate.arrive(dice.chance(0.5)) }),
      () => dice.chance(0.3) && state.written++,
      () => running.splice(dice.between(0, running.length - 1), 1)[0]?.(),
      () => {
        const { ticket, at } = dice.pick(arrived.slice(-3));
        const { written } = state;
        const isSafe = () => state.replicated >= written && state.confirmedSince > at;
        passed.push(gate.pass(ticket)?.then(isSafe) ?? Promise.resolve(isSafe()));
      },
    ];
    steps[0]!();
    for (let i = 0; i < 1500 || running.length > 0; i++) {
      (i < 1500 ? dice.pick(steps) : steps[2]!)();
      await settle();
    }
    expect(await Promise.all(passed)).not.toContain(false);
  },
);

/** The test ends each step of the writer and each confirmation by hand. */
function manual() {
  const steps: { readonly name: string; end(): void; fail(error: Error): void }[] = [];
  const step = <T>(name: string, result: T) =>
    new Promise<T>((resolve, fail) => steps.push({ name, end: () => resolve(result), fail }));
  const changes = {
    hasChanges: false,
    take: () => void (changes.hasChanges = false),
    rescan: () => void (changes.hasChanges = true),
  };
  const writer = {
    isTidy: true,
    hasPart: true,
    write: (_: unknown, alongside?: unknown) => step(alongside ? 'first' : 'write', writer.hasPart),
    tidy: () => step('tidy', undefined),
  };
  const ended = new AbortController();
  const gate = new Gate({
    changes,
    writer,
    ended,
    confirm: () => step('confirm', undefined),
  } as never);
  /** Ends the oldest step, and resolves to the names of those that run then. */
  const next = async () => {
    steps.shift()?.end();
    await settle();
    return steps.map(({ name }) => name).join();
  };
  return { gate, changes, writer, ended, steps, next };
}

test('a batch confirms the requests before it, and one without a part does not', async () => {
  for (const hasPart of [true, false]) {
    const { gate, changes, writer, next } = manual();
    Object.assign(writer, { hasPart });
    const ticket = gate.arrive(false);
    changes.hasChanges = true;
    const passed = gate.pass(ticket);
    expect([await next(), await next()]).toEqual([hasPart ? '' : 'confirm', '']);
    await passed;
    expect([gate.pass(ticket), gate.pass()]).toEqual([null, null]);
  }
});

test('an eager request begins its confirmation at once, and later ones share the next', async () => {
  const { gate, steps, next } = manual();
  const tickets = [gate.arrive(true), gate.arrive(true), gate.arrive(true)];
  expect([steps.length, await next(), gate.pass(tickets[0])]).toEqual([1, 'confirm', null]);
  expect([await next(), gate.pass(tickets[2])]).toEqual(['', null]);
});

test('only the first batch changes the roster, and batches take turns with deletions', async () => {
  const { gate, changes, writer, steps, next } = manual();
  const opened = gate.open(roster => roster);
  writer.isTidy = false;
  expect([steps[0]!.name, await next(), await opened, await next()]).toEqual([
    'first',
    'tidy',
    undefined,
    'tidy',
  ]);
  changes.hasChanges = true;
  const passed = [gate.pass(), gate.pass()];
  writer.isTidy = true;
  expect([steps.length, await next(), await next()]).toEqual([1, 'write', '']);
  await Promise.all(passed);
  const last = gate.passLast();
  expect([steps[0]!.name, await next(), await last]).toEqual(['write', '', undefined]);
});

test.each(['write', 'confirm', 'look'])(
  'rule epoch-end: after a failed %s, nothing passes',
  async name => {
    const { gate, changes, ended, steps } = manual();
    const error = name === 'confirm' ? new Deposed() : new Error('failed');
    changes.hasChanges = name === 'write';
    const waiting = gate.pass(gate.arrive(false));
    if (name === 'look') {
      Object.defineProperty(changes, 'hasChanges', {
        get() {
          throw error;
        },
      });
      await expect(gate.pass()).rejects.toBe(error);
    } else steps[0]!.fail(error);
    await expect(waiting).rejects.toBe(error);
    await expect(gate.pass()).rejects.toBe(error);
    await expect(gate.open(roster => roster)).rejects.toBe(error);
    expect([ended.signal.reason, gate.isDeposed]).toEqual([error, name === 'confirm']);
  },
);
