import { expect, test } from 'vitest';
import { type FileAction, type Found, fileAction } from './found-file.ts';

const NOW = { cluster: 7, batch: 5 };
const NEW = { cluster: 7, batch: 0 };
const all: Found[] = (['none', 'empty', 'own', 'foreign'] as const).flatMap(kind =>
  [0, 6, 7].flatMap(cluster =>
    [null, { cluster, batch: 4 }, { cluster, batch: 5 }].map(leftAt => ({ kind, cluster, leftAt })),
  ),
);

test("rule set-aside: only this cluster's own copy is ever deleted, and no file with data is covered", () => {
  for (const found of all)
    for (const position of [NOW, NEW])
      for (const isAlone of [true, false]) {
        const action = fileAction({ found, position, isAlone });
        if (action === 'reuse') expect([found.kind, found.cluster === 6]).toEqual(['own', false]);
        if (action === 'block') expect(['none', 'empty']).toContain(found.kind);
      }
});

test('rule set-aside: a file that is ahead of its node is never deleted, and never hidden by an empty database', () => {
  const crashed: Found = { kind: 'own', cluster: 7, leftAt: null, reached: 6 };
  const left: Found = { kind: 'own', cluster: 7, leftAt: { cluster: 7, batch: 6 } };
  const actions = (position: typeof NOW, isAlone: boolean) =>
    [crashed, left].map(found => fileAction({ found, position, isAlone }));
  expect(actions(NOW, true)).toEqual(['setAside', 'adopt']);
  expect(actions(NOW, false)).toEqual(['setAside', 'setAside']);
  expect(actions(NEW, true)).toEqual(['report', 'offer']);
  expect(actions({ cluster: 7, batch: 6 }, true)).toEqual(['reuse', 'reuse']);
});

test.each<[string, Found, typeof NOW, boolean, FileAction]>([
  [
    "the user's file in a new cluster",
    { kind: 'foreign', cluster: 0, leftAt: null },
    NEW,
    false,
    'offer',
  ],
  [
    'the file of a first start that has crashed',
    { kind: 'own', cluster: 7, leftAt: null },
    NEW,
    true,
    'reuse',
  ],
  ['a copy of an earlier cluster', { kind: 'own', cluster: 6, leftAt: null }, NEW, true, 'report'],
  [
    'the complete file of an earlier cluster of one',
    { kind: 'own', cluster: 6, leftAt: { cluster: 6, batch: 5 } },
    NEW,
    true,
    'offer',
  ],
  [
    'a copy from before a restore',
    { kind: 'own', cluster: 6, leftAt: null },
    NOW,
    true,
    'setAside',
  ],
  [
    'a left file that has changed',
    { kind: 'foreign', cluster: 7, leftAt: NOW },
    NOW,
    true,
    'adopt',
  ],
  [
    'such a file once the cluster has grown',
    { kind: 'foreign', cluster: 7, leftAt: NOW },
    NOW,
    false,
    'setAside',
  ],
  [
    'such a file once the cluster has moved on',
    { kind: 'foreign', cluster: 7, leftAt: { cluster: 7, batch: 4 } },
    NOW,
    true,
    'setAside',
  ],
  ['a left file that was emptied', { kind: 'empty', cluster: 7, leftAt: NOW }, NOW, true, 'block'],
])('a file that is found: %s', (_, found, position, isAlone, action) => {
  expect(fileAction({ found, position, isAlone })).toBe(action);
});
