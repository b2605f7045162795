// Random commands on a draft, against the same commands on a plain copy of the state.

import { isDeepStrictEqual, types } from 'node:util';
import { serialize } from 'node:v8';
import { expect, test } from 'vitest';
import { Dice } from '../../../../../test/support/dice.ts';
import { seedRange } from '../../../../../test/support/proof.ts';
import { seedsIn } from '../../../../../test/support/storm-seeds.ts';
import { jsonTextOf } from '../../../../core/base/json-codec.ts';
import { RUN_DIRECTLY } from '../../interfaces/command-context.ts';
import { runOnDraft } from './draft.ts';

// biome-ignore lint/suspicious/noExplicitAny: the commands work on values of every shape.
type Any = any;

const KEYS = ['a', 'b', 'c', 'd', '2', '1'];
const SCANS = [
  'find',
  'findLast',
  'filter',
  'findIndex',
  'some',
  'every',
  'map',
  'forEach',
] as const;

function create(r: Dice, depth: number): Any {
  const some = () => Array.from({ length: r.between(0, 3) }, () => create(r, depth - 1));
  const entries = () => some().map(value => [r.pick(KEYS), value] as const);
  const leaves = [
    () => r.between(0, 4),
    () => new Date(r.between(0, 8)),
    () => Uint8Array.of(r.between(0, 8), 1),
  ];
  const containers = [
    some,
    () => Object.fromEntries(entries()),
    () => new Map(entries()),
    () => new Set(some()),
  ];
  return r.pick<() => Any>(depth <= 0 || r.chance(0.2) ? leaves : containers)();
}

const childrenOf = (at: Any): Any[] =>
  at instanceof Map || at instanceof Set ? [...at.values()] : Object.values(at);
const isLeaf = (at: Any) => typeof at !== 'object' || at instanceof Date || ArrayBuffer.isView(at);

/** The codec asks a map or set for its type, which would end the attempt, so it gets a clone. */
const textOf = (value: Any) => jsonTextOf(structuredClone(value));

/** One operation on a random part of the state. Returns what it has seen. */
function step(state: Any, r: Dice): unknown {
  let at = state;
  while (!isLeaf(at) && r.chance(0.7)) {
    const inner = childrenOf(at).filter(child => typeof child === 'object');
    if (inner.length === 0) break;
    at = r.pick(inner);
  }
  const key = r.pick(KEYS);
  const i = r.between(0, 6) - 2;
  const value = create(r, 2);
  if (at instanceof Date) return at.setTime(i);
  if (at instanceof Uint8Array) return (at[0] = i);
  const first = () => childrenOf(at)[0] ?? 0;
  if (Array.isArray(at))
    return r.pick<() => unknown>([
      () => at.push(value, 1),
      () => at.unshift(value),
      () => at.pop(),
      () => at.shift(),
      () => at.splice(i),
      () => at.splice(i, r.between(0, 2), value),
      () => at.reverse(),
      () => at.sort((a: Any, b: Any) => (textOf(a) < textOf(b) ? -1 : 1)),
      () => (at.length = Math.min(at.length, Math.abs(i))),
      () => (at[Math.min(at.length, Math.abs(i))] = value),
      () => at.push({ moved: [at.shift() ?? 0] }),
      () => [at.push(value), at.indexOf(value), at.includes(first()), at.at(-1) === value],
      () => at.filter((_: Any, n: number) => n !== i).concat(at),
      () => {
        // The callback and the caller change the elements that they get.
        const change = (inner: Any) => !isLeaf(inner) && textOf(step(inner, r) ?? null);
        const visit = (inner: Any, n: number, all: Any) =>
          [change(inner), all[n] === inner && all === at && n >= i][1];
        const result = (at as Any)[r.pick(SCANS)](visit);
        return [
          [result ?? 0].flat().map(inner => change(inner ?? 0)),
          at.some((inner: Any) => inner === first()),
        ];
      },
    ])();
  if (at instanceof Map)
    return r.pick<() => unknown>([
      () => at.set(key, value).get(key) === value,
      () => [at.delete(key), at.size, at.has(key)],
      () => at.clear(),
      () => (at as Any).getOrInsert(key, value),
      () => (at as Any).getOrInsertComputed(key, () => value),
      () => at.set(key, new Map([...at].slice(0, 1).map(([k, v]) => [k, at.delete(k) && v]))).size,
      () => at.forEach((inner: Any, k: Any) => void (typeof inner === 'number' && at.delete(k))),
      () => [...at.keys().take(2)],
    ])();
  if (at instanceof Set)
    return r.pick<() => unknown>([
      () => at.add(value).has(value),
      () => [at.has(first()), at.delete(first()), at.size],
      () => [first()].map(inner => at.delete(inner) && at.add(inner).size),
      () => at.union(new Set([i])),
      () => [...at.entries()],
    ])();
  return r.pick<() => unknown>([
    () => (at[key] = value) === at[key],
    () => [delete at[key], key in at, Object.hasOwn(at, key), 'toString' in at],
    () => [at[key] ?? 0].map(inner => delete at[key] && (at[r.pick(KEYS)] = { inner })),
    () => Object.assign(at, { [key]: value }),
    () => ({ ...at }),
  ])();
}

function hasProxy(value: Any): boolean {
  return types.isProxy(value) || (!isLeaf(value) && childrenOf(value).some(hasProxy));
}

test.each(seedsIn(seedRange({ ci: '1', proof: '1-200' })))(
  'a command sees and does what it would on a plain state, and one that throws changes nothing, seed %i',
  seed => {
    for (let round = 0; round < 100; round++) {
      const dice = (n: number) => new Dice(100_000 * seed + 100 * round + n);
      const [state, model] = [0, 1].map(() => ({ a: create(dice(0), 3), b: [create(dice(1), 3)] }));
      for (let n = 2; n < 12; n++) {
        const run = (on: object, seen: string[], r = dice(n)) => {
          for (let left = r.between(0, 11); left > 0; left--)
            seen.push(textOf(step(on, r) ?? null));
          return [on];
        };
        const seen: string[] = [];
        const expected: string[] = [];
        if (n % 3 === 0) {
          run(structuredClone(model!), expected);
          const refuse = (on: object) => {
            run(on, seen);
            throw new Error('no');
          };
          expect(() => runOnDraft(state!, refuse)).toThrow('no');
        } else {
          run(model!, expected);
          expect((runOnDraft(state!, on => run(on, seen)) as object[])[0]).toBe(state);
        }
        expect([seen, jsonTextOf(state), hasProxy(state)]).toEqual([
          expected,
          jsonTextOf(model),
          false,
        ]);
      }
    }
  },
);

test('a change within a frozen object is taken back too', () => {
  const state = { plan: Object.freeze({ users: ['ann'] }), chosen: {} };
  const refuse = (on: typeof state) => {
    on.plan.users.push('bob');
    throw new Error('no');
  };
  expect(() => runOnDraft(state, refuse)).toThrow('no');
  runOnDraft(state, on => (on.chosen = on.plan));
  expect(state.plan.users).toEqual(['ann']);
  expect(state.chosen).toBe(state.plan);
});

test('structuredClone() copies what the command sees, so a refusal after it needs no rebuild', () => {
  const state = { users: new Map([['ann', { cents: 1 }]]) };
  const refuse = (on: typeof state) => {
    on.users.get('ann')!.cents = 2;
    const [copy, again] = structuredClone([on, on]);
    expect(copy).toStrictEqual({ users: new Map([['ann', { cents: 2 }]]) });
    expect(again).toBe(copy);
    throw new Error('refused');
  };
  expect(() => runOnDraft(state, refuse)).toThrow('refused');
});

test.each<[string, (state: Any) => unknown]>([
  [
    'a fallback for a failed structuredClone()',
    state => {
      try {
        state.copy = structuredClone(new Error('no', { cause: state.queue }));
      } catch {}
    },
  ],
  ['serialize() of node:v8', state => serialize(state.list)],
  ['a deep comparison of a map', state => isDeepStrictEqual(state.queue, new Map())],
  ['a deep comparison with a map', state => isDeepStrictEqual(new Map(), state.queue)],
  ['Object.freeze()', state => Object.freeze(state.list)],
  ['a frozen object that holds a part of the state', state => Object.freeze([state.list])],
  ['an instance of a class', state => (state.url = new URL('http://a'))],
  ['a TypeError', state => state.missing.field],
  [
    'a step whose error it catches',
    state => {
      try {
        Object.defineProperty(state, 'x', { value: 1 });
      } catch {}
    },
  ],
  [
    'emptying a large map from its start',
    ({ queue }) => {
      while (queue.size > 0) queue.delete(queue.keys().next().value);
    },
  ],
])('a command with %s is left to a direct run, with the state unchanged', (_, command) => {
  const state = { list: [1], queue: new Map(Array.from({ length: 2000 }, (_, i) => [i, i])) };
  const before = structuredClone(state);
  const clone = structuredClone;
  let thrown: unknown;
  try {
    runOnDraft(state, on => on.list.push(2) && command(on));
  } catch (error) {
    thrown = error;
  }
  expect([thrown, state, structuredClone]).toEqual([RUN_DIRECTLY, before, clone]);
});
