// The list of planted bugs fits the code.

import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { KEPT_SEEDS } from '../sim/seeds.ts';
import { DIRECTED_MUTANTS } from './directed-mutants.ts';
import { IDENTITY_MUTANTS } from './identity-mutants.ts';
import { describeMismatch } from './mismatch.ts';
import { MUTANTS } from './mutants.ts';
import { changedSources } from './plant.ts';

describe('Planted bugs', () => {
  test('are at least forty, each with a name of its own', () => {
    assert.ok(MUTANTS.length >= 40);
    assert.equal(new Set(MUTANTS.map(m => m.name)).size, MUTANTS.length);
  });

  test.each(MUTANTS)('$name changes texts that occur exactly once', ({ edits }) => {
    assert.ok(edits.length > 0);
    for (const edit of edits) {
      changedSources([edit]);
      assert.notEqual(edit.find, edit.replace);
    }
  });
});

describe('A text that does not occur exactly once', () => {
  const source = 'if (isFull) return;\nconst expired = own.slice(0, kept);\nif (isFull) prune();';

  test('is shown with the nearest line', () => {
    const message = describeMismatch('a.ts', source, 'own.slice(0, keep)');
    assert.match(message, /nearest line:\n {2}a\.ts:2: const expired = own\.slice\(0, kept\);$/);
  });

  test('of several lines is shown with the nearest to the line that has changed', () => {
    const message = describeMismatch(
      'a.ts',
      source,
      'own.slice(0, kept);\nif (isFull) pruneAll();',
    );
    assert.match(message, /a\.ts:3: if \(isFull\) prune\(\);$/);
  });

  test('is shown with every line on which it begins', () => {
    assert.match(describeMismatch('a.ts', source, 'if (isFull)'), /2 times.*:1: .*:3: /s);
  });
});

test('the bugs that only long tests plant still fit the sources', () => {
  const planted = [...DIRECTED_MUTANTS, ...IDENTITY_MUTANTS].map(({ edits }) => edits);
  const undone = KEPT_SEEDS.map(({ undo = [] }) => undo);
  for (const edits of [...planted, ...undone]) assert.doesNotThrow(() => changedSources(edits));
});
