// Bugs in the rules of the journal (src/library/instances/journal/README.md), each with the test that notices it.

import type { DirectedMutant } from './directed-mutants.ts';
import { bug } from './instance-mutants.ts';

const JOURNAL = 'test/library/instances/journal.long.test.ts';
const MODEL = ['test/library/instances/journal-model.long.test.ts', 'of 2 instances'] as const;
const STANDBY = 'test/library/instances/standby.long.test.ts';
const FAILING = 'test/library/instances/failing-store.long.test.ts';
const DEPLOYS = 'test/library/instances/deploys.long.test.ts';
const WRITER = 'library/instances/journal/writer';
const RULES = 'library/instances/journal/rules';
const KEEP_ALIVES = 'library/instances/journal/keep-alives';
const NEXT = 'library/instances/lease/next-record';
const LOCKS = 'shared/coordination/locks/lock-table';

export const JOURNAL_MUTANTS: readonly DirectedMutant[] = [
  bug(
    'commit-before-the-journal',
    'J1: a write is acknowledged before the store has it',
    ['core/engine/raft/extensions/commit-limit', 'core.config.commitLimit?.(n) ?? n', 'n'],
    [JOURNAL, 'crash of all 1 '],
  ),
  bug(
    'expiry-is-a-keep-alive',
    'J1: a waiter gets a lock that the journal shows with its old holder',
    [KEEP_ALIVES, 'locks.mayExpireWithin(passedMs)', 'false'],
    [JOURNAL, 'expiry of a lock'],
  ),
  bug(
    'first-renewal-is-a-keep-alive',
    'J1: a lock that its holder has renewed gets no full TTL at the next takeover',
    [KEEP_ALIVES, 'locks.isInherited(token)', 'false'],
    [JOURNAL, 'at the next takeover too'],
  ),
  bug(
    'append-after-a-fence',
    "J2: a replaced leader appends after its successor's fence",
    [RULES, '!facts.hasRenewedSinceHead', 'false'],
    MODEL,
  ),
  bug(
    'start-without-a-fence',
    'J2: a cluster starts although its fence was not stored',
    [
      'library/instances/core/joiner',
      "outcome === 'saved'",
      "outcome === 'saved' || outcome === 'failed'",
    ],
    [JOURNAL, 'until its fence'],
  ),
  bug(
    'append-after-a-gap',
    'J3: the journal goes on without the entries that the log has dropped',
    [
      RULES,
      "{ kind: 'append', after: checkpointIndex } : { kind: 'checkpoint' }",
      "{ kind: 'append', after: checkpointIndex } : { kind: 'append', after: quorumIndex }",
    ],
    MODEL,
  ),
  bug(
    'prune-up-to-the-newest-checkpoint',
    'J3: the checkpoint before a damaged one can no longer be continued',
    [WRITER, 'Math.min(earlier.covered, covered)', 'covered + 1'],
    [JOURNAL, 'before the newest'],
  ),
  bug(
    'lost-checkpoint-goes-unnoticed',
    'J3: the leader appends to a journal whose checkpoint is gone',
    ['library/instances/host/journal-host', 'isMissing && writer', 'false && writer'],
    [JOURNAL, 'only the checkpoint'],
  ),
  bug(
    'lost-lease-goes-unnoticed',
    'J3: an idle cluster does not save its state into an emptied store',
    ['library/instances/lease/core', 'isOwn && revision < seen.revision', 'false'],
    [JOURNAL, 'lost the checkpoint and'],
  ),
  bug(
    'leader-without-the-store-stays',
    'all writes wait because the leader alone has lost the store',
    ['library/instances/host/journal-host', 'freshUntil <= before', 'true'],
    [JOURNAL, 'hands over to another voter'],
  ),
  bug(
    'stop-waits-for-the-store',
    'a stop during an outage lasts until the platform kills the process',
    ['library/instances/host/instance', 'this.#store?.isDown === true', 'false'],
    [JOURNAL, 'stop within ten seconds'],
  ),
  bug(
    'evidence-ends-the-wait',
    'J5: a candidate takes over while the holder may still read',
    [NEXT, 'leaseTimes(durationMs).freshMs * (1 + MARGIN)', '0'],
    ['test/library/instances/lease-model.long.test.ts', 'schedule of 2 instances'],
  ),
  bug(
    'inherited-lock-keeps-its-expiry',
    'J5: a successor grants a lock whose last renewal it does not know',
    [LOCKS, 'this.#extend(request).isInherited = true', 'request.isInherited = true'],
    [JOURNAL, 'for a full TTL'],
  ),
  bug(
    'each-takeover-extends-a-lock',
    'J5: the lock of a dead process never expires in a crash loop',
    [LOCKS, ' && !request.isInherited', ''],
    [JOURNAL, 'in a crash loop'],
  ),
  bug(
    'any-voter-takes-over-at-once',
    'J6: a voter that has left takes the lease from a working quorum',
    ['library/instances/core/core', 'config.voters.length === 2', 'true'],
    [JOURNAL, 'leaves a working quorum'],
  ),
  bug(
    'two-silent-instances-are-gone',
    'J7: a takeover does not wait for instances that may be a quorum',
    ['library/instances/core/peer-table', 'isOnly || this.isUnlisted(address)', 'true'],
    [JOURNAL, 'two that are listed'],
  ),
  bug(
    'silence-counts-without-the-store',
    'J7: a voter ends its cluster when no other can start',
    [
      'library/instances/lease/view',
      'failure === null && seen?.record.journal !== undefined',
      'true',
    ],
    [JOURNAL, 'stays in its cluster'],
  ),
  bug(
    'standby-answers-before-it-has-applied',
    'a standby reads a state that lacks an acknowledged write',
    ['library/instances/standby/calls', 'this.#host.hasApplied(answer.needs)', 'true'],
    [STANDBY, 'an answer waits'],
  ),
  bug(
    'refusal-ends-the-journal',
    'a leader that is refused the journal commits without it',
    [
      'library/instances/host/journal-host',
      'incarnation.firstIndex === 0',
      'incarnation.firstIndex === 0 || this.#parts.store.isAbsent',
    ],
    [JOURNAL, 'never seen the journal'],
  ),
  bug(
    'failed-append-commits',
    'J1: a quorum acknowledges ahead of a store that fails',
    [WRITER, 'return Math.max(this.#stored, this.#awaited - 1)', 'return quorumIndex'],
    [JOURNAL, 'instances wait while it is down'],
  ),
  bug(
    'standby-sends-a-write-again',
    'a write is applied twice because its message was stored and reported as failed',
    ['library/instances/standby/calls', 'wasNotPerformed(error)', 'true'],
    [FAILING, 'message was stored'],
  ),
  bug(
    'handover-from-an-old-state',
    'a standby takes over without the end of the journal',
    ['library/instances/host/first-state', 'header.index !== head.last', 'false'],
    [STANDBY, 'lacks the end'],
  ),
  bug(
    'blind-instance-takes-over',
    'an instance that cannot read the journal starts from the checkpoint alone',
    ['library/instances/journal/store', 'throw new Error(JOURNAL_UNAVAILABLE)', 'return []'],
    [JOURNAL, 'cannot read the journal'],
  ),
  bug(
    'joins-without-a-journal',
    'an instance whose store has no journal becomes ready, and replaces those that work',
    ['library/instances/core/joiner', 'hasJournal === true && ', ''],
    [JOURNAL, 'adds the store waits'],
  ),
  bug(
    'last-outcomes-are-not-stored',
    'J8: the outcomes of the last commands wait for the next write',
    [WRITER, 'this.#outcomeDelay === null && this.#hasNewOutcomes', 'false'],
    [DEPLOYS, 'the last before a crash'],
  ),
  bug(
    'other-code-decides-an-outcome',
    'J8: a changed program refuses a command whose outcome the journal lacks',
    ['library/instances/host/first-state', 'code !== machine.state.codeChecksum', 'false'],
    [DEPLOYS, 'must not refuse'],
  ),
];
