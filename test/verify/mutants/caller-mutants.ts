// Planted bugs that mix up concurrent callers of a database. The test with many requests at once must find each.

import type { DirectedMutant } from './directed-mutants.ts';
import type { Scene } from './mutant.ts';

const SCENE: Scene = ['test/library/sqlite/callers/concurrent.long.test.ts', 'in virtual time'];
const SESSION = 'src/library/sqlite/drivers/session';
const SCOPE = 'src/library/node/runtime/request-scope.ts';

function planted(name: string, trap: string, file: string, find: string): DirectedMutant {
  return { name, trap, edits: [{ file, find, replace: '' }], scene: SCENE };
}

export const CALLER_MUTANTS: readonly DirectedMutant[] = [
  planted(
    'counters-are-shared',
    "an item gets another request's order",
    `${SESSION}/callers.ts`,
    'follower.counters = caller.counters;',
  ),
  planted(
    'reservation-ends-early',
    'other requests join a transaction after its BEGIN',
    `${SESSION}/callers.ts`,
    'follower.reservation = reservation;',
  ),
  planted(
    'keys-off-for-everyone',
    'other requests write while the keys are off',
    `${SESSION}/callers.ts`,
    ' || (session.hasKeysOff && !reservation.hadKeysOff)',
  ),
  planted(
    'scope-ignores-newer-requests',
    'a queued request misses a write from before it',
    SCOPE,
    ' && results.coversAllRequests',
  ),
  planted(
    'scope-outlives-its-task',
    'a read under a lock of another system is stale',
    SCOPE,
    ' && task === currentTask()',
  ),
  planted(
    'write-after-rollback',
    'the rest of a batch is committed alone',
    `${SESSION}/session.ts`,
    'this.#wasRolledBack = true;',
  ),
  {
    ...planted(
      'deferred-reads-are-not-repeated',
      'a deferred transaction writes what it has computed from an old snapshot',
      `${SESSION}/deferred-transaction.ts`,
      'await this.#repeat(transaction);',
    ),
    scene: [SCENE[0], 'strictly serializable'],
  },
];
