// Planted bugs in the write lock and the batches of transactions.

import type { Mutant } from './mutant.ts';

function planted(name: string, trap: string, file: string, find: string, replace: string): Mutant {
  const edits = [{ file: `src/library/node/${file}`, find, replace }];
  return { name, trap, stack: 'node', plan: 'transactions', edits };
}

export const TRANSACTION_MUTANTS: readonly Mutant[] = [
  planted(
    'commit-without-the-lock',
    'a holder that was replaced still commits',
    'tables/write-lock.ts',
    ': holds(lock, writer, base);',
    ': true;',
  ),
  planted(
    'stale-statement-takes-the-lock',
    'a statement that ran on an earlier version commits, because the lock is free again',
    'tables/write-lock.ts',
    '? lock.version === base :',
    '? true :',
  ),
  planted(
    'request-without-barrier',
    'the first read of a request is local too',
    'runtime/request-scope.ts',
    'this.#followsResult && results.coversAllRequests',
    'true',
  ),
  planted(
    'refusal-before-the-commit',
    'a refusal is answered at once, although it may rest on a stale state or on drafts',
    'transactions/batch.ts',
    'this.#add({ caller: request, outcome: { error } });',
    'request.reject(error);',
  ),
  planted(
    'unknown-commit-denied',
    'a commit without an answer counts as not applied',
    'transactions/batch.ts',
    "writes || key || error.outcome === 'not-applied'",
    "error.outcome === 'not-applied'",
  ),
  planted(
    'key-misses-the-batch',
    'a retry in the same batch as its first call runs again',
    'transactions/batch.ts',
    'ofDraft ?? this.#host.keys()',
    'this.#host.keys()',
  ),
  planted(
    'dead-holder-keeps-the-lock',
    'nobody takes the lock over from a silent holder',
    'tables/write-lock.ts',
    ' || command.expired === lock.version',
    '',
  ),
  planted(
    'write-lock-not-restored',
    'a restart or a snapshot forgets the write lock',
    'tables/transaction-table.ts',
    'bytes === undefined ? FREE_LOCK',
    'true ? FREE_LOCK',
  ),
];
