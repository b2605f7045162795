import { expect, test } from 'vitest';
import type { Lineage, LineageChoices } from '../lineage.ts';
import { chooseBackup, clustersToIgnore, type StoredBackup } from './choose-backup.ts';

const voters = (host: string, names = 'abc') =>
  [...names].map((name, id) => ({ id, name, address: `${name}.${host}` }));
const HERE = { token: 1, members: voters('here') };
const ELSEWHERE = { voters: voters('elsewhere') };
const mostlyAt = (host: string) => ({ voters: [...voters(host, 'ab'), HERE.members[2]!] });

/** The id is `CLUSTER@POSITION`. */
function backup(
  cluster: number,
  position: number,
  more: Partial<Lineage> | null = {},
  time = 5,
): StoredBackup {
  const plain = {
    version: 1,
    token: 1,
    cluster,
    index: position,
    predecessors: [],
    isRehearsal: false,
  } as const;
  return {
    id: `${cluster}@${position}`,
    cluster,
    position,
    time,
    lineage: more && { ...plain, voters: HERE.members, ...more },
  };
}
const after = (cluster: number, newest: number, host = 'here') => ({
  predecessors: [{ cluster, newest, addresses: [`a.${host}`], backup: `${cluster}@${newest}` }],
});

test.each<[string, StoredBackup[], string, LineageChoices?]>([
  ['nothing', [], 'none'],
  ['another token', [backup(1, 5), backup(2, 9, { token: 2 }, 9)], '1@5'],
  [
    'a restore by hand with a new token',
    [backup(1, 5), backup(2, 9, { token: 2, predecessors: [{ cluster: 1, position: 5 }] }, 1)],
    'ambiguous',
  ],
  [
    'such a restore before the members moved',
    [backup(1, 5, ELSEWHERE), backup(2, 9, { token: 2, ...after(1, 5), ...ELSEWHERE })],
    'ambiguous',
  ],
  [
    'such a restore of a backup by 0.4',
    [backup(1, 5, null), backup(2, 9, { token: 2 }, 9)],
    'ambiguous',
  ],
  [
    'a later restore of the same cluster with a new token',
    [backup(2, 9, after(1, 5)), backup(3, 7, { token: 2, ...after(1, 4) }, 9)],
    'ambiguous',
  ],
  [
    'an earlier one',
    [backup(3, 7, { token: 2, ...after(1, 4) }, 1), backup(2, 9, after(1, 5))],
    '2@9',
  ],
  [
    'a clone with its own token and addresses',
    [backup(1, 5), backup(2, 9, { token: 2, ...after(1, 5), ...ELSEWHERE }, 9)],
    '1@5',
  ],
  [
    'a cluster that has continued after a restore by hand',
    [backup(2, 9, { predecessors: [{ cluster: 1, position: 5 }] }), backup(1, 8, {}, 9)],
    'ambiguous',
  ],
  ['only another token', [backup(2, 9, { token: 2 })], 'foreign'],
  ['only other names', [backup(2, 9, { voters: voters('here', 'xy') })], 'foreign'],
  ['only ignored clusters', [backup(2, 9, { token: 2 })], 'none', { ignoredClusters: [2] }],
  ['unrelated clusters', [backup(1, 5), backup(2, 9)], 'ambiguous'],
  ['a successor whose clock is behind', [backup(2, 9, after(1, 5), 1), backup(1, 5)], '2@9'],
  [
    'a successor whose only voter is not declared',
    [backup(1, 5), backup(2, 9, { ...after(1, 5), voters: voters('here', 'x') })],
    'ambiguous',
  ],
  [
    'a copy that has kept the address of a member that it does not run',
    [backup(1, 5), backup(1, 9, mostlyAt('copy'))],
    'ambiguous',
  ],
  [
    'a copy, and an original of which only one address is still declared',
    [backup(1, 5, mostlyAt('old')), backup(1, 9, ELSEWHERE)],
    'ambiguous',
  ],
  [
    'a copy and an original that both have one declared address',
    [backup(1, 5, mostlyAt('old')), backup(1, 9, mostlyAt('copy'))],
    'ambiguous',
  ],
  [
    'a successor of which most members move',
    [backup(2, 9, { ...after(1, 5), ...mostlyAt('old') })],
    '2@9',
  ],
  [
    'a choice that was restored before most members move',
    [backup(1, 5), backup(2, 9, { ...after(1, 5), ...mostlyAt('old') })],
    '2@9',
    { restoreFrom: '1@5' },
  ],
  ['a predecessor that has continued', [backup(1, 6), backup(2, 9, after(1, 5))], 'ambiguous'],
  [
    'an ignored successor',
    [backup(1, 6), backup(2, 9, after(1, 5))],
    '1@6',
    { ignoredClusters: [2] },
  ],
  [
    'a declared rehearsal',
    [backup(1, 5), backup(2, 9, { ...after(1, 5), isRehearsal: true })],
    '1@5',
  ],
  ['a copy elsewhere', [backup(1, 6), backup(2, 9, { ...after(1, 5), ...ELSEWHERE })], '1@6'],
  [
    'a cluster that may have moved away',
    [backup(1, 5), backup(2, 9, { ...after(1, 5), ...ELSEWHERE })],
    'ambiguous',
  ],
  ['a cluster that has moved here', [backup(1, 5, ELSEWHERE), backup(2, 9, after(1, 5))], '2@9'],
  [
    'an earlier test here',
    [backup(1, 6, ELSEWHERE), backup(2, 9, after(1, 5, 'elsewhere'))],
    'ambiguous',
  ],
  ['a copy of the volumes', [backup(1, 5), backup(1, 6, ELSEWHERE)], 'ambiguous'],
  ['only the backup of a test', [backup(2, 9, { ...after(1, 5), ...ELSEWHERE })], 'ambiguous'],
  [
    'a choice that has acted before a move',
    [backup(1, 5, ELSEWHERE), backup(2, 9, { ...after(1, 5, 'elsewhere'), ...ELSEWHERE })],
    '2@9',
    { restoreFrom: '1@5' },
  ],
  [
    'a choice that was tested elsewhere',
    [backup(1, 5), backup(1, 6), backup(2, 9, { ...after(1, 5), ...ELSEWHERE })],
    '1@5',
    { restoreFrom: '1@5' },
  ],
  ['no lineages', [backup(1, 9, null, 1), backup(2, 5, null, 2)], '2@5'],
  ['a last backup by 0.4', [backup(1, 5), backup(1, 6, null)], '1@6'],
  ['a foreign last backup by 0.4', [backup(2, 5, { token: 2 }), backup(2, 6, null)], 'foreign'],
  ['an older cluster of 0.4', [backup(1, 5, null, 1), backup(2, 9)], '2@9'],
  ['a newer cluster of 0.4', [backup(1, 5), backup(2, 9, null, 9)], 'ambiguous'],
  ["an operator's file", [backup(1, 5), backup(0, 0, null, 9)], '0@0'],
  [
    "an operator's file that was restored",
    [backup(1, 5, after(0, 0)), backup(0, 0, null, 9)],
    '1@5',
  ],
  ['a choice', [backup(1, 4), backup(1, 5), backup(2, 9)], '1@4', { restoreFrom: '1@4' }],
  [
    'a choice that has acted',
    [backup(1, 5), backup(2, 9, after(1, 5))],
    '2@9',
    { restoreFrom: '1@5' },
  ],
  [
    'a choice that has acted, in a rehearsal',
    [backup(1, 5), backup(2, 9, after(1, 5))],
    '1@5',
    { restoreFrom: '1@5', isRehearsal: true },
  ],
  [
    'a later restore with a new token and other names, at the same addresses',
    [
      backup(1, 5),
      backup(2, 9, {
        token: 2,
        ...after(1, 5),
        voters: HERE.members.map(one => ({ ...one, name: `other-${one.name}` })),
      }),
    ],
    '1@5',
  ],
  ['no lineages, in another order', [backup(2, 5, null, 2), backup(1, 9, null, 1)], '2@5'],
  [
    'a cluster of 0.4 with a wrong clock and a successor',
    [backup(1, 4, null, 9), backup(2, 9, after(1, 5))],
    '2@9',
  ],
  [
    'a second file of the operator',
    [backup(1, 5, after(0, 1)), backup(0, 0, null, 9)],
    'ambiguous',
  ],
  ['the successor of a third cluster', [backup(1, 5), backup(2, 9, after(3, 7))], 'ambiguous'],
  [
    'two clusters that each claim to follow the other',
    [backup(1, 5, after(2, 9)), backup(2, 9, after(1, 5))],
    'ambiguous',
  ],
  [
    'a cluster that has moved here member by member',
    [backup(1, 5, mostlyAt('old')), backup(1, 9)],
    '1@9',
  ],
  [
    'a cluster that has since left its only declared address',
    [backup(1, 5, mostlyAt('old')), backup(1, 9, { voters: voters('old') })],
    'ambiguous',
  ],
  ['a mistyped choice', [], 'missing', { restoreFrom: '1@4' }],
])('a location with %s', (_, backups, expected, choices = {}) => {
  const choice = chooseBackup({ backups, records: [] }, { ...HERE, ...choices });
  expect([Object(choice).id, Object(choice).why, choice.kind].find(Boolean)).toBe(expected);
});

test("an empty start ignores the ignored clusters too, but never an operator's files", () => {
  const choose = (...more: StoredBackup[]) =>
    chooseBackup(
      { backups: [backup(1, 5), backup(2, 9), ...more], records: [] },
      { ...HERE, ignoredClusters: [7] },
    );
  expect(choose()).toMatchObject({ toIgnore: [7, 1, 2] });
  expect(choose(backup(0, 0, null, 1))).toMatchObject({ toIgnore: [] });
});

test('a restore also replaces a cluster that has made no backup, and asks voters only at its own addresses', () => {
  const content = { backups: [backup(1, 5)], records: [backup(2, 0, after(1, 5)).lineage!] };
  expect(chooseBackup(content, { token: 1, members: voters('here', 'a') })).toMatchObject({
    predecessors: [{ cluster: 1, position: 5 }, { cluster: 2 }],
    undeclared: [{ name: 'b' }, { name: 'c' }],
    silentMax: 1,
  });
  expect(chooseBackup(content, { token: 1, members: voters('elsewhere', 'a') })).toMatchObject({
    undeclared: [],
  });
});

test('a choice names the later backup that it passes over', () => {
  const passedOver = (backups: StoredBackup[], choices: LineageChoices = {}) =>
    Object(chooseBackup({ backups, records: [] }, { ...HERE, ...choices })).passedOver?.id;
  expect(passedOver([backup(1, 5), backup(2, 9, { token: 2 }, 9)])).toBe('2@9');
  expect(passedOver([backup(1, 5), backup(1, 6, {}, 9)], { restoreFrom: '1@5' })).toBe('1@6');
  expect(passedOver([backup(2, 9, after(1, 5), 1), backup(1, 5)])).toBeUndefined();
  expect(
    passedOver([
      backup(1, 5),
      backup(2, 9, { token: 2 }),
      backup(3, 9, { voters: voters('there', 'x') }, 9),
    ]),
  ).toBeUndefined();
});

test('the successor of an earlier attempt does not outrank a repeated restore', () => {
  const backups = [backup(2, 9, after(1, 7)), backup(1, 6)];
  const again = { ...backup(1, 0, after(2, 0)).lineage!, sequence: 1 };
  expect(chooseBackup({ backups, records: [] }, HERE)).toMatchObject({ id: '2@9' });
  expect(chooseBackup({ backups, records: [again] }, HERE)).toMatchObject({ why: 'ambiguous' });
});

test('each advised list of ignored clusters makes its choice act', () => {
  const backups = [backup(1, 5), backup(2, 9, after(1, 5)), backup(3, 9, after(1, 5))];
  const declared = { ...HERE, ignoredClusters: [7] };
  const { candidates } = Object(chooseBackup({ backups, records: [] }, declared));
  expect(candidates).toMatchObject([{ toIgnore: [] }, { toIgnore: [] }]);
  const running = backup(4, 9, after(1, 5));
  const ignoredClusters = clustersToIgnore(backups, '1@5', declared, running.lineage!);
  expect(ignoredClusters).toEqual([7, 2, 3, 4]);
  const content = { backups: [...backups, running], records: [] };
  expect(chooseBackup(content, { ...HERE, ignoredClusters, restoreFrom: '1@5' })).toMatchObject({
    id: '1@5',
  });
});

const recordOf = (cluster: number, more: object) => ({ ...backup(cluster, 0).lineage!, ...more });

test.each<[string, object, string, LineageChoices?]>([
  ['a contest', recordOf(1, { contests: [2] }), 'contested'],
  ['the contest of another token', recordOf(1, { contests: [2], token: 2 }), '2@9'],
  [
    'the contest of an ignored cluster',
    recordOf(1, { contests: [2] }),
    '2@9',
    { ignoredClusters: [1] },
  ],
  ['the repeated restore of a third cluster', recordOf(3, { ...after(2, 0), sequence: 1 }), '2@9'],
  [
    'a repeated restore that has replaced a third',
    recordOf(1, { ...after(3, 0), sequence: 1 }),
    '2@9',
  ],
  ['a restore that was not repeated', recordOf(1, after(2, 0)), '2@9'],
])('a cluster and its successor, with the record of %s', (_, record, expected, choices) => {
  const content = {
    backups: [backup(1, 5), backup(2, 9, after(1, 5))],
    records: [record as Lineage],
  };
  const { id, why } = Object(chooseBackup(content, { ...HERE, ...choices }));
  expect(id ?? why).toBe(expected);
});

test('the candidates say which have another token', () => {
  const backups = [backup(1, 5, { token: 2 }), backup(2, 5), backup(3, 5, null)];
  const { candidates } = Object(
    chooseBackup({ backups, records: [] }, { ...HERE, restoreFrom: 'typo' }),
  );
  expect(candidates).toMatchObject([true, false, false].map(hasOtherToken => ({ hasOtherToken })));
});

test('a restore asks only voters with another name and address, of which a minority may be silent, or all after a choice', () => {
  const content = { backups: [backup(1, 5, { voters: voters('here', 'abcd') })], records: [] };
  const members = [...voters('moved', 'a'), { id: 1, name: 'renamed', address: 'b.here' }];
  expect(chooseBackup(content, { token: 1, members })).toMatchObject({
    undeclared: [{ name: 'c' }, { name: 'd' }],
    silentMax: 2,
  });
  expect(chooseBackup(content, { ...HERE, restoreFrom: '1@5' })).toMatchObject({ silentMax: 1 });
  expect(chooseBackup(content, { ...HERE, isRehearsal: true })).toMatchObject({ undeclared: [] });
});

test('a restored cluster records the newest backup of each that it replaces', () => {
  const content = {
    backups: [backup(2, 7, after(1, 5)), backup(2, 9, after(1, 5))],
    records: [recordOf(3, {})],
  };
  expect(chooseBackup(content, { ...HERE, restoreFrom: '2@7' })).toMatchObject({
    predecessors: [
      { cluster: 2, newest: 9 },
      { cluster: 3, newest: 0 },
      { cluster: 1, newest: 5 },
    ],
  });
});

test.each<[string, Partial<Lineage>, LineageChoices]>([
  ['by another token', { token: 2 }, {}],
  ['by a rehearsal', { isRehearsal: true }, {}],
  ['by an ignored cluster', {}, { ignoredClusters: [2] }],
  ['before this rehearsal', {}, { isRehearsal: true }],
])('a backup that was restored %s can be chosen as it is', (_, lineage, choices) => {
  expect(
    clustersToIgnore([backup(2, 9, { ...after(1, 5), ...lineage })], '1@5', {
      ...HERE,
      ...choices,
    }),
  ).toEqual([]);
});
