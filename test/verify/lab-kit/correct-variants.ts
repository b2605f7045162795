// Other ways to write a correct Raft, at the limits that the lab's page states, as edits of lab/reference/raft.ts.

import type { Edit } from './student-bugs.ts';

const EMPTY_ENTRY: readonly Edit[] = [
  [
    'this.#heartbeats = setInterval(',
    "this.log.push({ term: this.currentTerm, command: '' }); this.#save(); this.#heartbeats = setInterval(",
  ],
];
const BATCHING: readonly Edit[] = [
  ['BATCH_MAX = 20', 'BATCH_MAX = 8'],
  ['}, 1);', '}, 15);'],
];
/** nextIndex moves when a request is sent, so several requests with different entries are in flight. */
const PIPELINING: readonly Edit[] = [
  [
    '      this.nextIndex[peer] = last + 1;',
    'this.nextIndex[peer] = Math.max(this.nextIndex[peer], last + 1);',
  ],
  [
    'const reply = await (',
    'if (!isCompacted) this.nextIndex[peer] = last + 1; const reply = await (',
  ],
  ['if (last < this.#lastIndex) void', 'if (this.nextIndex[peer] <= this.#lastIndex) void'],
  [
    'this.nextIndex[peer] === next &&',
    'this.nextIndex[peer] >= next && next > this.matchIndex[peer] &&',
  ],
];
const ASYNC_HANDLERS: readonly Edit[] = ['RequestVote', 'AppendEntries', 'InstallSnapshot'].map(
  type => {
    const method = type[0]!.toLowerCase() + type.slice(1);
    return [
      `${method}(args: ${type}Args): ${type}Reply {`,
      `async ${method}(args) { await null; await null;`,
    ];
  },
);

export const COMMON_DESIGNS: Readonly<Record<string, readonly Edit[]>> = {
  'an empty entry at each election': EMPTY_ENTRY,
  batching: BATCHING,
  pipelining: PIPELINING,
  'asynchronous handlers': ASYNC_HANDLERS,
};

export const ALL_DESIGNS: readonly Edit[] = Object.values(COMMON_DESIGNS).flat();

/** The handlers depend on the added fields, and the leader on its own kind of reply. */
export const ADDED_FIELDS: readonly Edit[] = [
  ['leaderId: this.host.me, ...snapshot', 'leaderId: this.host.me, done: true, ...snapshot'],
  ['&& args.lastIncludedIndex >', '&& args.done && args.lastIncludedIndex >'],
  ['success: false, conflictIndex }', 'success: false, conflictIndex: { at: conflictIndex } }'],
  ['+ 1, reply.conflictIndex);', '+ 1, reply.conflictIndex.at);'],
];

/** Unusual orders of saving, sending and applying that are safe at any crash. */
export const SAVING_STYLES: Readonly<Record<string, readonly Edit[]>> = {
  'a save after each single change, and a follower that applies before it saves': [
    [
      "[this.role, this.currentTerm, this.votedFor] = ['follower', term, null];",
      "this.role = 'follower'; this.currentTerm = term; this.#save(); this.votedFor = null;",
    ],
    [
      "[this.role, this.currentTerm, this.votedFor] = ['candidate', term, me];",
      "this.role = 'candidate'; this.votedFor = me; this.#save(); this.currentTerm = term;",
    ],
    ['this.log.push(entry);', 'this.#save(); this.log.push(entry);'],
    ['if (entries.length > 0) this.#save();', ''],
    ['Math.min(leaderCommit, index));', 'Math.min(leaderCommit, index)); this.#save();'],
  ],
  'an outbox that saves once before it sends, and one queue for commands and snapshots': [
    [
      'this.host = host;',
      `let unsaved = null;
       const flush = () => { if (unsaved !== null) host.save(unsaved); unsaved = null; };
       const queue = [];
       setInterval(() => { for (const message of queue.splice(0)) host.apply(message); }, 20);
       this.host = {
         ...host,
         save: state => { unsaved = state; queueMicrotask(flush); },
         call: async (...args) => { await null; flush(); return host.call(...args); },
         apply: message => queue.push(message),
       };`,
    ],
  ],
};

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
  'all common designs together': ALL_DESIGNS,
  'one request with entries in flight, and empty heartbeats': [
    [
      'async #replicate(peer: number): Promise<void> {',
      `busy = [];
       async #replicate(peer) {
         if (this.busy[peer]) {
           const end = Math.max(this.matchIndex[peer], this.lastIncludedIndex);
           return this.#observeTerm((await this.#send(peer, end + 1, end))?.term ?? 0);
         }`,
    ],
    ['const reply = await (', 'this.busy[peer] = last >= next; const reply = await ('],
    [
      'this.#send(peer, next, last));',
      'this.#send(peer, next, last)); if (last >= next) this.busy[peer] = false;',
    ],
  ],
  'added fields': ADDED_FIELDS,
  'a timer that applies, and AE5 as Figure 2 words it': [
    ['this.host = host;', 'this.host = host; setInterval(() => this.apply(), 30);'],
    [
      'this.commitIndex = Math.max(this.commitIndex, index);',
      'this.commitIndex = Math.max(this.commitIndex, index); } apply() {',
    ],
    [
      'this.#commit(Math.min(leaderCommit, index));',
      'if (leaderCommit > this.commitIndex) this.commitIndex = Math.min(leaderCommit, index);',
    ],
    [
      'args.lastIncludedIndex > this.commitIndex',
      'args.lastIncludedIndex > Math.max(this.commitIndex, this.lastApplied)',
    ],
  ],
  'a loop that sleeps for a timeout and then reads a flag': [
    [
      'this.#electionTimer = setTimeout(() => this.#campaign(), ELECTION_MS * (1 + Math.random()));',
      'this.heard = true;',
    ],
    [
      'this.host = host;',
      `this.host = host;
       void (async () => {
         for (;;) {
           await new Promise(resolve => setTimeout(resolve, 250 + 200 * Math.random()));
           if (this.role !== 'leader' && !this.heard) this.#campaign();
           this.heard = false;
         }
       })();`,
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
