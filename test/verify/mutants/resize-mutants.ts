// Planted bugs in automatic membership, which the plans `resize` and `declared` find.

import type { Mutant } from './mutant.ts';

function mutant(name: string, trap: string, file: string, find: string, replace: string): Mutant {
  const edits = [{ file: `src/core/members/${file}`, find, replace }];
  return { name, trap, edits, stack: 'core', plan: 'resize' };
}

export const RESIZE_MUTANTS: readonly Mutant[] = [
  mutant(
    'removes-whoever-is-gone',
    'a declared member is removed because it is cut off',
    'auto-members.ts',
    'const undeclared = removable(membership)',
    'const undeclared = [...membership.members.keys()]',
  ),
  {
    ...mutant(
      'retired-list-in-force',
      'the old list of a retired machine overrules the running members',
      'declarations.ts',
      'isCandidate && !isDoubted ?',
      'isCandidate ?',
    ),
    stack: 'node',
    plan: 'declared',
  },
  {
    ...mutant(
      'old-list-joins-again',
      'a removed pod that is restarted with its old list counts as a scale-up',
      'declarations.ts',
      'const lists = new Set([...started.map(([, theirs]) => theirs), ...overruled]);',
      'const lists = new Set<ListId>();',
    ),
    scene: ['test/core/transcripts/members/members.long.test.ts', 'declared-'],
  },
];
