// Bugs in the rules of the instances' lease (docs/adr/0036), each with the test that notices it.

import type { DirectedMutant } from './directed-mutants.ts';
import { bug } from './instance-mutants.ts';

const LEASE = 'test/library/instances/lease.long.test.ts';
const MODEL = 'test/library/instances/lease-model.long.test.ts';
const SEEDS = ['test/library/instances/lease-seeds.proof.test.ts', 'one cluster'] as const;
const CORE = 'library/instances/lease/core';
const NEXT = 'library/instances/lease/next-record';

export const LEASE_MUTANTS: readonly DirectedMutant[] = [
  bug(
    'only-the-leader-renews',
    'lease, renewal: a quorum is replaced because its leader has lost the store',
    [CORE, 'age >= stepInMs + (votes ? 0 : pollMs)', 'false'],
    SEEDS,
  ),
  bug(
    'renewal-without-quorum',
    'lease, renewal: a cluster that cannot work keeps its successor waiting',
    [NEXT, '!role.mayRenew', 'false'],
    [LEASE, 'without a quorum let'],
  ),
  bug(
    'any-voter-releases',
    'lease, renewal: an instance that is cut off frees the lease of a working cluster',
    ['library/instances/host/store-host', 'maySave && isOnlyVoter', 'maySave'],
    [LEASE, 'stops while cut off'],
  ),
  bug(
    'takeover-at-once',
    'lease, takeover: a candidate does not wait for the holder to answer',
    [NEXT, 'last - since < waitMs', 'false'],
    SEEDS,
  ),
  bug(
    'renewal-goes-unnoticed',
    "lease, takeover: a candidate takes another's later challenge for its own",
    [CORE, 'seen?.revision === revision &&', 'seen !== null &&'],
    ['src/library/instances/lease/core.test.ts', 'between two loads'],
  ),
  bug(
    'outage-counts-as-waiting',
    'lease, takeover: a holder is replaced as soon as the store is back',
    [CORE, 'state.seen = { ...seen, last: LONG_AGO };', ';'],
    [LEASE, 'starts again after a failed'],
  ),
  bug(
    'first-candidate-wins',
    'lease, takeover: an empty standby takes over although a survivor has newer writes',
    [
      'library/instances/lease/record',
      'position === 0 && challenges.length > 0',
      'challenges.length > 0',
    ],
    [LEASE, 'newest state wins'],
  ),
  bug(
    'stale-holder-acknowledges',
    'lease, freshness: a holder that was paused answers without asking the store',
    ['library/instances/lease/view', "'member' && isFresh(this.#state)", "'member'"],
    SEEDS,
  ),
  bug(
    'lease-counts-from-the-answer',
    'lease, freshness: a late answer of the store makes an expired lease fresh',
    [CORE, 'sentAt.elapsed + freshMs', 'time.elapsed + freshMs'],
    [MODEL, 'with 1 of three'],
  ),
  bug(
    'relayed-lease-counts-from-arrival',
    "lease, freshness: a leader's late answer makes an expired lease fresh",
    [CORE, 'this.#learn(askedAt +', 'this.#learn(time.elapsed +'],
    [MODEL, 'with 2 of three'],
  ),
  bug(
    'relayed-lease-outlasts-its-own',
    'lease, freshness: an instance relies on the long renewal of a peer with other settings',
    [CORE, 'Math.min(message.freshMs, this.#settings.freshMs)', 'message.freshMs'],
    ['src/library/instances/lease/core.test.ts', 'no longer than on its own'],
  ),
  bug(
    'result-skips-the-lease',
    'lease, freshness: a call from before a pause is acknowledged after it',
    [
      'library/instances/calls/lease-gate',
      'if (this.#isFree) sink.applied',
      'if (true) sink.applied',
    ],
    [LEASE, 'in flight'],
  ),
  bug(
    'lease-ignores-suspension',
    'lease, freshness: the lease stays fresh while the machine is suspended',
    ['library/instances/lease/host', 'monotonic + this.#suspendedMs', 'monotonic'],
    [LEASE, 'in flight'],
  ),
  bug(
    'successor-grants-at-once',
    'lease, replacement: locks of the replaced cluster are still held',
    ['library/instances/lease/record', 'Math.max(record.lockWaitMs, record.lockTtlMs)', '0'],
    [LEASE, 'waits for its longest lock'],
  ),
  bug(
    'lock-precedes-its-record',
    'lease, replacement: a long lock is granted before the lease has its TTL',
    ['library/instances/lease/view', 'ttlMs <= this.#state.tenure.grantTtlMs', 'true'],
    [MODEL, 'with 2 of three'],
  ),
  bug(
    'replaced-cluster-returns',
    'lease, replacement: an old cluster takes the lease that its successor has released',
    [CORE, 'if (record.cluster === own.cluster) return false;', 'return false;'],
    [LEASE, 'does not take back'],
  ),
  bug(
    'lease-token-ignored',
    "lease, replacement: a successor's tokens are below those of the last holder",
    ['library/instances/core/bootstrap-plan', 'Math.max(known, leaseToken)', 'known'],
    [LEASE, 'tokens grow even'],
  ),
  bug(
    'reset-blocks-a-bootstrap',
    'lease, resets: one dead pod behind a mesh stops the service',
    ['library/instances/core/peer-table', 'isReset && this.#own.leaseMs !== undefined', 'false'],
    [LEASE, 'only with a store'],
  ),
];
