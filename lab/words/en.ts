// The lab's texts in English. The rules of the paper have the same wording as in the playground.

import { EN as PLAYGROUND } from '../../ui/words/en.ts';
import type { Words } from './words.ts';

export const EN: Words = {
  failures: {
    termDecreased: '{server} went back from term {from} to term {term}.',
    higherTermIgnored:
      '{server} received term {seen}, and is still a {role} of term {term}. Check the term of every request and every reply.',
    oldTermAccepted: '{server} is in term {term}, and accepted AppendEntries of term {seen}.',
    oldTermVote: '{server} is in term {term}, and granted its vote to a candidate of term {seen}.',
    votedTwice:
      '{server} voted for {second} in term {term}, after it had voted for {first}. Remember that 0 is a server id, and is falsy.',
    voteForgotten:
      '{server} forgot its vote for {first} in term {term}. Clear votedFor only when the term increases.',
    voteNotRecorded: '{server} granted its vote to {candidate}, but its votedFor is {vote}.',
    votedForStale:
      '{server} voted for {candidate}, whose log ends at index {lastLogIndex} in term {lastLogTerm}. Its own log ends at index {index} in term {term}. Compare the last terms first, then the lengths.',
    leaderWithoutMajority:
      '{server} became leader of term {term} with {votes} vote(s), which is no majority.',
    oldVotesCounted:
      '{server} became leader of term {term} with {votes} vote(s) of that term, after a vote of an earlier term had arrived. After an await, check that the term is still the same.',
    majorityIgnored:
      '{server} has received {votes} votes in term {term}, and is still a candidate. Await each host.call(), and count its vote when it arrives. Promise.all() would wait for all replies.',
    leaderNotFollowed:
      '{server} received AppendEntries from the leader of term {term}, and is still a candidate.',
    twoLeaders: '{server} and {other} both became leader of term {term}.',
    sentByNonLeader:
      '{server} sent {method} for term {term}, which it does not lead. Stop the heartbeats when a leader steps down.',
    needlessElection:
      '{server} lost the leadership of term {term} on a network without faults. Heartbeats must be more frequent than election timeouts, and must reset the election timer.',
    noElection: '{server} has heard no leader for {ms} ms, and has not started an election.',
    timerResetByRefusal:
      '{server} has heard no leader for {ms} ms, and has not started an election. It refused {refusals} votes meanwhile, which probably reset its timer.',
    timeoutNotRandom:
      '{server} starts an election every {ms} ms, so the votes are split again and again.',
    acceptedWithoutMatch:
      '{server} accepted AppendEntries, but has no entry of term {prevLogTerm} at index {prevLogIndex}. Heartbeats need this check too.',
    truncatedWithoutConflict:
      '{server} deleted entry {index}, which conflicts with no entry of the request. A delayed request must not shorten the log.',
    entriesNotStored:
      "{server} accepted AppendEntries, but its log does not have the request's entry at index {index}.",
    commitBeyondNewEntries:
      '{server} set commitIndex to {index}, but this request confirms its log as committed only up to index {limit}.',
    leaderChangedLog: 'The leader {server} deleted or replaced its entry {index}.',
    startResultWrong:
      'start() of {server}, a {role}, returned index {index}, term {term} and isLeader {isLeader}. That does not match its role or its log.',
    entriesNotFromLog:
      '{server} sent {peer} an AppendEntries that differs from its own log at index {index}. Check the conversion from an index to a position in the array.',
    matchIndexTooHigh:
      '{server} set matchIndex[{peer}] to {index}, but S{peer} has acknowledged only index {limit}. Compute it from the request that was sent, because the log can grow during an await.',
    matchIndexKept:
      '{server} became leader with {index} in matchIndex[{peer}]. Reset matchIndex to 0 after each election.',
    oldReplyUsed:
      '{server} set matchIndex[{peer}] to {index} because of a reply to a request of the earlier term {old}. After an await, check that the term is still the same.',
    slowBackup:
      '{server} received more than {limit} rejections while it repaired logs that differ in only a few terms.',
    committedOld:
      '{server} committed up to entry {index}, which is older than its term {term}. Counting replicas commits only entries of the current term (Figure 8).',
    committedAlone:
      '{server} committed entry {index}, which no majority has acknowledged in term {term}. If you sort matchIndex, remember that sort() without a comparator compares strings.',
    commitStalled:
      'A majority has acknowledged entry {index} to {server}, but its commitIndex is still {commitIndex}.',
    appliedOutOfOrder:
      '{server} applied index {index} after index {last}. Apply each entry once, in order.',
    appliedUncommitted: '{server} applied index {index}, but its commitIndex is {commitIndex}.',
    appliedWrongEntry:
      '{server} applied another command at index {index} than its log has there. Check the conversion from an index to a position in the array.',
    applyStalled: '{server} has committed index {index}, but has applied only index {last}.',
    appliedDifferent:
      '{server} applied {command} at index {index}, where {other} applied {expected}.',
    voteNotSaved:
      '{server} sent a message while its {field} was {value}, but the saved value is {saved}.',
    logNotSaved:
      '{server} sent a message before it had saved its {field}. Save after each change, also in start() and snapshot().',
    notRestored: '{server} restarted, and did not restore its {field} from host.load().',
    oldSnapshotInstalled:
      '{server} installed a snapshot up to index {index}, but had already reached index {last}. Ignore a snapshot that is not newer than commitIndex.',
    snapshotWrong:
      "{server} applied a snapshot for index {index} whose data is not the service's state at that index.",
    snapshotNotApplied:
      '{server} applied index {index} without first passing the snapshot before it to host.apply().',
    compactionChangedLog:
      'After its snapshot up to index {index}, {server} has a wrong lastIncludedTerm or wrong entries. Entry i must be log[i - lastIncludedIndex - 1].',
    logNotCompacted: '{server} keeps {entries} entries after its snapshot. The limit is {limit}.',
    snapshotNotUsed: 'A server that lacked discarded entries has not installed a snapshot.',
    needlessSnapshot: 'A snapshot was installed or taken, although no server needed one.',
    snapshotTooLarge: 'The snapshot of one key has {count} bytes. The limit is {limit}.',
    noLeader: 'The connected majority had no lasting leader within {ms} ms.',
    noAgreement:
      'No command was applied by {count} server(s) within {ms} ms, although it was submitted repeatedly.',
    notApplied:
      'The leader accepted {command} for index {index}, but not all connected servers applied it within {ms} ms.',
    termsDiffer: 'The connected servers stay in different terms: {terms}.',
    timedOut: 'The scenario waited {ms} ms for a server or a client in vain.',
    tooManyRequests:
      'The servers sent {count} requests for one election, idle second or batch of commands. The limit is {limit}.',
    tooManyBytes:
      'The servers sent {count} bytes. The limit is {limit}. Send a follower only the entries from its nextIndex on.',
    tooSlow: 'A write took {ms} ms on average. The limit is {limit} ms.',
    minorityLeads: '{server} leads, although it has reached only a minority.',
    minorityCommits: 'Entry {index} was applied, although only a minority has it.',
    minorityAnswers: 'A client was answered by the minority side of a partition.',
    wrongValue:
      'From character {at} on, a client read "{value}" from the key {key} instead of "{expected}".',
    notLinearizable: 'The history of the clients was not shown to be linearizable: {verdict}.',
    invariant: '{property}: {message}',
    threw: 'The code threw {error}',
    badValue: '{name} of {server} is {value}, but must be of type {type}.',
    handlerWaits:
      '{method}() of {server} did not return its reply at once. A handler must not wait for a timer or an RPC.',
    messageStorm:
      'The servers sent {count} requests ({megabytes} MB) within one second. Look for a retry without an end, or a reply that triggers several requests.',
    timerStorm: 'The servers set {count} timers within one second. Look for timers that multiply.',
    endlessLoop:
      '{server} is in an endless loop. Time advances only while your code awaits a timer or an RPC.',
  },
  rules: {
    ...PLAYGROUND.rules,
    ...PLAYGROUND.properties,
    terms: 'Figure 2, State: currentTerm never decreases.',
    timer:
      "Followers 2: only the current leader's requests and a granted vote reset the election timer (§5.2).",
    random: '§5.2: each election timeout is chosen at random.',
    matchIndex:
      'Leaders 3: matchIndex is the highest index that the follower has acknowledged in this term.',
    backup: '§5.3: after a rejection, skip all conflicting entries of a term at once.',
    persistence:
      'Figure 2, State: the persistent state is saved before a message is sent, and restored at a restart.',
    snapshots:
      '§7, Figure 13: a snapshot replaces the log up to its index, and never takes the service back.',
    progress: '§2: a majority that can communicate keeps the cluster available.',
    majority: '§5.2, §5.3: elections and commits need a majority.',
    cost: "The lab's limits on messages, bytes and latency.",
    invariant: "An invariant of the simulator's reference model.",
    interface: 'The code throws no exception, and keeps to the types of lab/skeleton.ts.',
    budget: "The lab's limits on the work in one event and in one second.",
  },
  activities: {
    constructor: 'the constructor',
    timer: 'a timer',
    start: 'start()',
    snapshot: 'snapshot()',
    request: '{method} from {peer}',
    reply: 'the reply of {peer} to {method}',
    lost: 'the loss of {method} to {peer}',
  },
  inputErrors: {
    unknownOption: 'Unknown option {option}. `npm run lab -- --help` lists the options.',
    badNumber: '{option} needs a whole number from 1 to {limit}.',
    badLanguage: '--lang must be en or zh.',
    unknownPart:
      '{name} is no part or scenario. The parts are 2A, 2B, 2C, 2D and 3, and `npm run lab -- --help` lists the scenarios. Name a file with its extension, and put `--` before the options.',
    twoFiles: 'The lab runs one file, but {first} and {second} were given.',
    serviceOnlyKontiki:
      'Part 3 runs only on Kontiki. For your own Raft, choose from 2A, 2B, 2C and 2D.',
    noFile: 'There is no file {file}. Create it as a copy of lab/skeleton.ts.',
    notCompiled: '{place} does not compile: {error}',
    forbiddenImport:
      "{file} imports {name}. Of Node's modules, only assert, events and util are available. Use the global timers, Math.random() and the host.",
    noExport: '{file} must export a class named Raft, as lab/skeleton.ts does.',
    noMethod: 'The class Raft has no method {name}(). Keep all five methods of lab/skeleton.ts.',
  },
  labels: {
    problem: 'problem',
    rule: 'rule   ',
    server: 'server ',
    event: 'event  ',
    repeat: 'repeat ',
    show: 'show   ',
    prints: 'last prints',
  },
  figures: '{seconds} s {messages} messages {kilobytes} kB',
  seed: 'seed {seed}',
  failedAt: 'failed at {seconds} s',
  passed: '{raft} passed {scenarios} scenario(s) with {seeds} seed(s). Times are virtual.',
  playground: 'The playground shows this run at {url} until you press Ctrl-C.',
  usage: `Usage: npm run lab -- [FILE] [PART or SCENARIO ...] [OPTIONS]

Runs the scenarios on the Raft in FILE, or on Kontiki. See docs/guide/lab.md.

  --seed N      the first seed (default: 1)
  --seeds N     the number of seeds (default: 1)
  --open        shows the failed run, or else the last one, in the playground
  --lang en|zh  the language (default: that of the system)`,
};
