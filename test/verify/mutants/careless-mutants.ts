// Planted bugs in the reaction to a careless application: stalls, suspensions, the comparison of states and the repair.

import type { Mutant } from './mutant.ts';

function planted(name: string, trap: string, file: string, find: string, replace: string): Mutant {
  const edits = [{ file: `src/library/node/consistency/${file}`, find, replace }];
  return { name, trap, stack: 'node', plan: 'careless', edits };
}

function onInstances(
  name: string,
  trap: string,
  file: string,
  find: string,
  replace: string,
): Mutant {
  return {
    name,
    trap,
    stack: 'node',
    plan: 'careless-instances',
    edits: [{ file: `src/library/${file}`, find, replace }],
  };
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
    '../machine/result-hasher.ts',
    'this.#compute(withoutWording(reply))',
    'this.#compute(reply)',
  ),
  {
    ...planted(
      'majority-suspended',
      'a rolling update takes first a new node and then an old one out of service',
      '../tables/comparison-table.ts',
      'isOutvoted && 2 * out.length < voters.length',
      'isOutvoted',
    ),
    scene: ['src/library/node/tables/comparison-table.test.ts', 'at most a minority'],
  },
  planted(
    'scan-ends-early',
    'only the first slice of a state is compared',
    '../tables/comparison-table.ts',
    'reports[0]?.next ?? null',
    'null',
  ),
  planted(
    'repair-spares-the-majority',
    'a repair replaces only outvoted states, although the operator has chosen another',
    '../tables/comparison-table.ts',
    'node => node !== keep',
    'node => node !== keep && isSuspect(table, node)',
  ),
  planted(
    'verdict-ends-with-witness',
    'an outvoted state is trusted again when a witness gets a new disk',
    'verdict/verdict.ts',
    '      isLasting: true,\n',
    '',
  ),
  {
    ...planted(
      'outvoted-state-leads',
      'an outvoted state is not quarantined',
      'verdict/fault-handler.ts',
      'isQuarantined: !givesCopies',
      'isQuarantined: !serves',
    ),
    scene: ['test/library/scenarios/deploys.long.test.ts', 'stays in quarantine'],
  },
  onInstances(
    'stop-without-hand-over',
    'an instance stops before its successor has its state',
    'instances/host/instance.ts',
    'handOverMs / 2',
    '0',
  ),
  onInstances(
    'silent-side-continues',
    'a state that has answered nobody replaces one that has',
    'instances/agreement/decision.ts',
    'side.some(wasSeen),\n    answered,',
    '',
  ),
  {
    ...onInstances(
      'answers-not-set-aside',
      'a state that has answered callers is replaced before the store has a copy',
      'instances/agreement/replacement.ts',
      '!(hasAnswered || outvoted.mayBeRight)',
      'true',
    ),
    scene: ['test/library/instances/agreement.long.test.ts', 'is not replaced until the store'],
  },
  onInstances(
    'reads-not-counted',
    'a state that callers have only read is replaced in silence',
    'node/machine/typed-machine.ts',
    'this.tables.agreement?.recordRead();',
    '',
  ),
  onInstances(
    'standby-drops-reads',
    'a standby replaces a state that callers have read, without a copy',
    'instances/agreement/last-check.ts',
    'if (wasRead) void',
    'if (false) void',
  ),
  onInstances(
    'replay-not-compared',
    'after a crash, a changed constant rewrites acknowledged commands in silence',
    'instances/host/first-state.ts',
    'own === stored.results',
    'true',
  ),
  onInstances(
    'journal-not-set-aside',
    'the copy after a crash lacks the commands whose results have changed',
    'instances/host/first-state.ts',
    'encodeJournal(records)',
    'encodeJournal([])',
  ),
  onInstances(
    'types-not-shared',
    'one instance applies a type of command that another refuses',
    'node/machine/typed-machine.ts',
    'this.tables.types.size === 0',
    'true',
  ),
  onInstances(
    'worker-takes-the-state',
    'a process without the state machine saves an empty checkpoint',
    'node/machine/user-state.ts',
    'isAbsent && !this.#isEmpty(first)',
    'false',
  ),
];
