// Planted bugs in the reaction to a careless application: stalls, suspensions, the comparison of states and the repair.

import type { Mutant } from './mutant.ts';

function planted(name: string, trap: string, file: string, find: string, replace: string): Mutant {
  const edits = [{ file: `src/library/node/consistency/${file}`, find, replace }];
  return { name, trap, stack: 'node', plan: 'careless', edits };
}

export const CARELESS_MUTANTS: readonly Mutant[] = [
  planted(
    'needed-node-stops',
    'a node with a fault stops although the quorum needs it',
    'verdict/standing.ts',
    'if (isIntact(voters) && isIntact(outgoing))',
    'if (isIntact(outgoing))',
  ),
  planted(
    'wording-compared',
    'a reworded refusal counts as a different result',
    'results/divergence-check.ts',
    'ignoresWording ? withoutWording(reply) : reply',
    'reply',
  ),
  {
    ...planted(
      'majority-suspended',
      'a rolling update takes first a new node and then an old one out of service',
      'verdict/comparison-table.ts',
      'isOutvoted && 2 * out.length < voters.length',
      'isOutvoted',
    ),
    scene: ['src/library/node/consistency/verdict/comparison-table.test.ts', 'at most a minority'],
  },
  planted(
    'scan-ends-early',
    'only the first slice of a state is compared',
    'verdict/comparison-table.ts',
    'reports[0]?.next ?? null',
    'null',
  ),
  planted(
    'repair-spares-the-majority',
    'a repair replaces only outvoted states, although the operator has chosen another',
    'verdict/comparison-table.ts',
    'node => node !== keep',
    'node => node !== keep && isSuspect(table, node)',
  ),
];
