// Classic mistakes in a Raft, as edits of fixture-raft.ts, and the failure by which the lab must name each.

import { readFileSync } from 'node:fs';
import type { FailureKind } from '../../../lab/cluster/failure.ts';

export const FIXTURE = 'test/verify/lab-kit/fixture-raft.ts';

/** The text to find must occur exactly once. */
export type Edit = readonly [find: string, replace: string];

export interface StudentBug {
  readonly name: string;
  readonly kind: FailureKind;
  /** A scenario that reveals the bug with seed 1. */
  readonly scenario: string;
  readonly edits: readonly Edit[];
}

export function editedFixture(edits: readonly Edit[]): string {
  let source = readFileSync(FIXTURE, 'utf8');
  for (const [find, replace] of edits) {
    if (source.split(find).length !== 2) throw new Error(`not once in ${FIXTURE}: ${find}`);
    source = source.replace(find, () => replace);
  }
  return source;
}

function bug(name: string, kind: FailureKind, scenario: string, ...edits: Edit[]): StudentBug {
  return { name, kind, scenario, edits };
}

const VOTE_REPLY = 'return { term: this.currentTerm, voteGranted };';
const LOG_CHECK = 'if (prevLogIndex >= this.lastIncludedIndex &&';
const FIRST_ENTRY = 'let index = prevLogIndex;\n    for (';
const FOLLOWER_COMMIT = 'this.#commit(Math.min(leaderCommit, index));';
const STILL_LEADS = "if (this.role !== 'leader' || this.currentTerm !== term) return;";

export const CLASSIC_BUGS: readonly StudentBug[] = [
  // Elections.
  bug('a fixed timeout', 'timeoutNotRandom', 'stable-leader', ['(1 + Math.random())', '1.5']),
  bug('a refused vote resets the timer', 'timerResetByRefusal', 'insistent-candidate', [
    VOTE_REPLY,
    `this.#resetElectionTimer(); ${VOTE_REPLY}`,
  ]),
  bug('a vote by log length', 'votedForStale', 'longer-older-log', [
    'isFree && isUpToDate',
    'isFree && args.lastLogIndex >= this.#lastIndex',
  ]),
  bug('a heartbeat clears the vote', 'voteForgotten', 'stable-leader', [
    "this.role = 'follower';",
    "this.role = 'follower'; this.votedFor = null; this.#save();",
  ]),
  bug('votes of an earlier term are counted', 'oldVotesCounted', 'late-votes', [
    'this.currentTerm !== term || !reply.voteGranted',
    '!reply.voteGranted',
  ]),
  bug('a higher term in a reply is ignored', 'higherTermIgnored', 'term-in-reply', [
    `this.#observeTerm(reply.term);\n    ${STILL_LEADS}`,
    STILL_LEADS,
  ]),
  // Replication.
  bug('a heartbeat skips the consistency check', 'acceptedWithoutMatch', 'stranded-leaders', [
    LOG_CHECK,
    `${LOG_CHECK} entries.length > 0 &&`,
  ]),
  bug('truncation without a conflict', 'truncatedWithoutConflict', 'lossy-network', [
    FIRST_ENTRY,
    `if (prevLogIndex >= this.lastIncludedIndex) this.log.length = prevLogIndex - this.lastIncludedIndex;
     this.#save(); ${FIRST_ENTRY}`,
  ]),
  bug('matchIndex is computed after the await', 'matchIndexTooHigh', 'follower-returns', [
    'this.matchIndex[peer] = last;',
    'this.matchIndex[peer] = this.#lastIndex;',
  ]),
  bug('matchIndex is kept between leaderships', 'matchIndexKept', 'late-acknowledgements', [
    'this.matchIndex[peer] = 0;',
    'this.matchIndex[peer] ??= 0;',
  ]),
  bug('a reply of an earlier term is used', 'oldReplyUsed', 'late-acknowledgements', [
    STILL_LEADS,
    "if (this.role !== 'leader') return;",
  ]),
  bug('an older term is committed by counting', 'committedOld', 'diverged-logs', [
    'if (this.#termAt(median) === this.currentTerm) ',
    '',
  ]),
  bug('a commit beyond the last new entry', 'commitBeyondNewEntries', 'diverged-logs', [
    FOLLOWER_COMMIT,
    'this.#commit(Math.min(leaderCommit, this.#lastIndex));',
  ]),
  bug('backing up one entry at a time', 'slowBackup', 'diverged-logs', [
    '+ 1, reply.conflictIndex);',
    '+ 1, next - 1);',
  ]),
  bug('an entry is applied twice', 'appliedOutOfOrder', 'one-by-one', [
    FOLLOWER_COMMIT,
    `if (this.lastApplied > this.lastIncludedIndex) this.lastApplied -= 1; ${FOLLOWER_COMMIT}`,
  ]),
  // Persistence.
  bug('the vote is not saved', 'voteNotSaved', 'restarts', [
    'this.votedFor = args.candidateId;\n      this.#save();',
    'this.votedFor = args.candidateId;',
  ]),
  bug('start() does not save', 'logNotSaved', 'restarts', [
    'this.log.push({ term, command });\n    this.#save();',
    'this.log.push({ term, command });',
  ]),
  bug('an old snapshot is installed', 'oldSnapshotInstalled', 'late-snapshot', [
    ' && args.lastIncludedIndex > this.commitIndex',
    '',
  ]),
  bug('a wrong offset after compaction', 'compactionChangedLog', 'compaction', [
    'this.log.slice(index - this.lastIncludedIndex)',
    'this.log.slice(index)',
  ]),
  // JavaScript.
  bug('Promise.all() on votes', 'majorityIgnored', 'isolated-leader', [
    'for (const call of calls) void call.then(count);',
    'void Promise.all(calls).then(replies => replies.map(count));',
  ]),
  bug('!votedFor with server 0', 'votedTwice', 'split-votes', [
    'this.votedFor === null ||',
    '!this.votedFor ||',
  ]),
  bug('sort() without a comparator', 'committedAlone', 'follower-returns', [
    'sort((a, b) => a - b)',
    'sort()',
  ]),
  bug('the heartbeat timer outlives the leadership', 'sentByNonLeader', 'isolated-leader', [
    'clearInterval(this.#heartbeats);',
    '',
  ]),
];

/** Mistakes for the lab's other checks. */
export const OTHER_BUGS: readonly StudentBug[] = [
  bug('no election timer', 'noElection', 'stable-leader', ['this.#campaign(),', '{},']),
  bug('half of the votes are enough', 'leaderWithoutMajority', 'no-majority', [
    '2 * votes > peers.length + 1',
    '2 * votes >= peers.length',
  ]),
  bug('a granted vote is not recorded', 'voteNotRecorded', 'stable-leader', [
    'this.votedFor = args.candidateId;',
    '',
  ]),
  bug('a vote for an older term', 'oldTermVote', 'late-requests', [
    'args.term === this.currentTerm && isFree && isUpToDate',
    'args.term < this.currentTerm || (isFree && isUpToDate)',
  ]),
  bug('an older leader is obeyed', 'oldTermAccepted', 'term-in-reply', [
    'if (term < this.currentTerm) return false;',
    '',
  ]),
  bug('a candidate does not follow', 'leaderNotFollowed', 'split-votes', [
    "this.role = 'follower';",
    '',
  ]),
  bug('heartbeats are too frequent', 'tooManyRequests', 'stable-leader', [
    'HEARTBEAT_MS = 100',
    'HEARTBEAT_MS = 10',
  ]),
  bug('the whole log is sent each time', 'tooManyBytes', 'large-commands', [
    'this.nextIndex[peer] = last + 1;',
    '',
  ]),
  bug('a conflicting entry stays', 'entriesNotStored', 'longer-older-log', [
    'this.#termAt(index) === entry.term',
    'index <= this.#lastIndex',
  ]),
  bug('start() returns the wrong index', 'startResultWrong', 'one-by-one', [
    'index: this.#lastIndex, term',
    'index: this.#lastIndex - 1, term',
  ]),
  bug('entries are sent from the wrong offset', 'entriesNotFromLog', 'compaction', [
    'const offset = this.lastIncludedIndex;',
    'const offset = Math.max(0, this.lastIncludedIndex - 1);',
  ]),
  bug('the leader never commits', 'commitStalled', 'one-by-one', ['this.#advanceCommit();', '']),
  bug('nothing is applied', 'applyStalled', 'one-by-one', [
    "this.host.apply({ kind: 'command'",
    "void ({ kind: 'command'",
  ]),
  bug('uncommitted entries are applied', 'appliedUncommitted', 'burst', [
    'this.lastApplied < this.commitIndex',
    'this.lastApplied < this.#lastIndex',
  ]),
  bug('the wrong entry is applied', 'appliedWrongEntry', 'one-by-one', [
    'this.log[this.lastApplied - this.lastIncludedIndex - 1]!',
    'this.log[0]!',
  ]),
  bug('nothing is restored', 'notRestored', 'restarts', ['Object.assign(this, host.load());', '']),
  bug('the restored snapshot is not applied', 'snapshotNotApplied', 'restart-from-snapshot', [
    'if (this.snapshotData !== null) this.#applySnapshot(this.snapshotData);',
    'this.commitIndex = this.lastApplied = this.lastIncludedIndex;',
  ]),
  bug('a snapshot has other data', 'snapshotWrong', 'behind-after-crash', [
    'data: this.snapshotData!',
    "data: ''",
  ]),
  bug('snapshot() does nothing', 'logNotCompacted', 'compaction', [
    'if (index > this.lastIncludedIndex) this.#compact',
    'if (false) this.#compact',
  ]),
  bug('a reply without its term', 'badValue', 'stable-leader', [
    VOTE_REPLY,
    'return { voteGranted };',
  ]),
  bug('a handler waits', 'handlerWaits', 'stable-leader', [
    VOTE_REPLY,
    'return new Promise(resolve => setTimeout(resolve, 5));',
  ]),
  bug('each reply triggers a broadcast', 'messageStorm', 'stable-leader', [
    STILL_LEADS,
    `${STILL_LEADS} this.#broadcast();`,
  ]),
  bug('timers multiply', 'timerStorm', 'stable-leader', [
    'this.host = host;',
    'this.host = host; const tick = () => setInterval(tick, 5); tick();',
  ]),
];

/** Other ways to write a correct Raft, at the limits that the lab's page states. */
export const CORRECT_VARIANTS: Readonly<Record<string, readonly Edit[]>> = {
  'short timeouts': [
    ['HEARTBEAT_MS = 100', 'HEARTBEAT_MS = 50'],
    ['ELECTION_MS * (1 + Math.random())', '250 + 200 * Math.random()'],
  ],
  'long timeouts': [
    ['HEARTBEAT_MS = 100', 'HEARTBEAT_MS = 150'],
    ['ELECTION_MS * (1 + Math.random())', '600 + 200 * Math.random()'],
  ],
  'a broadcast of all missing entries in each start()': [
    ['BATCH_MAX = 20', 'BATCH_MAX = 1e6'],
    ['if (!this.#isFlushDue) {', 'this.#broadcast(); if (false) {'],
    ['if (last < this.#lastIndex) void this.#replicate(peer);', ''],
  ],
  'a broadcast after each commit': [
    ['if (!this.#isFlushDue) {', 'this.#broadcast(); if (false) {'],
    [
      'this.#advanceCommit();',
      'const old = this.commitIndex; this.#advanceCommit(); if (this.commitIndex > old) this.#broadcast();',
    ],
  ],
  'replication with heartbeats only': [
    ['BATCH_MAX = 20', 'BATCH_MAX = 1e6'],
    ['if (!this.#isFlushDue) {', 'if (false) {'],
    ['if (last < this.#lastIndex) void this.#replicate(peer);', ''],
    ['reply.conflictIndex);\n      void this.#replicate(peer);', 'reply.conflictIndex);'],
  ],
  'an empty entry at each election': [
    [
      'this.#heartbeats = setInterval(',
      "this.log.push({ term: this.currentTerm, command: '' }); this.#save(); this.#heartbeats = setInterval(",
    ],
  ],
  'a polled deadline and long chains of awaits': [
    [
      'this.#electionTimer = setTimeout(() => this.#campaign(), ELECTION_MS * (1 + Math.random()));',
      'this.deadline = Date.now() + ELECTION_MS * (1 + Math.random());',
    ],
    [
      'this.host = host;',
      `this.host = host;
       void (async () => {
         for (;;) {
           await new Promise(resolve => setTimeout(resolve, 20));
           const now = performance.now();
           for (let i = 0; i < 40; i++) await null;
           if (performance.now() !== now) throw new Error('time has passed');
           if (this.role !== 'leader' && Date.now() >= this.deadline) this.#campaign();
         }
       })();`,
    ],
  ],
};
