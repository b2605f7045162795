// Each requirement of docs/guide/lab.md in the page's words, with wrong solutions that break it.

import {
  bug,
  CLASSIC_BUGS,
  type Edit,
  OTHER_BUGS,
  RARE_BUGS,
  type StudentBug,
} from './student-bugs.ts';

export const KNOWN_BUGS: readonly StudentBug[] = [...CLASSIC_BUGS, ...OTHER_BUGS, ...RARE_BUGS];

function known(...names: string[]): StudentBug[] {
  return names.map(name => {
    const found = KNOWN_BUGS.find(one => one.name === name);
    if (found === undefined) throw new Error(`no bug is called: ${name}`);
    return found;
  });
}

const TIMEOUT = 'ELECTION_MS * (1 + Math.random())';
const SET_SNAPSHOT =
  '[this.lastIncludedIndex, this.lastIncludedTerm, this.snapshotData] = [index, term, data];';
const SHORTEN_LOG =
  'this.log = this.#termAt(index) === term ? this.log.slice(index - this.lastIncludedIndex) : [];';
const APPLY = "this.host.apply({ kind: 'command', index: this.lastApplied, command });";
const MOVE_INDEXES = 'this.commitIndex = this.lastApplied = this.lastIncludedIndex;';
const START_SAVES = 'this.log.push({ term, command });\n    this.#save();';
const START_SAVES_LAST: Edit[] = [
  [START_SAVES, 'this.log.push({ term, command });'],
  ['return { index: this.#lastIndex,', 'this.#save(); return { index: this.#lastIndex,'],
];
const SAVE_LATER =
  'void (async () => { for (let i = 0; i < 5; i++) await null; this.#save(); })();';

export const NO_FLUSH: Edit = ['if (!this.#isFlushDue) {', 'if (false) {'];

export const SILENT_LEADER = bug('no snapshot is sent', 'noHeartbeat', 'behind-after-crash', [
  'const last = isCompacted',
  'if (isCompacted) return; const last = isCompacted',
]);

export const GUIDE_RULES: Readonly<Record<string, readonly StudentBug[]>> = {
  'without extensions such as pre-vote': [
    bug('a pre-vote', 'requestFieldWrong', 'stable-leader', [
      'const term = this.currentTerm + 1;',
      `const term = this.currentTerm + 1;
       void this.host.call(peers[0], 'requestVote', { term: term + 1, candidateId: me, lastLogIndex: 0, lastLogTerm: 0 });`,
    ]),
  ],
  'is applied like any other': [
    bug(
      'an empty entry is not applied',
      'appliedOutOfOrder',
      'one-by-one',
      [
        "this.role = 'leader';",
        "this.role = 'leader'; this.log.push({ term: this.currentTerm, command: '' });",
      ],
      [APPLY, `if (command !== '') ${APPLY}`],
    ),
  ],
  'keep their names and meanings': [
    bug('a role has another name', 'badValue', 'stable-leader', ["= 'leader';", "= 'Leader';"]),
  ],
  'Send heartbeats as soon as you are elected': [
    bug('the first heartbeat waits for the timer', 'noHeartbeat', 'election-cases', [
      'HEARTBEAT_MS);\n    this.#broadcast();',
      'HEARTBEAT_MS);',
    ]),
  ],
  'every 40 to 250 ms': [
    bug('heartbeats every 35 ms', 'tooManyRequests', 'stable-leader', ['MS = 100', 'MS = 35']),
    bug('heartbeats every 260 ms', 'noHeartbeat', 'election-cases', ['MS = 100', 'MS = 260']),
  ],
  'Draw a new election timeout each time, at random': [
    ...known('a fixed timeout'),
    bug(
      'the timeout is drawn once',
      'timeoutNotRandom',
      'election-cases',
      [TIMEOUT, 'TIMEOUT_MS'],
      ['const BATCH_MAX', `const TIMEOUT_MS = ${TIMEOUT}; const BATCH_MAX`],
    ),
  ],
  'between 150 ms and 3 seconds': [
    bug('timeouts from 120 ms', 'electionTooEarly', 'election-cases', ['MS = 300', 'MS = 120']),
    bug('timeouts up to 3.4 s', 'noElection', 'election-cases', ['MS = 300', 'MS = 1700']),
  ],
  'Reset it when you start an election, grant a vote, or get a request from the current leader': [
    bug('an election does not reset the timer', 'noElection', 'election-cases', [
      'this.#resetElectionTimer();\n    const lastLogIndex',
      'const lastLogIndex',
    ]),
    ...known('a vote does not reset the timer', 'an old leader resets the timer'),
    bug('a heartbeat does not reset the timer', 'electionTooEarly', 'election-cases', [
      'this.#resetElectionTimer();\n    return true;',
      'return true;',
    ]),
  ],
  'A higher term alone does not reset it, except in a leader that steps down': [
    bug('a higher term resets the timer', 'noElection', 'insistent-candidate', [
      "if (this.role === 'leader') this.#resetElectionTimer();",
      'this.#resetElectionTimer();',
    ]),
    ...known('a deposed leader has no timer'),
  ],
  'More than half of all servers': known('two of four servers elect', 'two of four servers commit'),
  'elects itself and commits without any reply': known(
    'a single server waits for a vote',
    'a single server waits for an acknowledgement',
  ),
  'Return the reply without waiting': known('a handler waits'),
  'Call the peers in parallel': [
    bug('the peers are called in turn', 'noHeartbeat', 'election-cases', [
      'for (const peer of this.host.peers) void this.#replicate(peer);',
      "void (async () => { for (const peer of this.host.peers) if (this.role === 'leader') await this.#replicate(peer); })();",
    ]),
  ],
  'handle each reply when it arrives': known('Promise.all() on votes'),
  'A pending call must not hold up the next heartbeat': [
    bug(
      'a pending call holds up the heartbeat',
      'noHeartbeat',
      'election-cases',
      [
        'const reply = await (',
        'if ((this.busy ??= [])[peer]) return; this.busy[peer] = true; const reply = await (',
      ],
      ['this.#send(peer, next, last));', 'this.#send(peer, next, last)); this.busy[peer] = false;'],
    ),
  ],
  'Check each reply for a higher term': [
    ...known(
      'a higher term in a reply is ignored',
      'the term in the reply to a snapshot is ignored',
    ),
    bug('a higher term in a refused vote is ignored', 'higherTermIgnored', 'election-cases', [
      "this.#observeTerm(reply.term);\n      if (this.role !== 'candidate'",
      "if (this.role !== 'candidate'",
    ]),
  ],
  'drop it unless you still have the term and the role': [
    ...known('votes of an earlier term are counted', 'a reply of an earlier term is used'),
    bug('a leader counts further votes', 'sentByNonLeader', 'agreement-of-4', [
      "this.role !== 'candidate' || this.currentTerm",
      'this.currentTerm',
    ]),
  ],
  'Set it to 0 when you are elected': known('matchIndex is kept between leaderships'),
  'never lower it in that term': [
    bug('a late reply lowers matchIndex', 'matchIndexDecreased', 'lossy-network', [
      'if (last <= this.matchIndex[peer]!) return;',
      '',
    ]),
  ],
  'Raise it only to what a reply acknowledges': [
    ...known('matchIndex is computed after the await'),
    bug('matchIndex is set from the newest snapshot', 'matchIndexTooHigh', 'snapshot-cases', [
      'this.matchIndex[peer] = last;',
      'this.matchIndex[peer] = isCompacted ? this.lastIncludedIndex : last;',
    ]),
  ],
  'back by a whole term or more': known('backing up one entry at a time'),
  'to the end of its log if that is too short': [
    bug('backing up to a short log one entry at a time', 'slowBackup', 'diverged-logs', [
      'return this.#lastIndex + 1;',
      'return prevLogIndex;',
    ]),
  ],
  'Send a new entry when `start()` is called, and not only with the next heartbeat. It must reach a majority within 30 ms':
    [
      bug('entries are sent only with heartbeats', 'sentWithHeartbeats', 'speed', NO_FLUSH),
      bug(
        'entries are sent only with the fastest heartbeats',
        'sentWithHeartbeats',
        'speed',
        NO_FLUSH,
        ['MS = 100', 'MS = 40'],
      ),
    ],
  'Send each entry to each follower about once': known('the whole log is sent each time'),
  'at most four requests for each command': [
    bug('five requests for each command', 'tooManyRequests', 'burst', [
      START_SAVES,
      `${START_SAVES} for (let i = 0; i < 5; i++) this.#broadcast();`,
    ]),
  ],
  'Pass each committed entry to `host.apply()` once, in order': [
    ...known('nothing is applied', 'an entry is applied twice', 'uncommitted entries are applied'),
    bug('a queued command is applied after a snapshot', 'appliedOutOfOrder', 'snapshot-cases', [
      APPLY,
      "const index = this.lastApplied; setTimeout(() => this.host.apply({ kind: 'command', index, command }));",
    ]),
  ],
  'After a restart, begin again with the snapshot, or with index 1': [
    ...known('the restored snapshot is not applied'),
    bug('lastApplied survives a restart', 'appliedOutOfOrder', 'restarts', [
      'this.host.save({',
      'this.host.save({ lastApplied: this.lastApplied,',
    ]),
  ],
  'before you send a request': [
    bug(
      'a candidate saves after its requests',
      'voteNotSaved',
      'restarts',
      ['term, me];\n    this.#save();', 'term, me];'],
      ['for (const call of calls)', 'this.#save(); for (const call of calls)'],
    ),
    bug('a leader saves after its requests', 'logNotSaved', 'restarts', [
      START_SAVES,
      'this.log.push({ term, command }); this.#broadcast(); this.#save();',
    ]),
  ],
  'or a reply': [
    ...known('the vote is not saved'),
    bug('a voter does not await its save', 'voteNotSaved', 'restarts', [
      'args.candidateId;\n      this.#save();',
      `args.candidateId; ${SAVE_LATER}`,
    ]),
    bug('a follower does not await its save', 'logNotSaved', 'restarts', [
      'if (entries.length > 0) this.#save();',
      SAVE_LATER,
    ]),
  ],
  'before you commit as leader': [
    ...known('start() does not save'),
    bug(
      'a single server saves after its commit',
      'logNotSaved',
      'restart-of-1',
      ...START_SAVES_LAST,
    ),
  ],
  'Save a snapshot and the shortened log in one call': [
    bug('the shortened log is saved first', 'savedWithoutEntry', 'compaction', [
      SET_SNAPSHOT,
      `this.#save(); ${SET_SNAPSHOT}`,
    ]),
    bug("the snapshot's data is saved last", 'savedInSteps', 'compaction', [
      SET_SNAPSHOT,
      `[this.lastIncludedIndex, this.lastIncludedTerm] = [index, term]; this.#save(); ${SET_SNAPSHOT}`,
    ]),
    bug(
      'the shortened log is saved last',
      'savedWithoutEntry',
      'compaction',
      [SHORTEN_LOG, SHORTEN_LOG.replace('this.log =', 'const log =')],
      [SET_SNAPSHOT, `${SET_SNAPSHOT} this.#save(); this.log = log;`],
    ),
  ],
  'a new term and the cleared vote': [
    bug('the cleared vote is saved first', 'savedInSteps', 'persistence-cases', [
      'clearInterval(this.#heartbeats);',
      'clearInterval(this.#heartbeats); this.votedFor = null; this.#save();',
    ]),
  ],
  'Restore all of that state': [
    ...known('nothing is restored'),
    bug('the vote is not restored', 'notRestored', 'restarts', [
      'host.load());',
      'host.load(), { votedFor: null });',
    ]),
  ],
  'Discard the entries that `snapshot()` covers': known('snapshot() does nothing'),
  'Send InstallSnapshot to a follower whose next entry you have discarded': [SILENT_LEADER],
  'Ignore a snapshot that ends before your `commitIndex`': known('an old snapshot is installed'),
  'Save and apply one that ends after it': [
    bug('a received snapshot is not saved', 'logNotSaved', 'behind-after-crash', [
      `${SET_SNAPSHOT}\n    this.#save();`,
      `${SET_SNAPSHOT} if (index <= this.commitIndex) this.#save();`,
    ]),
    bug('a received snapshot is not applied', 'applyStalled', 'snapshot-cases', [
      'this.#applySnapshot(args.data);',
      MOVE_INDEXES,
    ]),
  ],
  'move `commitIndex` and `lastApplied` to its index': [
    bug('a snapshot does not move commitIndex', 'appliedNotRecorded', 'snapshot-cases', [
      MOVE_INDEXES,
      'this.lastApplied = this.lastIncludedIndex;',
    ]),
    bug('a snapshot does not move lastApplied', 'appliedNotRecorded', 'snapshot-cases', [
      MOVE_INDEXES,
      'this.commitIndex = this.lastIncludedIndex;',
    ]),
  ],
  'keep the later entries': known('a snapshot drops the entries after it'),
  'Otherwise discard the whole log': [
    bug('entries after a conflicting snapshot stay', 'compactionChangedLog', 'snapshot-cases', [
      SHORTEN_LOG,
      'this.log = this.log.slice(index - this.lastIncludedIndex);',
    ]),
  ],
  'may lie before your `lastIncludedIndex`. Those entries are committed, so they match: skip them':
    [
      bug('entries before the snapshot are rejected', 'rejectedBeforeSnapshot', 'snapshot-cases', [
        'prevLogIndex >= this.lastIncludedIndex && ',
        '',
      ]),
    ],
  '6 seconds to elect a leader': known('no election timer'),
  '12 to apply a command': known('the leader never commits'),
  '10,000 requests or 50,000 timers': known('each reply triggers a broadcast', 'timers multiply'),
};
