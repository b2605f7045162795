// Bugs that need a scene of their own: random runs meet their moment too seldom. Each is planted for the
// test that plays the scene, which has to fail then: directed-mutants.proof.test.ts.

import { CALLER_MUTANTS } from './caller-mutants.ts';
import { CLIENT_ROLE_MUTANTS } from './client-role-mutants.ts';
import { INSTANCE_MUTANTS } from './instance-mutants.ts';
import { JOURNAL_MUTANTS } from './journal-mutants.ts';
import { LEASE_MUTANTS } from './lease-mutants.ts';
import type { Edit, Scene } from './mutant.ts';
import { STEPS_NOT_BACK } from './mutants.ts';
import { SQLITE_MUTANTS } from './sqlite-mutants.ts';

export interface DirectedMutant {
  readonly name: string;
  readonly trap: string;
  readonly edits: readonly Edit[];
  readonly scene: Scene;
}

/** Fixes taken back whose moment is too rare for a regression seed. CI runs these beside the seeds. */
export const DIRECTED_REGRESSIONS: readonly DirectedMutant[] = [
  {
    name: 'election-bound-includes-failed-node',
    trap: "the simulator's time for an election runs while a failed node waits for its disk",
    edits: [
      {
        file: 'src/verify/sim/liveness.ts',
        find: "report?.state === 'running'",
        replace: 'report !== undefined',
      },
    ],
    scene: ['src/verify/sim/liveness.test.ts', 'failed node'],
  },
  {
    name: 'catch-up-time-left-out',
    trap: "the simulator's time for watchers leaves out that a slowed node replays its whole log to them",
    edits: [
      {
        file: 'src/verify/sim/liveness.ts',
        find: 'this.#parts.workload.catchUpUs?.() ?? 0',
        replace: '0',
      },
    ],
    scene: ['src/verify/sim/liveness.test.ts', 'watchers'],
  },
  {
    name: 'torn-removal-marker-unexpected',
    trap: 'the simulator blames a removed node that crashed while it wrote its data-loss marker',
    edits: [
      {
        file: 'src/verify/sim/oracles/watched.ts',
        find: 'this.#shadow.condemnedFor = reason;',
        replace: '',
      },
    ],
    scene: ['src/verify/sim/cluster/expected-failures.test.ts', 'removed node'],
  },
];

export const DIRECTED_MUTANTS: readonly DirectedMutant[] = [
  ...DIRECTED_REGRESSIONS,
  ...INSTANCE_MUTANTS,
  ...LEASE_MUTANTS,
  ...JOURNAL_MUTANTS,
  ...CLIENT_ROLE_MUTANTS,
  ...SQLITE_MUTANTS,
  ...CALLER_MUTANTS,
  {
    name: 'stateless-members-refuse-each-other',
    trap: 'members that have lost their states refuse each other as unknown',
    edits: [
      {
        file: 'src/core/members/member.ts',
        find: 'if (this.#isFellowWithoutState(peer, theirs)) return null;',
        replace: '',
      },
    ],
    scene: [
      'test/verify/sim/server-startup.long.test.ts',
      'members that have lost their states elect',
    ],
  },
  {
    name: 'lease-by-own-patience',
    trap: 'a leader counts on its own election timeout, while others have a shorter one',
    edits: [
      {
        file: 'src/core/engine/raft/extensions/lease.ts',
        find: 'Math.min(electionTicks, (promise.patienceMs ?? 0) / tickMs)',
        replace: 'electionTicks',
      },
    ],
    scene: ['test/core/paper/reads.test.ts', 'no longer than the others are patient'],
  },
  {
    name: 'nobody-steps-back',
    trap: 'two nodes that ask at the same moment run in the same term, and split the votes',
    edits: [STEPS_NOT_BACK],
    scene: ['test/core/paper/election.test.ts', 'two nodes that ask at the same moment'],
  },
  {
    name: 'state-of-other-history',
    trap: 'a state fits a log by index and term alone',
    edits: [
      {
        file: 'src/core/engine/driver/recovery.ts',
        find: 'if (isOfOtherHistory(machine, recovered))',
        replace: 'if (false)',
      },
    ],
    scene: ['test/library/scenarios/divergence.long.test.ts', 'a snapshot of the other history'],
  },
  {
    name: 'replay-compared',
    trap: 'a sound node stops, for its mended apply() answers old commands in a new way',
    edits: [
      {
        file: 'src/library/node/consistency/results/divergence-check.ts',
        find: 'this.replayingUpTo(last);',
        replace: '',
      },
    ],
    scene: ['test/core/scenarios/drift.long.test.ts', 'a replay after kill'],
  },
  {
    name: 'founders-not-compared',
    trap: 'founders that were started with different lists begin different clusters',
    edits: [
      {
        file: 'src/core/members/start/empty.ts',
        find: 'own.includes(peer) && !isSameList',
        replace: 'false',
      },
    ],
    scene: ['test/core/scenarios/identity.long.test.ts', 'founders with different lists'],
  },
  {
    name: 'progress-is-no-contact',
    trap: 'a leader whose long message is still arriving is taken for dead',
    edits: [
      {
        file: 'src/core/engine/raft/extensions/link-hints.ts',
        find: 'if (core.leader === peer) core.ticksSinceContact = 0;',
        replace: '',
      },
    ],
    scene: ['test/core/paper/election.test.ts', 'a long message that gets on is contact'],
  },
  {
    name: 'half-a-command-stays',
    trap: 'apply() broke half way, and what it had changed by then stays in the state',
    edits: [
      {
        file: 'src/core/engine/driver/apply/applier.ts',
        find: '      else await machine.reset!();\n',
        replace: '',
      },
    ],
    scene: ['src/library/node/runtime/user-code.long.test.ts', 'breaks half way'],
  },
  {
    name: 'told-and-silent',
    trap: 'a member that was told of another cluster keeps that to itself, and the others go on as the old one',
    edits: [
      {
        file: 'src/core/members/member.ts',
        find: 'this.recovered.replacedBy ?? newest.origin',
        replace: 'newest.origin',
      },
    ],
    scene: ['test/core/scenarios/identity.long.test.ts', 'beside one member that was told'],
  },
  {
    name: 'lock-time-from-the-answer',
    trap: 'a holder counts its time from the answer, not from its question: others may have the lock before it is told',
    edits: [
      {
        file: 'src/shared/coordination/locks/renewed-grant.ts',
        find: '    this.#time.begin(asked, this.#ttlMs);',
        replace: '    void asked;\n    this.#time.begin(this.#time.timestamp, this.#ttlMs);',
      },
    ],
    scene: ['src/shared/coordination/locks/lock-request.test.ts', 'from the question'],
  },
  {
    name: 'slow-commands-at-once',
    trap: 'as many slow commands as quick ones go into the state machine in one go, and hold the event loop',
    edits: [
      {
        file: 'src/core/engine/driver/apply/batch-size.ts',
        find: '    this.max = Math.max(1, Math.floor((commands * applySliceMs) / ms));\n',
        replace: '',
      },
    ],
    scene: ['src/core/engine/driver/apply/batch-size.test.ts', 'slow commands'],
  },
  {
    name: 'follower-read-before-the-first-commit',
    trap: "a new leader answers a follower's read before it knows what is committed",
    edits: [
      {
        file: 'src/core/engine/raft/extensions/quorum-reads.ts',
        find: 'm.term !== core.currentTerm || core.log.commitIndex < role.termStart',
        replace: 'm.term !== core.currentTerm',
      },
    ],
    scene: ['test/core/raft/reads.test.ts', 'although both are a quorum'],
  },
  {
    name: 'scope-serves-another-database',
    trap: 'a request scope answers the reads of any node from its own',
    edits: [
      {
        file: 'src/library/sqlite/drivers/with-request.ts',
        find: 'scope?.node === node ? scope : null',
        replace: 'scope ?? null',
      },
    ],
    scene: ['test/library/sqlite/requests.test.ts', 'another database'],
  },
  {
    name: 'stream-commits-after-a-failed-begin',
    trap: 'the statements that a pipeline has sent after a failed BEGIN are committed alone',
    edits: [
      {
        file: 'src/library/sqlite/drivers/libsql/hrana-stream.ts',
        find: 'isPipelined: true',
        replace: 'isPipelined: false',
      },
    ],
    scene: ['test/library/sqlite/libsql/lock-holders.long.test.ts', 'its failed BEGIN'],
  },
  {
    name: 'hand-over-to-a-leaving-replica',
    trap: 'a replica that leaves counts on another that leaves too',
    edits: [
      {
        file: 'src/library/instances/agreement/departure.ts',
        find: 'holders.includes(node) && !leaving.includes(node)',
        replace: 'holders.includes(node)',
      },
    ],
    scene: ['test/library/instances/agreement.long.test.ts', 'stop together'],
  },
];
