import { expect, test } from 'vitest';
import {
  EMPTY_ROSTER,
  failed,
  offered,
  placed,
  type RosterChange,
  registered,
  served,
  withHistory,
} from '../decisions/roster.ts';
import type { SuccessionFacts } from '../decisions/succession.ts';
import { problemsOf, statusOf } from './launcher-status.ts';

const ALL = [1, 2, 3];
const nameOf = (id: number) => `n${id}`;
const FILE = { path: '/data', folder: '/data.kontiki', lacksRoom: null, foundFiles: () => [] };
const starts = (id: number, release = 'v1', more = {}) =>
  registered(id, { release, hasBackups: false, ...more }, ALL);
const serves = (node: number, release = 'v1') =>
  served({ epoch: 5, node, host: '', port: 0, key: '' }, release);
const fails = (id: number, release: string) =>
  withHistory(
    false,
    failed(id, { node: '', release, at: id, reason: `no ${release}`, exitCode: 1 }, true),
  );
const STARTED = ALL.map(id => starts(id));
const V1 = [...STARTED, serves(1)];
const V2 = [...V1, starts(1, 'v2'), starts(2, 'v2'), serves(1, 'v2')];
const none = (id: number) => offered(id, { kind: 'none' });
const at = (id: number, path: string) => placed(id, { machine: `${id}`, path });

function factsOf(changes: RosterChange[], more: Partial<SuccessionFacts> = {}): SuccessionFacts {
  const roster = changes.reduce((before, change) => change(before), EMPTY_ROSTER);
  return { self: 1, roster, members: ALL, hasData: true, queue: [], vacantMs: 0, ...more };
}

const status = (changes: RosterChange[], more?: Partial<SuccessionFacts>, epoch = 0) =>
  statusOf(factsOf(changes, more), epoch, nameOf, FILE as never);

test('a node is active only while its epoch holds the election', () => {
  expect(status(V1, { queue: [1, 2] }, 5)).toEqual({
    active: 'n1',
    release: 'v1',
    waitsFor: null,
    holder: 1,
    launchers: factsOf(V1).roster.launchers,
    lastFailure: null,
    failures: [],
  });
  expect(status(V1, {}, 6)).toMatchObject({ active: null, holder: null });
});

test('it names the nodes that may run, and the flag that the others need', () => {
  expect(status(V2)).toMatchObject({ runsOn: [1, 2] });
  expect(status(V2).runsOnStep).toBeUndefined();
  const mixed = [...V1, starts(3, 'v1', { ignored: [] })];
  expect(status(mixed).runsOnStep).toContain('replicates one file');
  expect(status(mixed, { isFolder: true }).runsOnStep).toContain('replicates a folder');
});

const NEW = { hasData: false };
test.each<[string, RosterChange[], Partial<SuccessionFacts>]>([
  ['has not joined its cluster', V1, { members: [] }],
  ['starting or stopping on n2', V1, { queue: [2, 1] }],
  ['wait before their next attempt', V1, {}],
  ['wait before their next attempt', [...STARTED, ...ALL.map(none)], NEW],
  [
    '"v2" has served last, and may have migrated the database. Start n1 or n2,',
    [...V2, fails(1, 'v2')],
    { self: 3 },
  ],
  ['It has failed on n1 or n2.', [...V2, fails(1, 'v2'), fails(2, 'v2')], { self: 3 }],
  ['Start n2, n3, or read', [...STARTED, none(1)], NEW],
  ['n1 has /a, n2 has /b.', [...STARTED, ...ALL.map(none), at(1, '/a'), at(2, '/b')], NEW],
  [
    'n1, n2 have different files at /data',
    [...STARTED, none(3), ...[1, 2].map(id => offered(id, { kind: 'file', hash: `${id}` }))],
    NEW,
  ],
  [
    '/data.kontiki of n3 is from',
    [...STARTED, ...ALL.map(none), offered(3, { kind: 'earlier' })],
    NEW,
  ],
])('a wait says: %s', (text, changes, more) => {
  expect(status(changes, more).waitsFor).toContain(text);
});

const ignores = (id: number, ...ignored: string[]) => starts(id, 'v1', { ignored });
const backsUp = (id: number) => starts(id, 'v1', { hasBackups: true });
test.each<[string, RosterChange[], object]>([
  ['', V1, {}],
  ['', [], {}],
  ['', ALL.map(backsUp), {}],
  ['BACKUP_FAILING: nothing is backed up while n2 or n3 is', [...V1, backsUp(1)], {}],
  ['RELEASE_FAILED: Its release is "v2": no v2.', [...V2, fails(1, 'v2'), fails(3, 'v1')], {}],
  ['RELEASE_FAILED: Its release is "v2".', [...V2, fails(1, 'other')], {}],
  ['', [...V2, fails(2, 'v2')], {}],
  ["DISK_NEARLY_FULL: The application can't start on this node: full.", V1, { lacksRoom: 'full' }],
  ['FILE_SET_ASIDE: a, b.', V1, { foundFiles: () => ['a', 'b'] }],
  ['FOLDER_EMPTY: empty', V1, { problems: { all: [{ name: 'FOLDER_EMPTY', detail: 'empty' }] } }],
  [
    'ROLLOUT_UNFINISHED: n1 is active, and ignores paths that n2 would',
    [...V1, ignores(1, 'a', 'b'), ignores(2, 'a'), serves(1)],
    {},
  ],
  ['', [...V1, ignores(1, 'a', 'b'), ignores(2, 'a'), serves(2)], {}],
  ['', [...V1, ignores(1, 'a'), ignores(2, 'a', 'b'), serves(1)], {}],
  ['FOLDER_PATHS_DIFFER: n1 has /a, n2 has /b.', [...V1, at(1, '/a'), at(2, '/b')], {}],
  ['', [...V1, at(1, '/a'), at(2, '/b'), serves(2)], {}],
])('the problems of case %#: %s', (text, changes, file) => {
  const problems = problemsOf(factsOf(changes), nameOf, { ...FILE, ...file } as never);
  const texts = problems.map(({ name, detail }) => `${name}: ${detail}`);
  expect(texts).toEqual(text === '' ? [] : [expect.stringContaining(text)]);
});
