// Bugs of the key-value store, which its clients and watches find.

import type { Mutant } from './mutant.ts';

/** One replacement in a file of the store. */
export function kv(
  name: string,
  trap: string,
  file: string,
  find: string,
  replace: string,
): Mutant {
  return { name, trap, edits: [{ file: `src/etcd/kv/${file}`, find, replace }], stack: 'kv' };
}

export const STORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'empty-member-serves',
    trap: 'an emptied member answers serializable reads while it replays the log',
    edits: [
      {
        file: 'src/core/replica/read-barrier.ts',
        find: 'return index >= this.#recoveredIndex && this.#parts.hasJoined();',
        replace: 'return index > 0;',
      },
    ],
    stack: 'kv',
  },
  {
    name: 'restart-counts-as-caught-up',
    trap: 'a member that restarts in the middle of its first catch-up serves what it has',
    edits: [
      {
        file: 'src/core/replica/read-barrier.ts',
        find: ' && this.#parts.hasJoined();',
        replace: ';',
      },
      {
        file: 'src/core/replica/replica.ts',
        find: 'isRestart && this.#isListedIn(this.membership.newestVersion())',
        replace: 'isRestart',
      },
    ],
    stack: 'kv',
  },
  kv(
    'sweep-takes-live',
    'A-33: compaction removes what is still to be read',
    'mvcc/sweep.ts',
    'removeRecord(store, previous);',
    'removeRecord(store, revision);',
  ),
  kv(
    'tombstone-lost',
    'etcd 18089, 19179: the deletion at the compacted revision is dropped',
    'mvcc/sweep.ts',
    'revision.main >= compactRevision) continue;',
    'revision.main > compactRevision) continue;',
  ),
  kv(
    'sweep-can-be-seen',
    'etcd 18667: what is answered depends on how far a member has swept',
    'mvcc/store.ts',
    'if (found === undefined || entry.main < this.compactRevision) {',
    'if (found === undefined) {',
  ),
  kv(
    'compacted-is-readable',
    'etcd 18667: a transaction reads a compacted revision',
    'mvcc/store-reads.ts',
    'return revision < this.compactRevision ? etcdErrors.compacted : null;',
    'return null;',
  ),
  kv(
    'past-read-too-late',
    'A-33: a read of the past sees the revision after the one that it names',
    'mvcc/store-reads.ts',
    'return { request, revision, isNewest, headerRevision: current, isPage: false };',
    'return { request, revision: Math.min(revision + 1, current), isNewest, headerRevision: current, isPage: false };',
  ),
  kv(
    'lease-ends-a-step-early',
    'A-44: who renews between two steps of the clock loses what the next one counts of the time before',
    'mvcc/lease-table.ts',
    'const GRACE_MS = 2 * CLOCK_STEP_MS_MAX;',
    'const GRACE_MS = 0;',
  ),
  kv(
    'lease-comes-back',
    'who renews a lease after its end goes on with it',
    'mvcc/lease-table.ts',
    'if (lease === undefined || lease.expiresAt <= this.clock) return 0;',
    'if (lease === undefined) return 0;',
  ),
  kv(
    'lease-not-left',
    'A-32: a key that was put again without its lease still goes with it',
    'mvcc/store.ts',
    'if (oldLease !== newLease) this',
    'if (oldLease !== newLease && newLease !== 0n) this',
  ),
  kv(
    'noop-takes-a-revision',
    'A-32: a command that changes nothing raises the revision',
    'mvcc/store.ts',
    'if (this.#changesMade === 0) return;',
    '',
  ),
  kv(
    'compare-off-by-one',
    'A-32: a comparison of a transaction is wrong at its edge',
    'commands/txn.ts',
    'return order > 0;',
    'return order >= 0;',
  ),
  kv(
    'create-revision-kept',
    'A-32: a key that comes back has its old creation',
    'mvcc/store.ts',
    'if (isNew) entry.createRevision = main;',
    'if (isNew && !wasDead) entry.createRevision = main;',
  ),
  kv(
    'counters-not-restored',
    'the revision is not taken from the snapshot',
    'kv-machine.ts',
    'this.store.reload();',
    '',
  ),
  kv(
    'slow-watch-loses',
    'etcd 17529: a slow watch loses events',
    'watch/hub.ts',
    "watcher.state = 'full';\n    watcher.next = revision;",
    "watcher.state = 'full';\n    watcher.next = revision + 1;",
  ),
  kv(
    'watch-event-twice',
    'etcd 17247: an event is told again',
    'watch/hub.ts',
    'watcher.next = Math.max(watcher.next, upTo + 1);',
    'watcher.next = Math.max(watcher.next, upTo);',
  ),
  kv(
    'watch-lost-by-restore',
    'etcd 15271: a watch is not taken up again after a snapshot',
    'watch/hub.ts',
    'watcher.next = Math.max(watcher.next, next);',
    'watcher.next = this.#revision + 1;',
  ),
  kv(
    'progress-too-early',
    'etcd 15220: progress is told before the events',
    'watch/hub.ts',
    "if (state !== 'live' || !isDrained || next > revision + 1) return null;",
    "if (state !== 'live' || next > revision + 1) return null;",
  ),
  kv(
    'watch-before-its-start',
    'etcd 20221: a watch of the future hears of the past',
    'watch/fan-out.ts',
    'if (watcher.state !== this.#state || watcher.next > share.revision) return;',
    'if (watcher.state !== this.#state) return;',
  ),
];
