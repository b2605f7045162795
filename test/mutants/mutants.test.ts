// The list of planted bugs fits the code.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'vitest';
import { KEPT_SEEDS } from '../sim/seeds.ts';
import { DIRECTED_MUTANTS } from './directed-mutants.ts';
import { IDENTITY_MUTANTS } from './identity-mutants.ts';
import { MUTANTS } from './mutants.ts';
import { changedSources } from './plant.ts';

describe('Planted bugs', () => {
  test('are at least forty, each with a name of its own', () => {
    assert.ok(MUTANTS.length >= 40);
    assert.equal(new Set(MUTANTS.map(m => m.name)).size, MUTANTS.length);
  });

  test.each(MUTANTS)('$name changes texts that occur exactly once', ({ edits }) => {
    assert.ok(edits.length > 0);
    for (const { file, find, replace } of edits) {
      assert.equal(readFileSync(file, 'utf8').split(find).length - 1, 1, file);
      assert.notEqual(find, replace);
    }
  });
});

test('the bugs that only long tests plant still fit the sources', () => {
  const planted = [...DIRECTED_MUTANTS, ...IDENTITY_MUTANTS].map(({ edits }) => edits);
  const undone = KEPT_SEEDS.map(({ undo = [] }) => undo);
  for (const edits of [...planted, ...undone]) assert.doesNotThrow(() => changedSources(edits));
});
