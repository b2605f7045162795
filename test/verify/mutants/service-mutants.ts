// Planted bugs in the server's access control, services and database, which the clients of the plan `production` find.

import type { Mutant } from './mutant.ts';

function mutant(
  name: string,
  trap: string,
  file: string,
  find: string,
  replace: string,
  needs?: string,
): Mutant {
  return {
    name,
    trap,
    edits: [{ file: `src/${file}`, find, replace }],
    stack: 'core',
    plan: 'production',
    ...(needs && { needs }),
  };
}

export const SERVICE_MUTANTS: readonly Mutant[] = [
  mutant(
    'jwt-outlives-restore',
    "a restored cluster accepts its predecessor's JWTs",
    'etcd/server/access/tokens.ts',
    'if (this.#mayBeOfPredecessor(payload.kontiki_epoch)) return;',
    '',
    'lostVolumes',
  ),
  mutant(
    'token-outlives-recovery',
    "a recovered cluster accepts its predecessor's simple tokens",
    'etcd/server/access/tokens.ts',
    '(isRecovering || isRecovered)',
    'false',
    '^[235].*lostMachines',
  ),
  mutant(
    'token-outlives-password',
    'a token stays valid when its password changes',
    'etcd/server/access/account-changes.ts',
    'accounts.invalidateTokens(name);',
    '',
  ),
  mutant(
    'txn-local-by-one-branch',
    'a transaction reads stale data if only its failure branch is linearizable',
    'etcd/server/services/kv-service.ts',
    'const ops = [...request.success, ...request.failure];',
    'const ops = request.success;',
  ),
  mutant(
    'served-before-auth',
    'clients are served until authentication is on',
    'etcd/server/access/callers.ts',
    'isOn || this.awaitsAuth;',
    'isOn;',
  ),
  mutant(
    'delayed-read-not-authorized',
    'a slow reader gets data that was written after its permission ended',
    'etcd/server/services/answer-steps.ts',
    'this.#callers.reauthorize(call)',
    'null',
  ),
  mutant(
    'watch-not-resumed-after-drain',
    'a watch stays silent after its slow client has read on',
    'etcd/server/services/watch-stream.ts',
    'if (this.#waiting.size > 0 || this.#isProgressAsked) this.#schedule();',
    'if (this.#waiting.size > 0 && this.#isProgressAsked) this.#schedule();',
  ),
  mutant(
    'watch-outlives-permission',
    'a watch continues after its role is revoked',
    'etcd/server/services/watch-stream.ts',
    '!mayWatch(rights, watch.request)',
    'false',
  ),
  mutant(
    'expired-waiter-gets-lock',
    'a waiter gets the lock although its lease has expired',
    'etcd/server/services/wait-queue.ts',
    'own?.createRevision === revision',
    'true',
  ),
  mutant(
    'range-cache-keeps-deleted',
    'a deleted key stays in the range cache',
    'etcd/kv/mvcc/store.ts',
    'this.rangeCache.changed(key, main);\n    backend.put(Table.DEAD',
    'backend.put(Table.DEAD',
  ),
  mutant(
    'journal-not-undone',
    'a part of a transaction survives a crash, and is applied again',
    'etcd/kv/lmdb/environment.ts',
    'this.#undoParts();',
    '',
    'crashAtOperation',
  ),
];
