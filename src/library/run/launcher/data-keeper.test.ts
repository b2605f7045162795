import { expect, test, vi } from 'vitest';
import { FORMATS } from '../../run-format/page-tables.ts';
import type { Found } from '../decisions/found-file.ts';
import { EMPTY_ROSTER, type Offer, type Roster, type RosterChange } from '../decisions/roster.ts';
import { Deposed } from '../state/page-writer.ts';
import { DataKeeper, MayHaveCommitted } from './data-keeper.ts';

const NEVER = new AbortController().signal;
const NONE: Found = { kind: 'none', cluster: 0, leftAt: null };
const USERS: Found = { kind: 'foreign', cluster: 0, leftAt: null };
const OWN: Found = { kind: 'own', cluster: 7, leftAt: null };
const EDITED: Found = { kind: 'foreign', cluster: 7, leftAt: { cluster: 7, batch: 5 } };
const ACCESS = { mode: 0o600, uid: 1, gid: 1 };
const FILE: Offer = { kind: 'file', hash: 'hash' };

interface Given {
  readonly found: Found;
  readonly batch: number;
  readonly size?: number;
  readonly offer?: Offer;
  readonly seed?: string;
  readonly file?: object;
}

/** The cluster has the id 7. `steps` has the calls that change the machine or the state. */
function setUp({ found, batch, size = 1, offer, seed, file: more }: Given) {
  const steps: string[] = [];
  const logged: string[] = [];
  const step =
    <T>(name: string, result?: T) =>
    (...args: unknown[]) => {
      const shown = args.filter(one => typeof one !== 'function' && !Object.hasOwn(one!, 'chunk'));
      const texts = shown.map(one => (typeof one === 'object' ? Object.values(one!) : one));
      steps.push([name, ...texts].join(' '));
      return Promise.resolve(result);
    };
  const file = {
    path: '/data',
    isFolder: false,
    find: () => found,
    hash: async () => 'hash',
    access: () => ACCESS,
    hasAllOf: async () => false,
    read: (source: string) => source,
    async move(as: string) {
      steps.push(`move ${as}`);
      found = { ...NONE, cluster: found.cluster };
      return `/${as}`;
    },
    ...Object.fromEntries(
      ['block', 'unblock', 'follow', 'write', 'checkLinks', 'reached'].map(name => [
        name,
        step(name),
      ]),
    ),
    keep: step('keep', '/replaced'),
    leave: step('leave', true),
    ...more,
  };
  const launchers = { 1: { release: '', hasBackups: false, proven: null, offer, replaces: true } };
  const state = {
    pointer: { batch, format: FORMATS.file as number },
    roster: { ...EMPTY_ROSTER, launchers, seed } as Roster,
    async change(change: RosterChange) {
      steps.push('change');
      state.roster = change(state.roster);
    },
  };
  const writer = {
    pointer: state.pointer,
    isInDoubt: false,
    discard: step('discard'),
    async write(source: string, change: RosterChange) {
      steps.push(`replicate ${source}`);
      state.pointer.batch++;
      state.roster = change(state.roster);
    },
  };
  const members = { list: () => [{ id: 1 }, { id: 2 }].slice(0, size) };
  const log = (_: string, text: string) => void logged.push(text);
  const keeper = new DataKeeper({
    node: { id: 1, cluster: 7, members },
    state,
    file,
    log,
  } as never);
  return { keeper, state, writer, steps, logged, prepare: () => keeper.prepare(writer as never) };
}

const TOUCHED = { ...OWN, kind: 'foreign' } as const;
test.each<[string, Given, string[], Offer?]>([
  ['nothing in a new cluster', { found: NONE, batch: 0 }, ['block 0', 'change'], { kind: 'none' }],
  ["the user's file in a new cluster", { found: USERS, batch: 0 }, ['change'], FILE],
  ['a file that it has offered', { found: USERS, batch: 0, offer: FILE }, [], FILE],
  [
    'an earlier cluster',
    { found: { ...OWN, cluster: 6 }, batch: 0 },
    ['change'],
    { kind: 'earlier' },
  ],
  ['nothing', { found: NONE, batch: 5 }, ['block 7', 'follow']],
  ['its own data', { found: OWN, batch: 5 }, ['move ready', 'block 7', 'follow']],
  ["the user's file", { found: USERS, batch: 5 }, ['move found', 'block 7', 'follow']],
  [
    'the first data',
    { found: USERS, batch: 5, seed: 'hash' },
    ['move original', 'block 7', 'follow'],
  ],
  ['data to adopt', { found: EDITED, batch: 5 }, []],
  [
    'its own data with other times',
    { found: TOUCHED, batch: 5, file: { hasOnlyOwn: async () => true } },
    ['move ready', 'block 7', 'follow'],
  ],
])('a check that finds %s', async (_, given, expected, offer) => {
  const { keeper, state, steps, logged } = setUp(given);
  await keeper.check(NEVER);
  expect([steps, state.roster.launchers[1]!.offer]).toEqual([expected, offer]);
  expect(logged).toEqual(
    expected[0] === 'move found' ? [expect.stringContaining('moved to /found')] : [],
  );
});

const ADOPTED = ['replicate /data', 'move ready', 'reached 6'];
test.each<[string, Given, string[], string?]>([
  ['no data', { found: NONE, batch: 0, offer: { kind: 'none' } }, ['block 0']],
  ['the data of the cluster', { found: NONE, batch: 5 }, ['block 7']],
  [
    'its first data',
    { found: USERS, batch: 0, offer: FILE },
    ['checkLinks /data', 'replicate /data', 'move original', 'reached 1'],
    'the original is now /original',
  ],
  [
    'changed data',
    { found: EDITED, batch: 5 },
    ['keep', ...ADOPTED],
    'previous data is in /replaced',
  ],
  [
    'added data',
    { found: EDITED, batch: 5, file: { hasAllOf: async () => true } },
    ADOPTED,
    'adopted',
  ],
  [
    "the application's last writes",
    { found: { ...OWN, leftAt: { cluster: 7, batch: 6 } }, batch: 5 },
    ADOPTED,
    'adopted',
  ],
])('a start with %s', async (_, given, expected, text) => {
  const { prepare, state, steps, logged } = setUp(given);
  await prepare();
  expect([steps, logged.at(-1)]).toEqual([expected, text && expect.stringContaining(text)]);
  expect(state.roster.access).toEqual(text && ACCESS);
  expect(state.roster.seed).toBe(given.offer === FILE ? 'hash' : undefined);
});

test.each<[Found, Offer]>([
  [USERS, { kind: 'file', hash: 'other' }],
  [USERS, { kind: 'none' }],
  [NONE, FILE],
  [NONE, { kind: 'earlier' }],
])(
  'first data that differs from its offer stays in place, and the error says what to stop: %#',
  async (found, offer) => {
    const { prepare, steps } = setUp({ found, batch: 0, offer });
    await expect(prepare()).rejects.toThrow('Stop any other program that writes to /data');
    expect(steps.filter(one => one !== 'block 0')).toEqual([]);
  },
);

test('data that cannot be adopted stays in place, and the error says so', async () => {
  const { prepare, writer, steps } = setUp({ found: EDITED, batch: 5 });
  const write = vi.spyOn(writer, 'write').mockRejectedValue(new Error('no room'));
  await expect(prepare()).rejects.toThrow("stays as it is, but can't be adopted: no room");
  write.mockRejectedValue(new Deposed());
  await expect(prepare()).rejects.toThrow(Deposed);
  expect(steps).toEqual(['keep', 'keep']);
});

test.each([0, 5])(
  'a replacement at the batch %i keeps what there was, and happens once',
  async batch => {
    const { keeper, prepare, state, steps } = setUp({
      found: NONE,
      batch,
      offer: { kind: 'none' },
    });
    const resolve = vi.fn();
    keeper.replacement = { source: '/import', resolve, reject() {} };
    await prepare();
    expect(steps.slice(1)).toEqual([...(batch > 0 ? ['keep'] : []), 'replicate /import']);
    expect([resolve.mock.calls, keeper.replacement]).toEqual([
      [[batch > 0 ? '/replaced' : null]],
      null,
    ]);
    expect([state.roster.launchers[1]!.replaces, state.roster.access]).toEqual([
      undefined,
      undefined,
    ]);
  },
);

test.each([false, true])(
  'a replacement that fails ends the start only if it is in doubt: %s',
  async isInDoubt => {
    const { keeper, prepare, writer, steps } = setUp({ found: NONE, batch: 5 });
    const reject = vi.fn();
    keeper.replacement = { source: '/import', resolve() {}, reject };
    vi.spyOn(Object.assign(writer, { isInDoubt }), 'write').mockRejectedValue(new Error('failed'));
    expect(await prepare().catch(error => error.message)).toBe(isInDoubt ? 'failed' : undefined);
    expect([
      reject.mock.calls[0]![0] instanceof MayHaveCommitted,
      steps.includes('discard'),
    ]).toEqual([isInDoubt, !isInDoubt]);
  },
);

test.each<[string, Given, boolean, string[], string?]>([
  ['a complete sole member', { found: OWN, batch: 5 }, true, ['leave 7,5'], 'complete SQLite file'],
  [
    'an incomplete one',
    { found: OWN, batch: 5 },
    false,
    ['move ready', 'block 7', 'write 7', 'leave 7,5'],
    'complete',
  ],
  ['one that has not adopted its data', { found: EDITED, batch: 5 }, false, []],
  ['one without data', { found: OWN, batch: 0 }, true, ['move ready', 'block 0', 'unblock']],
  [
    'one of two',
    { found: OWN, batch: 5, size: 2 },
    true,
    ['move ready', 'block 7', 'unblock'],
    'is in the cluster',
  ],
  [
    'one with the other flag',
    { found: OWN, batch: 5, file: { isFolder: true } },
    true,
    ['unblock'],
  ],
])('rule single-node: the stop of %s', async (_, given, isComplete, expected, text) => {
  const { keeper, steps, logged } = setUp(given);
  await keeper.leave(isComplete);
  expect([steps, logged]).toEqual([expected, text ? [expect.stringContaining(text)] : []]);
});

test.each<[Given, string[], string | null]>([
  [{ found: OWN, batch: 5 }, ['leave 7,6'], null],
  [{ found: OWN, batch: 5, file: { leave: async () => false } }, ['move found'], '/found'],
  [{ found: OWN, batch: 5, size: 2 }, ['move found'], '/found'],
])(
  'rule last-batch: the last writes are left or set aside, and that is logged: %#',
  async (given, expected, target) => {
    const { keeper, steps, logged } = setUp(given);
    expect([await keeper.keepUnreplicated(), steps]).toEqual([target, expected]);
    expect(logged).toEqual([expect.stringContaining(`in ${target ?? '/data'},`)]);
  },
);

test('rule data-kind: the other flag touches nothing, and a stop that cannot wait only logs its error', async () => {
  const unblock = () => {
    throw new Error('lost');
  };
  const { keeper, prepare, steps, logged } = setUp({
    found: OWN,
    batch: 5,
    file: { isFolder: true, unblock },
  });
  for (const work of [prepare, () => keeper.check(NEVER)])
    await expect(work()).rejects.toThrow('--file-only');
  keeper.abandon();
  expect([steps, logged]).toEqual([[], ['lost']]);
});
