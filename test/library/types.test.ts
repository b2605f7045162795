// Compile-time checks of the public types. `tsc` reports a failure; the functions are never called.

import type { FastifyInstance } from 'fastify';
import { expectTypeOf, test } from 'vitest';
import {
  type AnyStateMachine,
  type CommandOf,
  createNode,
  devCluster,
  type InstanceNodeOptions,
  type KontikiNode,
  type NodeOptions,
  type NoMachine,
  objectMachine,
  type Readiness,
  type ResultOf,
  type StateMachine,
} from '../../src/library/entry/index.ts';
import type {} from '../../src/library/frameworks/fastify.ts';
import { testCluster } from '../../src/verify/testing/index.ts';

const rest = { snapshot: () => null, restore() {} };
const instance = {} as Omit<InstanceNodeOptions<NoMachine>, 'machine' | 'codecs' | 'onYield'>;
const named = {} as Omit<NodeOptions<NoMachine>, 'machine' | 'codecs'>;

test('an async apply() is a type error', () => {
  const machine = { ...rest, apply: async (step: number) => step };
  const silent = { ...rest, async apply() {} };
  expectTypeOf(() => [
    // @ts-expect-error
    createNode({ ...instance, machine }),
    // @ts-expect-error
    createNode({ ...named, machine: silent }),
    // @ts-expect-error
    devCluster(1, { machine: () => machine }),
    // @ts-expect-error
    testCluster(1, { machine: () => machine }),
  ]).toBeFunction();
});

test('generic, untyped and inline machines still compile', () => {
  expectTypeOf(async () => {
    const inline = await createNode({
      ...named,
      machine: { ...rest, apply: (step: number, { index }) => step + index },
    });
    expectTypeOf(inline.propose(1)).toEqualTypeOf<Promise<number>>();
    const dev = await devCluster(1, {
      machine: () => ({ ...rest, apply: (step: number, { index }) => step + index }),
    });
    expectTypeOf(dev.propose(1)).toEqualTypeOf<Promise<number>>();
    return [
      <M extends AnyStateMachine>(all: NodeOptions<M>): Promise<KontikiNode<M>> => createNode(all),
      <M extends AnyStateMachine>(machine: () => M) => devCluster(1, { machine }),
      <C, R, S>(machine: StateMachine<C, R, S>) => createNode({ ...instance, machine }),
      (machine: StateMachine<string, unknown, null>) => createNode({ ...named, machine }),
      createNode({ ...named, machine: { ...rest, apply: (text: string) => JSON.parse(text) } }),
      createNode({ ...named, machine: JSON.parse('') }),
      createNode({ ...named, machine: { ...rest, apply() {} } }),
      createNode({ ...named, machine: { ...rest, apply: () => ({ id: 1, done: true }) } }),
    ];
  }).toBeFunction();
});

test('each command of an objectMachine() has its own fields and result', () => {
  const machine = () =>
    objectMachine({
      state: { seats: new Map<string, string>() },
      commands: {
        book(state, { seat, owner }: { seat: string; owner: string }, { now }) {
          state.seats.set(seat, owner);
          return { seat, now };
        },
        count: state => state.seats.size,
        clear(state) {
          state.seats.clear();
        },
        draw: (_, __, { random }) => random() < 0.5,
      },
    });
  const book = { type: 'book', seat: '7A', owner: 'Ada' } as const;
  type Booked = Promise<{ seat: string; now: number }>;
  expectTypeOf(async () => {
    const node = await createNode({ ...named, machine: machine() });
    expectTypeOf(node.propose({ ...book }, { key: undefined })).toEqualTypeOf<Booked>();
    expectTypeOf(node.propose({ type: 'count' })).toEqualTypeOf<Promise<number>>();
    expectTypeOf(node.propose({ type: 'clear' })).toEqualTypeOf<Promise<void>>();
    expectTypeOf(node.session().propose({ type: 'draw' })).toEqualTypeOf<Promise<boolean>>();
    expectTypeOf((await devCluster(1, { machine })).propose(book)).toEqualTypeOf<Booked>();
    expectTypeOf((await testCluster(1, { machine })).propose(book)).toEqualTypeOf<Booked>();
    expectTypeOf(node.read(({ state }) => state.seats.size)).toEqualTypeOf<Promise<number>>();
    // @ts-expect-error
    node.propose({ type: 'book', seat: '7A' });
    // @ts-expect-error
    node.propose({ type: 'book', seat: '7A', owner: 'Ada', meal: true });
    // @ts-expect-error
    node.propose({ type: 'cancel' });
  }).toBeFunction();
});

test('the results of other machines keep their types, also in generic code', () => {
  type Typed = StateMachine<{ type: 'a' } | { type: 'b' }, number | string, null>;
  expectTypeOf((node: KontikiNode<Typed>) => node.propose({ type: 'a' })).returns.toEqualTypeOf<
    Promise<number | string>
  >();
  expectTypeOf([
    <M extends AnyStateMachine>(
      node: KontikiNode<M>,
      command: CommandOf<M>,
    ): Promise<ResultOf<M>> => node.propose(command),
    <C, R>(node: KontikiNode<StateMachine<C, R, null>>, command: C): Promise<R> =>
      node.session().propose(command),
    (): Pick<KontikiNode<Typed>, 'propose'> => ({ propose: async ({ type }) => type.length }),
    (node: KontikiNode<Typed>): KontikiNode<AnyStateMachine> => node,
  ]).toBeArray();
});

test('a test double of propose() can narrow its command', () => {
  type Command = { type: 'add'; n: number } | { type: 'reset' };
  const double: Pick<KontikiNode<StateMachine<Command, number, number>>, 'propose'> = {
    propose: async command => (command.type === 'add' ? command.n : 0),
  };
  expectTypeOf(double.propose({ type: 'reset' })).toEqualTypeOf<Promise<number>>();
});

test("the plugin adds its decorations to Fastify's types", () => {
  expectTypeOf<FastifyInstance['kontiki']>().toEqualTypeOf<KontikiNode<AnyStateMachine>>();
  expectTypeOf<FastifyInstance['kontikiReadiness']>().toEqualTypeOf<Readiness>();
});

test('a node without a state machine has a plain type', () => {
  expectTypeOf(() => createNode(instance)).returns.toEqualTypeOf<Promise<KontikiNode>>();
  expectTypeOf(async () =>
    (await devCluster(1, { logger: console })).node(1),
  ).returns.toEqualTypeOf<Promise<KontikiNode>>();
  expectTypeOf(async () => (await testCluster(3)).node(1)).returns.toEqualTypeOf<
    Promise<KontikiNode>
  >();
});
