import { expect, test } from 'vitest';
import {
  backupRefusalOf,
  hiddenFolder,
  type OtherFolder,
  refusalOf,
  runningCluster,
} from './data-kind.ts';

const NAMED: OtherFolder = { path: 'data.db.kontiki', cluster: 7, isNamed: true };
const UNNAMED: OtherFolder = { path: 'wiki.db.kontiki', cluster: 8, isNamed: false };

// folder/earlier-node.test.ts tests homeOf() with real folders.
test("rule data-kind: the cluster's data decides which flag opens it", () => {
  expect(refusalOf('file', true)).toContain('Start this node with --file-only');
  expect(refusalOf('folder', false)).toContain('Start this node with --dir');
  expect([refusalOf('file', false), refusalOf('folder', true)]).toEqual([null, null]);
  expect([refusalOf('none', false), refusalOf('none', true)]).toEqual([null, null]);
});

test("rule data-kind: a backup's data decides which flag restores it", () => {
  expect(backupRefusalOf('file', true)).toMatch(/with one file.*--file-only.*new backup location/);
  expect(backupRefusalOf('folder', false)).toMatch(/with a folder.*--dir.*new backup location/);
  expect([backupRefusalOf('file', false), backupRefusalOf('folder', true)]).toEqual([null, null]);
  expect([backupRefusalOf('none', false), backupRefusalOf('none', true)]).toEqual([null, null]);
});

test("rule data-kind: an empty node stays away from a cluster that has this machine's other launcher", () => {
  const found = (ownCluster: number, ...clusters: number[]) =>
    runningCluster(
      [NAMED, UNNAMED],
      ownCluster,
      clusters.map((cluster, i) => ({ cluster, address: `peer-${i}` })),
    );
  expect(found(0, 0, 7)).toEqual({ folder: NAMED.path, address: 'peer-1' });
  expect(found(9, 8, 9)).toEqual({ folder: UNNAMED.path, address: 'peer-0' });
  expect([found(0), found(0, 0, 0), found(0, 9, 9), found(7, 7)]).toEqual([null, null, null, null]);
});

test('rule data-kind: only a cluster without data can hide a database, and only one with the same name', () => {
  expect(hiddenFolder([UNNAMED, NAMED], 'none', false)).toBe(NAMED.path);
  expect(hiddenFolder([NAMED], 'folder', false)).toBe(null);
  expect(hiddenFolder([NAMED], 'none', true)).toBe(null);
  expect(hiddenFolder([UNNAMED], 'none', false)).toBe(null);
});
