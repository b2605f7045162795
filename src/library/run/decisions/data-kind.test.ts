import { expect, test } from 'vitest';
import { backupRefusalOf, refusalOf } from './data-kind.ts';

// folder/earlier-node.test.ts tests homeOf() with real folders.
test("rule 29: the cluster's data decides which flag opens it", () => {
  expect(refusalOf('file', true)).toContain('Start this node with --file-only');
  expect(refusalOf('folder', false)).toContain('Start this node with --dir');
  expect([refusalOf('file', false), refusalOf('folder', true)]).toEqual([null, null]);
  expect([refusalOf('none', false), refusalOf('none', true)]).toEqual([null, null]);
});

test("rule 29: a backup's data decides which flag restores it", () => {
  expect(backupRefusalOf('file', true)).toMatch(/with one file.*--file-only.*new backup location/);
  expect(backupRefusalOf('folder', false)).toMatch(/with a folder.*--dir.*new backup location/);
  expect([backupRefusalOf('file', false), backupRefusalOf('folder', true)]).toEqual([null, null]);
  expect([backupRefusalOf('none', false), backupRefusalOf('none', true)]).toEqual([null, null]);
});
