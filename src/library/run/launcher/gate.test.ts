import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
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
    let [seen, open] = [0, null as Promise<void> | null];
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
        const [{ ticket, at }, { written }] = [dice.pick(arrived.slice(-3)), state];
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
