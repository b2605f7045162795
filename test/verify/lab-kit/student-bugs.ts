// Classic mistakes in a Raft, as edits of lab/reference/raft.ts, and the failure by which the lab must name each.

import { readFileSync } from 'node:fs';
import type { FailureKind } from '../../../lab/cluster/failure.ts';

export const FIXTURE = 'lab/reference/raft.ts';
export const SECOND_RAFT = 'test/verify/lab-kit/second-raft.ts';

/** The text to find must occur exactly once. */
export type Edit = readonly [find: string, replace: string];

export interface StudentBug {
  readonly name: string;
  readonly kind: FailureKind;
  /** A scenario or set of small cases that reveals the bug with seed 1. */
  readonly scenario: string;
  readonly edits: readonly Edit[];
}

export function editedFixture(edits: readonly Edit[], file = FIXTURE): string {
  let source = readFileSync(file, 'utf8');
  for (const [find, replace] of edits) {
    if (source.split(find).length !== 2) throw new Error(`not once in ${file}: ${find}`);
    source = source.replace(find, () => replace);
  }
  return source;
}

export function bug(
  name: string,
  kind: FailureKind,
  scenario: string,
  ...edits: Edit[]
): StudentBug {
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
  bug('a refused vote resets the timer', 'noElection', 'insistent-candidate', [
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

/** Mistakes that need a state or a cluster size which the other scenarios reach rarely or never. */
export const RARE_BUGS: readonly StudentBug[] = [
  bug('one voter is counted twice', 'leaderWithoutMajority', 'election-cases', [
    'if (peers.length === 0) this.#lead();',
    `if (peers.length === 0) this.#lead();
    setTimeout(() => {
      if (this.role !== 'candidate' || this.currentTerm !== term) return;
      for (const peer of peers) void this.host.call(peer, 'requestVote', args).then(count);
    }, 100);`,
  ]),
  bug('a size limit skips an entry, and the batch goes on', 'entriesNotFromLog', 'diverged-logs', [
    'this.log.slice(next - 1 - offset, last - offset),',
    'this.log.slice(next - 1 - offset, last - offset).filter(({ command }, i) => i === 0 || command.length < 500),',
  ]),
  bug('two of four servers elect', 'leaderWithoutMajority', 'election-of-4', [
    '2 * votes >',
    '2 * votes >=',
  ]),
  bug('two of four servers commit', 'committedAlone', 'agreement-of-4', [
    '(indexes.length - 1) >> 1',
    'indexes.length >> 1',
  ]),
  bug('a single server waits for a vote', 'majorityIgnored', 'election-of-1', [
    'if (peers.length === 0) this.#lead();',
    '',
  ]),
  bug('a single server waits for an acknowledgement', 'commitStalled', 'agreement-of-1', [
    'this.host.peers.length === 0',
    'false',
  ]),
  bug('a repeated vote request is refused', 'voteRefused', 'election-cases', [
    ' || this.votedFor === args.candidateId',
    '',
  ]),
  bug('a vote does not reset the timer', 'electionTooEarly', 'election-cases', [
    'this.#save();\n      this.#resetElectionTimer();',
    'this.#save();',
  ]),
  bug('a deposed leader has no timer', 'noElection', 'election-cases', [
    "if (this.role === 'leader') this.#resetElectionTimer();",
    '',
  ]),
  bug('an old leader resets the timer', 'noElection', 'election-cases', [
    'if (term < this.currentTerm)',
    'if (this.role !== "leader") this.#resetElectionTimer(); if (term < this.currentTerm)',
  ]),
  bug('entries after a conflict stay', 'logTooLong', 'replication-cases', [
    'this.log.length = index - this.lastIncludedIndex - 1;\n      this.log.push(entry);',
    'this.log[index - this.lastIncludedIndex - 1] = entry;',
  ]),
  bug('only a log of another length is saved', 'logNotSaved', 'persistence-cases', [
    'if (entries.length > 0)',
    'if (this.log.length !== this.host.load().log.length)',
  ]),
  bug('a voter ignores the term of its snapshot', 'votedForStale', 'snapshot-cases', [
    'lastTerm = this.#termAt(this.#lastIndex)!',
    'lastTerm = this.log.at(-1)?.term ?? 0',
  ]),
  bug('a candidate ignores the term of its snapshot', 'requestFieldWrong', 'snapshot-cases', [
    'this.#termAt(lastLogIndex)!',
    'this.log.at(-1)?.term ?? 0',
  ]),
  bug('a snapshot drops the entries after it', 'snapshotDroppedEntries', 'snapshot-cases', [
    'this.#compact(args.',
    'this.log = []; this.#compact(args.',
  ]),
  bug('the term in the reply to a snapshot is ignored', 'higherTermIgnored', 'snapshot-cases', [
    '{ term: reply.term, success',
    '{ term, success',
  ]),
  bug('a batch is sent after the leader has stepped down', 'sentByNonLeader', 'replication-cases', [
    "if (this.role === 'leader') this.#broadcast();",
    'this.#broadcast();',
  ]),
  bug('a late rejection lowers nextIndex for good', 'notReplicated', 'replication-cases', [
    'Math.max(this.matchIndex[peer]! + 1, reply.conflictIndex)',
    'reply.conflictIndex',
  ]),
];
