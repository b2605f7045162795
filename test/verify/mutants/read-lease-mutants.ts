// Planted bugs in the read leases of sqliteDatabase().

import type { Mutant } from './mutant.ts';

const LEASES = 'src/core/engine/driver/leases';

function planted(name: string, trap: string, file: string, find: string, replace: string): Mutant {
  return { name, trap, stack: 'node', plan: 'read-leases', edits: [{ file, find, replace }] };
}

export const READ_LEASE_MUTANTS: readonly Mutant[] = [
  planted(
    'commit-ignores-holder',
    'the leader commits an entry that the holder of a lease lacks',
    `${LEASES}/lease-grants.ts`,
    'index = Math.min(index, verifiedIndex);',
    '',
  ),
  planted(
    'holder-reads-at-commit',
    'a holder reads at its commit index, which lags behind that of the leader',
    'src/core/engine/raft/extensions/lease-view.ts',
    "role.kind === 'leader' ? log.commitIndex : log.lastIndex",
    'log.commitIndex',
  ),
  planted(
    'read-lease-without-wall-clock',
    'a read lease outlives the time that its machine was suspended',
    `${LEASES}/lease-cell.ts`,
    ' && this.#clocks.wall() < untilWall',
    '',
  ),
  planted(
    'new-leader-does-not-wait',
    "a new leader commits during its predecessor's leases",
    `${LEASES}/lease-grants.ts`,
    'view.isAlone ? now : now + LEASE_MS',
    'now',
  ),
  planted(
    'lease-for-lagging-follower',
    'a follower that lacks committed entries gets a lease',
    `${LEASES}/lease-grants.ts`,
    'if (view.verifiedIndexOf(follower) < needed) return false;',
    '',
  ),
  planted(
    'lease-before-upgrade',
    'leases are used beside a member of the previous release, which does not wait for them',
    `${LEASES}/read-leases.ts`,
    ' && this.#host.clusterFormat() >= LEASES_FORMAT',
    '',
  ),
  planted(
    'read-before-lease-index',
    'a holder reads before its service has applied its log',
    `${LEASES}/lease-cell.ts`,
    'appliedIndex >= this.readIndex',
    'Number.isFinite(this.readIndex)',
  ),
];
