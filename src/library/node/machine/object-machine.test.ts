import { serialize } from 'node:v8';
import { expect, test } from 'vitest';
import { checkMachine, checkUpgrade, testCluster } from '../../../verify/testing/index.ts';
import { commandContext } from '../interfaces/command-context.ts';
import { objectMachine } from './object-machine.ts';

const INITIAL = { draws: [] as number[] };
const lottery = () =>
  objectMachine({
    state: INITIAL,
    commands: {
      draw(state, _, { now, random }) {
        state.draws = [now, random(), random()];
        return state.draws;
      },
    },
  });
const draw = { type: 'draw' } as const;

test("a command has its proposer's time and new random numbers, on all nodes and in a replay", async () => {
  await using cluster = await testCluster(3, { machine: lottery });
  const first = await cluster.propose(draw);
  await cluster.tick(1000);
  const now = Math.floor(cluster.now.getTime());
  const second = await cluster.run(cluster.node(2).propose(draw));
  expect(second[0]).toBe(now);
  expect(new Set([...first, ...second]).size).toBe(6);
  await cluster.crash(3);
  await cluster.restart(3);
  for (const node of cluster.nodes)
    expect(await cluster.run(node.read(({ state }) => state.draws))).toEqual(second);
  expect(INITIAL).toEqual({ draws: [] });
});

test('the sequence of random numbers, with which logs are replayed, stays the same', () => {
  const { random } = commandContext({
    index: 7,
    term: 1,
    stamp: { time: 1_800_000_000_000, seed: 5 },
  });
  expect([random(), random()]).toMatchInlineSnapshot(`
    [
      0.40928719729840946,
      0.04909183967721964,
    ]
  `);
});

test.each([{ type: 'toString' }, { type: 'drw' }, {}, null])('%j is refused', async command => {
  await using cluster = await testCluster(1, { machine: lottery });
  await expect(cluster.propose(command as never)).rejects.toMatchObject({
    code: 'REFUSED',
    message: expect.stringContaining('The types are draw.'),
  });
});

test('a command without a stamp has no time', () => {
  expect(() => lottery().apply(draw, { index: 1, term: 1 })).toThrow('has no time');
});

test.each([
  [{ state: 0, commands: { a() {} } }, 'state is 0'],
  [{ state: { at: new URL('a:b') }, commands: { a() {} } }, 'plain data'],
  [{ state: {}, commands: {} }, 'commands is'],
  [{ state: {}, commands: { a: 1 } }, 'commands.a is 1'],
  [{ state: {}, commands: { async a() {} } }, 'commands.a is async'],
  [{ state: {}, command: { a() {} } }, 'Did you mean commands'],
])('wrong options are refused: %#', (options, message) => {
  expect(() => objectMachine(options as never)).toThrow(message);
});

test('checkMachine() and checkUpgrade() supply the context', { timeout: 60_000 }, async () => {
  let draws = 0;
  const to = () =>
    objectMachine({
      state: { last: [] as number[] },
      commands: {
        draw(state, _, { now, random }) {
          draws += 1;
          return (state.last = [now, random(), random()]);
        },
      },
      commandVersion: 2,
      snapshotReadableFrom: 2,
      migrate: saved => ({ last: saved.last ?? saved.draws }),
    });
  await checkMachine({ create: to, command: () => draw }, { seeds: 1, plan: { durationMs: 3000 } });
  expect(draws).toBeGreaterThan(0);
  const result = await checkUpgrade({ from: lottery, to, command: () => draw }, { seeds: 2 });
  expect(result).toEqual({ canRollBack: false });
});

test('the sequence for a seed of 128 bits stays the same too, and depends on all of it', () => {
  const numbers = (last: number) => {
    const stamp = { time: 1, seed: 5, extraSeed: [6, 7, last] } as const;
    return Array.from({ length: 5 }, commandContext({ index: 7, term: 1, stamp }).random);
  };
  expect(numbers(8)).toMatchInlineSnapshot(`
    [
      0.5094220624667586,
      0.8873015445472361,
      0.6368670021769264,
      0.7545694559854014,
      0.23321931792588735,
    ]
  `);
  expect(numbers(9)[0]).not.toBe(numbers(8)[0]);
});

const bank = () =>
  objectMachine({
    state: { accounts: new Map([['ann', { cents: 100 }]]) },
    commands: {
      move({ accounts }, { to, serializes }: { to: string; serializes?: boolean }) {
        accounts.get('ann')!.cents -= 30;
        if (serializes) serialize(accounts);
        if (!accounts.has(to)) throw new Error(`there is no account ${to}`);
        accounts.get(to)!.cents += 30;
      },
    },
  });

test.each([
  [true, false],
  [true, true],
  [false, false],
])(
  'a command that throws (upgrade finished: %s, without its proxies: %s) changes nothing, also in a replay',
  async (finishUpgrade, serializes) => {
    await using cluster = await testCluster(3, { machine: bank, ...({ finishUpgrade } as object) });
    await cluster.crash(2);
    // A node that has just started does not know the cluster's format yet.
    await cluster.restart(2);
    const refused = cluster.node(2).propose({ type: 'move', to: 'bob', serializes }, { key: 'k' });
    await expect(cluster.run(refused)).rejects.toThrow('there is no account bob');
    await cluster.propose({ type: 'move', to: 'ann', serializes });
    await cluster.crash(3);
    await cluster.restart(3);
    for (const node of cluster.nodes)
      expect(await cluster.run(node.read(({ state }) => state.accounts.get('ann')))).toEqual({
        cents: 100,
      });
  },
);

test('a command of an entry before cluster format 13 keeps the changes before its throw', () => {
  const machine = bank();
  const context = { index: 1, term: 1, stamp: { time: 1, seed: 5 } };
  expect(() => machine.apply({ type: 'move', to: 'bob' }, context)).toThrow('no account');
  expect(machine.state.accounts.get('ann')).toEqual({ cents: 70 });
});

test("a command's helper that uses `machine.state` works on the command's own state", async () => {
  const shop = () => {
    const sell = (item: object) => machine.state.sold.push(item);
    const total = (): number => machine.state.total;
    const machine = objectMachine({
      state: { total: 0, stock: [{ id: 1 }, { id: 2 }], sold: [] as object[] },
      commands: {
        sell(state): number {
          state.total += 5;
          sell(state.stock.pop()!);
          if (total() > 5) throw new Error('over the limit');
          return total();
        },
      },
    });
    return machine;
  };
  await using cluster = await testCluster(1, { machine: shop });
  expect(await cluster.propose({ type: 'sell' })).toBe(5);
  await expect(cluster.propose({ type: 'sell' })).rejects.toThrow('over the limit');
  expect(await cluster.read(({ state }) => structuredClone(state))).toEqual({
    total: 5,
    stock: [{ id: 1 }],
    sold: [{ id: 2 }],
  });
});
