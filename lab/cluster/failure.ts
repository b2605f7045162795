// The ways in which a scenario can fail, as data. lab/words has the sentence for each kind.

import type { LabOperation } from '../../ui/engine/lab-history.ts';

/** The clients of part 3 have the ids from this one on. */
export const FIRST_CLIENT = 100;

/** The rule that each kind of failure breaks. Ids such as AE2 are those of docs/internals/figure-2.md. */
export const RULE_OF = {
  // Terms and elections.
  termDecreased: 'terms',
  initialValueWrong: 'initial',
  roleChanged: 'roles',
  replyTermWrong: 'messages',
  requestFieldWrong: 'messages',
  higherTermIgnored: 'All2',
  oldTermAccepted: 'AE1',
  oldTermVote: 'RV1',
  votedTwice: 'RV2',
  voteForgotten: 'RV2',
  voteNotRecorded: 'RV2',
  votedForStale: 'RV2',
  voteRefused: 'RV2',
  voteNotGranted: 'RV2',
  noOwnVote: 'Cand1',
  votesNotRequested: 'Cand1',
  leaderWithoutMajority: 'Cand2',
  oldVotesCounted: 'Cand2',
  majorityIgnored: 'Cand2',
  leaderNotFollowed: 'Cand3',
  twoLeaders: 'Election Safety',
  sentByNonLeader: 'Lead1',
  noHeartbeat: 'heartbeats',
  needlessElection: 'Lead1',
  noElection: 'timer',
  electionTooEarly: 'timer',
  timeoutNotRandom: 'random',
  // Replication.
  acceptedWithoutMatch: 'AE2',
  rejectedWithMatch: 'AE2',
  truncatedWithoutConflict: 'AE3',
  logTooLong: 'AE3',
  entriesNotStored: 'AE4',
  commitBeyondNewEntries: 'AE5',
  commitTooLow: 'AE5',
  commitChanged: 'changes',
  logChanged: 'changes',
  leaderChangedLog: 'Leader Append-Only',
  startResultWrong: 'Lead2',
  entriesNotFromLog: 'Lead3',
  nextIndexNotReset: 'nextIndex',
  notReplicated: 'Lead3',
  matchIndexTooHigh: 'matchIndex',
  matchIndexDecreased: 'matchIndex',
  matchIndexKept: 'matchIndex',
  oldReplyUsed: 'matchIndex',
  slowBackup: 'backup',
  committedOld: 'Lead4',
  committedAlone: 'Lead4',
  commitStalled: 'Lead4',
  // Applying.
  appliedOutOfOrder: 'All1',
  appliedUncommitted: 'All1',
  appliedWrongEntry: 'All1',
  applyStalled: 'All1',
  appliedNotRecorded: 'All1',
  appliedDifferent: 'State Machine Safety',
  // Persistence and snapshots.
  voteNotSaved: 'persistence',
  logNotSaved: 'persistence',
  savedInSteps: 'atomicSave',
  savedWithoutEntry: 'atomicSave',
  notRestored: 'persistence',
  oldSnapshotInstalled: 'snapshots',
  oldTermSnapshot: 'IS1',
  snapshotNotKept: 'compaction',
  snapshotDroppedEntries: 'IS6',
  rejectedBeforeSnapshot: 'skip',
  snapshotWrong: 'snapshots',
  snapshotNotApplied: 'snapshots',
  compactionChangedLog: 'snapshots',
  logNotCompacted: 'compaction',
  snapshotNotUsed: 'snapshots',
  needlessSnapshot: 'cost',
  snapshotTooLarge: 'memory',
  // Progress and cost.
  noLeader: 'progress',
  noAgreement: 'progress',
  notApplied: 'progress',
  termsDiffer: 'progress',
  timedOut: 'progress',
  tooManyRequests: 'cost',
  tooManyBytes: 'cost',
  sentWithHeartbeats: 'speed',
  tooSlow: 'speed',
  minorityLeads: 'majority',
  minorityCommits: 'majority',
  minorityAnswers: 'majority',
  // The key/value service, and Kontiki's own invariants.
  valueNotWritten: 'linearizability',
  writeRepeated: 'once',
  writeMissing: 'linearizability',
  equalWriteMissing: 'linearizability',
  notLinearizable: 'linearizability',
  historyUndecided: 'linearizability',
  operationStuck: 'clients',
  clientStorm: 'cost',
  snapshotAhead: 'serviceSnapshots',
  snapshotNotDue: 'serviceSnapshots',
  snapshotTooSoon: 'serviceSnapshots',
  snapshotOverdue: 'serviceSnapshots',
  memoryGrows: 'memory',
  invariant: 'invariant',
  // The use of the lab's interface.
  threw: 'interface',
  badValue: 'interface',
  handlerWaits: 'interface',
  messageStorm: 'budget',
  timerStorm: 'budget',
  endlessLoop: 'budget',
} as const;

export type FailureKind = keyof typeof RULE_OF;
export type LabRule = (typeof RULE_OF)[FailureKind];
export type Details = Readonly<Record<string, string | number>>;

/** The event that a server was handling. `content` is the message as JSON. */
export type Activity =
  | { readonly kind: 'constructor' | 'timer' | 'start' | 'snapshot' }
  | { readonly kind: 'apply' | 'operation'; readonly content: string }
  | {
      readonly kind: 'request' | 'reply' | 'lost';
      readonly method: string;
      readonly peer: number;
      readonly content: string;
    };

/** The likely mistake behind a failure of a student's service. */
export interface Cause {
  readonly kind:
    | 'idsChanged'
    | 'idsReused'
    | 'duplicateExecuted'
    | 'oldDuplicateExecuted'
    | 'tableNotRestored'
    | 'stateNotRestored'
    | 'clientForgotten'
    | 'answeredBySnapshot'
    | 'inheritedKey'
    | 'emptyString'
    | 'commandEncoding'
    | 'snapshotEncoding'
    | 'notAwaited'
    | 'returnedWithoutReply'
    | 'resultChanged'
    | 'answeredEarly'
    | 'otherCommand'
    | 'localRead'
    | 'answeredWithoutEntry'
    | 'retriedGet'
    | 'entryWithoutEffect'
    | 'wrongExecution'
    | 'clientIdle'
    | 'successIgnored'
    | 'leaderNotCalled'
    | 'leaderRefuses'
    | 'waitsWithoutEntry'
    | 'waitsForLostEntry'
    | 'handlerNotWoken'
    | 'slowRaft'
    | 'slowService';
  readonly details: Details;
}

export interface ShownOperation extends LabOperation {
  /** The committed entries that are known to hold the operation. */
  readonly indexes?: readonly number[];
}

export interface Failure {
  readonly kind: FailureKind;
  /** The values of the placeholders in the kind's sentence. */
  readonly details: Details;
  /** The id of a server or of a client. */
  readonly server?: number;
  readonly activity?: Activity;
  /** The few operations that show that a history is not linearizable. */
  readonly operations?: readonly ShownOperation[];
  readonly cause?: Cause;
  /** Whether the mistake is in the service or its client, and not in the Raft below. */
  readonly isInService?: boolean;
}

/** Ends a scenario. */
export class ScenarioFailed extends Error {
  readonly failure: Failure;

  constructor(failure: Failure, atMs: number) {
    super(`at ${atMs} virtual ms: ${JSON.stringify(failure)}`);
    this.failure = failure;
  }
}

/** The details that hold a log index if they are numbers. */
const INDEX_DETAILS = ['index', 'first', 'last', 'lost', 'prevLogIndex'];

/** Returns the log indexes that the text of a failure names, or else those of its operations, in ascending order. */
export function indexesNamed({ details, cause, operations = [] }: Failure): number[] {
  const named = INDEX_DETAILS.flatMap(name => [details[name], cause?.details[name]]);
  const ofOperations = operations.flatMap(({ indexes }) => [indexes?.[0], indexes?.at(-1)]);
  const isIndex = (value: unknown): value is number => typeof value === 'number' && value > 0;
  const indexes = (named.some(isIndex) ? named : ofOperations).filter(isIndex);
  return [...new Set(indexes)].sort((a, b) => a - b);
}

export function serverName(id: number): string {
  return id < FIRST_CLIENT ? `S${id}` : `C${id - FIRST_CLIENT}`;
}
