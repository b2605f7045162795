// Programs that keep objects of their state beyond a command. The model is the same program on plain objects.

import { expect, test } from 'vitest';
import { jsonTextOf } from '../../../../core/base/json-codec.ts';
import { testCluster } from '../../../../verify/testing/index.ts';
import type { Stamp } from '../../formats/stamp.ts';
import { RUN_DIRECTLY } from '../../interfaces/command-context.ts';
import { objectMachine } from '../object-machine.ts';

// biome-ignore lint/suspicious/noExplicitAny: the commands work on values of every shape.
type Any = any;
type Command = (state: Any, kept: Any) => unknown;

const OLD: Stamp = { time: 1, seed: 1, extraSeed: [1, 2, 3] };
const NEW: Stamp = { ...OLD, format: 14 };
const REFUSAL = 'kept from an earlier command';

const initial = (): Any => ({
  user: { cents: 1, address: { city: 'Oslo' } },
  map: new Map([['a', { n: 1 }]]),
  set: new Set([1]),
  list: [{ n: 1 }],
  date: new Date(0),
  bytes: Uint8Array.of(1),
});

/** Changes the objects that it keeps, so that their overlays are in use. */
const keep: Command = (state, kept) => {
  state.user.cents = 2;
  state.map.set('b', { n: 2 });
  state.set.add(2);
  Object.assign(kept, { ...state, state, values: state.map.values(), add: state.set.add });
};
const changeAgain: Command = state => {
  state.user.cents = 3;
  state.map.delete('b');
  state.set.delete(2);
};

function replica() {
  const kept: Any = {};
  const machine = objectMachine({
    state: initial(),
    commands: { run: (state, { command }: { command: Command }) => command(state, kept) },
  });
  const apply = (command: Command, stamp = NEW): unknown => {
    const position = { index: 1, term: 1, stamp };
    const run = (more: object) => machine.apply({ type: 'run', command }, { ...position, ...more });
    try {
      return run({});
    } catch (error) {
      if (error !== RUN_DIRECTLY) throw error;
      return run({ isDirect: true });
    }
  };
  return { kept, apply, text: () => jsonTextOf(machine.state) };
}

test.each<[string, Command]>([
  ['sets a field', (_, { user }) => (user.cents += 5)],
  ['deletes a field', (_, { user }) => delete user.cents],
  ['sets a field further down', (_, { state }) => (state.user.address.city = 'Rome')],
  ['sets a key of a map', (_, { map }) => map.set('c', 1)],
  ['clears a map', (_, { map }) => map.clear()],
  ['calls getOrInsert()', (_, { map }) => map.getOrInsert('c', 1)],
  ['changes a value of a map', (_, { map }) => (map.get('a').n = 5)],
  ['changes a value of an iterator', (_, { values }) => (values.next().value.n = 5)],
  ['deletes from a set', (_, { set }) => set.delete(1)],
  ['calls a method', (_, { add }) => add(7)],
  ['changes an element of an array', (_, { list }) => (list[0].n = 5)],
  ['freezes an object', (_, { user }) => Object.freeze(user)],
  [
    'catches the error',
    (state, { user }) => {
      state.user.address.city = 'Rome';
      try {
        user.cents = 9;
      } catch {}
    },
  ],
])('a command that %s through a kept view fails, whichever entry has kept it', (_, command) => {
  for (const stamp of [OLD, NEW]) {
    const { apply, text } = replica();
    apply(keep, stamp);
    const before = text();
    expect(() => apply(command)).toThrow(REFUSAL);
    expect(text()).toBe(before);
  }
});

test.each<[string, ...Command[]]>([
  ['reads', (_, { user, map, set }) => [user, map.size, [...map], set.size, set.has(2)]],
  ['clones', (_, { state }) => structuredClone(state)],
  ['changes nothing', (_, { user, map, set }) => [(user.cents = 3), map.delete('x'), set.add(1)]],
  ["reads the command's own change", (state, { user }) => ++state.user.cents && user.cents],
  [
    'fills an array that the command has replaced',
    (state, { user }) => (state.user.tags = []) && user.tags.push(1),
  ],
  ['pushes to an array', (_, { list }) => list.push({ n: 2 })],
  ['sets a date and bytes', (_, { date, bytes }) => [date.setTime(5), (bytes[0] = 5)]],
  [
    'stores the object again',
    (state, { user }) => void (delete state.user && (state.moved = { user })),
    state => (state.moved.user.cents += 1),
  ],
  [
    'stores the object again in a direct run',
    (state, { user, list }) => {
      Object.freeze(state.map.get('a'));
      Object.assign(state, { user, list });
    },
    state => [(state.user.cents += 1), (state.list[0] = 1)],
    state => Object.freeze(state.set) && (state.user.cents += 1),
  ],
])('a program that only %s through a kept view works as on plain objects', (_, ...commands) => {
  const { apply, text } = replica();
  const state = initial();
  const kept = {};
  for (const command of [keep, changeAgain, ...commands]) {
    expect(jsonTextOf([apply(command)])).toBe(jsonTextOf([command(state, kept)]));
    expect(text()).toBe(jsonTextOf(state));
  }
});

test('a kept view does not show the changes of a refused command, and a query cannot write through it', () => {
  const { apply, kept } = replica();
  const refused: Command = (...given) => {
    keep(...given);
    throw new Error('no');
  };
  expect(() => apply(refused)).toThrow('no');
  expect([kept.user.cents, kept.map.size]).toEqual([1, 1]);
  expect(() => (kept.user.cents = 5)).toThrow(REFUSAL);
});

const keepPlain: Command = (state, kept) => {
  Object.assign(kept, initial());
  Object.assign(state, kept);
};

test.each<[string, Command]>([
  ['adds to a field', (state, { user }) => [(state.user.cents += 1), (user.cents += 500)]],
  ['sets a field back', (state, { user }) => [(state.user.cents = 5), (user.cents = 1)]],
  ['adds and deletes a field', (state, { user }) => [(state.user.lock = 1), delete user.lock]],
  ['adds and deletes a key', (state, { map }) => state.map.set('b', 1) && map.delete('b')],
  ['adds two keys', (state, { map }) => state.map.set('b', 1) && map.set('c', 1).size],
  ['fills and clears a set', (state, { set }) => state.set.add(2) && set.clear()],
  ['replaces and fills an array', (state, { user }) => (state.user.tags = []) && user.tags.push(1)],
])('a command that %s through the state and a plain kept object loses no write', (_, command) => {
  const { apply, text } = replica();
  const state = initial();
  const kept = {};
  apply(keepPlain);
  keepPlain(state, kept);
  expect([apply(command), text()]).toEqual([command(state, kept), jsonTextOf(state)]);
});

test.each<[string, Command]>([
  ['field', (state, { user }) => delete state.user.cents && (user.cents = 1)],
  [
    'key',
    (state, { map }) => {
      const value = map.get('a');
      state.map.delete('a');
      map.set('a', value);
    },
  ],
])('a command fails if it deletes a %s, and sets it again through a kept object', (_, command) => {
  for (const keeper of [keepPlain, keep]) {
    const { apply } = replica();
    apply(keeper);
    expect(() => apply(command)).toThrow(REFUSAL);
  }
});

test('an entry of cluster format 13 overwrites what it has written through a plain kept object', () => {
  const { apply, text } = replica();
  apply(keepPlain, OLD);
  apply((state, { user }) => [(state.user.cents += 1), (user.cents += 500)], OLD);
  expect(text()).toContain('"cents":2,');
});

test('an entry of cluster format 13 keeps its write in the view', () => {
  const { apply, text } = replica();
  apply(keep, OLD);
  const before = text();
  const deposit: Command = (_, { user }) => (user.cents += 5);
  expect([apply(deposit, OLD), apply(deposit, OLD), text()]).toEqual([7, 12, before]);
});

/** The index has a plain object after signUp() or a restore, and a view after rename(). */
function bank() {
  let index = new Map<string, Any>();
  return objectMachine({
    state: { users: [] as Any[] },
    migrate(state) {
      index = new Map(state.users.map((user: Any) => [user.name, user]));
      return state;
    },
    commands: {
      signUp({ users }, { name }: { name: string }) {
        const user = { name, cents: 10 };
        users.push(user);
        index.set(name, user);
      },
      rename({ users }, { name }: { name: string }) {
        index.set((users[1].name = name), users[1]);
      },
      pay() {
        index.get('ann').cents -= 5;
        index.get('cy').cents += 5;
      },
    },
  });
}

test('the refusal also takes back the writes through plain objects, on all nodes and in a replay', async () => {
  await using cluster = await testCluster(3, { machine: bank });
  for (const name of ['ann', 'bo']) await cluster.propose({ type: 'signUp', name });
  await cluster.propose({ type: 'rename', name: 'cy' });
  await cluster.crash(2);
  // A node that has just started does not know the cluster's format yet.
  await cluster.restart(2);
  await expect(cluster.run(cluster.node(2).propose({ type: 'pay' }))).rejects.toMatchObject({
    code: 'REFUSED',
    message: expect.stringContaining(REFUSAL),
  });
  await cluster.crash(3);
  await cluster.restart(3);
  for (const node of cluster.nodes)
    expect(await cluster.run(node.read(({ state }) => state.users.map(one => one.cents)))).toEqual([
      10, 10,
    ]);
});

test('a replica whose index has plain objects after a restore applies the write, which is reported', async () => {
  const log: string[] = [];
  const write = (text: string) => void log.push(text);
  await using cluster = await testCluster(3, {
    machine: bank,
    logger: { warn: write, error: write },
  });
  for (const name of ['ann', 'bo']) await cluster.propose({ type: 'signUp', name });
  await cluster.propose({ type: 'rename', name: 'cy' });
  await cluster.run(cluster.node(3).read(() => {}));
  await cluster.run(cluster.node(3).close());
  await cluster.restart(3);
  await expect(cluster.run(cluster.node(1).propose({ type: 'pay' }))).rejects.toThrow(REFUSAL);
  await cluster.tick(30_000);
  expect(log.join()).toContain(
    `{"type":"pay"}, this node's state differs from that of other nodes`,
  );
});
