import { expect, test } from 'vitest';
import { refusalOf } from './data-kind.ts';

// folder/earlier-node.test.ts tests homeOf() with real folders.
test("rule 29: the cluster's data decides which flag opens it", () => {
  expect(refusalOf('file', true)).toContain('Start this node with --file-only');
  expect(refusalOf('folder', false)).toContain('Start this node with --dir');
  expect([refusalOf('file', false), refusalOf('folder', true)]).toEqual([null, null]);
  expect([refusalOf('none', false), refusalOf('none', true)]).toEqual([null, null]);
});
