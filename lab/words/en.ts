// The lab's texts in English. The rules of the paper have the same wording as in the playground.

import { EN as PLAYGROUND } from '../../ui/words/en.ts';
import type { Words } from './words.ts';

export const EN: Words = {
  failures: {
    termDecreased: '{server} went back from term {from} to term {term}.',
    initialValueWrong: '{server} started with {value} in {field}.',
    roleChanged:
      '{server} went from {old} of term {from} to {role} of term {term}, which no rule allows in this event.',
    replyTermWrong: '{server} is in term {term}, and replied with term {value}.',
    requestFieldWrong:
      '{server} sent {peer} {method} with {field} {value}, but its own state gives {expected}.',
    higherTermIgnored: '{server} received term {seen}, and is still a {role} of term {term}.',
    oldTermAccepted: '{server} is in term {term}, and accepted AppendEntries of term {seen}.',
    oldTermVote: '{server} is in term {term}, and granted its vote to a candidate of term {seen}.',
    votedTwice: '{server} voted for {second} in term {term}, after it had voted for {first}.',
    voteForgotten:
      '{server} forgot its vote for {first} in term {term}. Clear votedFor only when the term increases.',
    voteNotRecorded: '{server} granted its vote to {candidate}, but its votedFor is {vote}.',
    votedForStale:
      '{server} voted for {candidate}, whose log ends at index {lastLogIndex} in term {lastLogTerm}. Its own log ends at index {index} in term {term}.',
    voteRefused:
      '{server} refused its vote to {candidate}, whose log ends at index {lastLogIndex} in term {lastLogTerm}. Its own log ends at index {index} in term {term}, and it has voted for no other server in this election.',
    voteNotGranted:
      '{server} has votedFor {vote} in term {term}, but has granted no such vote in that term.',
    noOwnVote: '{server} started the election of term {term}, but its votedFor is {vote}.',
    votesNotRequested:
      '{server} started an election, and sent {peer} no RequestVote of that term within {ms} ms.',
    leaderWithoutMajority:
      '{server} became leader of term {term} with {votes} vote(s), which is no majority. Each voter counts once: {voters}.',
    oldVotesCounted:
      '{server} became leader of term {term} with {votes} vote(s) of that term, after a vote of an earlier term had arrived. Each voter counts once: {voters}.',
    majorityIgnored:
      '{server} has {votes} vote(s) in term {term} including its own, which is a majority, and is still a candidate.',
    leaderNotFollowed:
      '{server} received AppendEntries from the leader of term {term}, and is still a candidate.',
    twoLeaders: '{server} and {other} both became leader of term {term}.',
    sentByNonLeader: '{server} sent {method} for term {term}, which it does not lead.',
    noHeartbeat: 'The leader {server} has sent {peer} no heartbeat for {ms} ms.',
    needlessElection: '{server} lost the leadership of term {term} on a network without faults.',
    noElection:
      '{server} has heard no leader for {ms} ms, and has not started an election. It has refused {refusals} request(s) meanwhile, and has {timers} pending timer(s).',
    electionTooEarly:
      '{server} started an election only {ms} ms after it had heard the leader, granted a vote or started an election. It has {timers} pending timer(s).',
    timeoutNotRandom:
      '{server} started {count} elections in a row after the same timeout of {ms} ms.',
    acceptedWithoutMatch:
      '{server} accepted AppendEntries, but has no entry of term {prevLogTerm} at index {prevLogIndex}.',
    rejectedWithMatch:
      '{server} rejected AppendEntries of the current leader, although its log has term {prevLogTerm} at index {prevLogIndex}.',
    truncatedWithoutConflict:
      '{server} deleted entry {index}, which conflicts with no entry of the request.',
    logTooLong:
      'The log of {server} ends at index {index}, but must end at index {limit} after this request.',
    entriesNotStored:
      "{server} accepted AppendEntries, but its log does not have the request's entry at index {index}.",
    commitBeyondNewEntries:
      '{server} set commitIndex to {index}, but this request confirms its log as committed only up to index {limit}.',
    commitTooLow: '{server} has commitIndex {index}, but must have {limit} after this request.',
    commitChanged:
      '{server} changed its commitIndex from {from} to {index}, which no rule allows in this event.',
    logChanged: '{server}, a {role}, changed its log, which no rule allows in this event.',
    leaderChangedLog: 'The leader {server} deleted or replaced its entry {index}.',
    startResultWrong:
      'start() of {server}, a {role}, returned index {index}, term {term} and isLeader {isLeader}. That does not match its role or its log.',
    entriesNotFromLog:
      '{server} sent {peer} an AppendEntries that differs from its own log at index {index}.',
    nextIndexNotReset:
      '{server} became leader with {next} in nextIndex[{peer}], but its log ended at index {last}.',
    notReplicated:
      'S{peer} has answered each request for {ms} ms. The log of {server} ends at index {index}, but matchIndex[{peer}] is {match} and nextIndex[{peer}] is {next}.',
    matchIndexTooHigh:
      '{server} set matchIndex[{peer}] to {index}, but S{peer} has acknowledged only index {limit}.',
    matchIndexDecreased:
      '{server} lowered matchIndex[{peer}] from {from} to {index} within one term.',
    matchIndexKept:
      '{server} became leader with {index} in matchIndex[{peer}]. Reset matchIndex to 0 after each election.',
    oldReplyUsed:
      '{server} set matchIndex[{peer}] to {index} on a reply to a request of the earlier term {old}.',
    slowBackup:
      '{server} received more than {limit} rejections while it repaired logs that differ in only a few terms.',
    committedOld:
      '{server} committed up to entry {index}, which is older than its term {term}. Counting replicas commits only entries of the current term (Figure 8).',
    committedAlone:
      '{server} committed entry {index}, which no majority has acknowledged in term {term}.',
    commitStalled:
      'A majority has acknowledged entry {index} to {server}, but its commitIndex is still {commitIndex}.',
    appliedOutOfOrder:
      '{server} applied index {index} after index {last}. Apply each entry once, in order.',
    appliedUncommitted: '{server} applied index {index}, but its commitIndex is {commitIndex}.',
    appliedWrongEntry: '{server} applied another command at index {index} than its log has there.',
    applyStalled: '{server} has committed index {index}, but has applied only index {last}.',
    appliedNotRecorded:
      '{server} has applied index {last}, but its lastApplied is {lastApplied} and its commitIndex is {commitIndex}.',
    appliedDifferent:
      '{server} applied {command} at index {index}, where {other} applied {expected}.',
    voteNotSaved:
      '{server} sent a message or committed an entry while its {field} was {value}, but the saved value is {saved}.',
    logNotSaved: '{server} sent a message or committed an entry before it had saved its {field}.',
    savedInSteps:
      '{server} saved a state whose {field} does not fit its other fields. A crash before the next save would restore that state.',
    savedWithoutEntry:
      '{server} saved a state that has entry {index} neither at its place in the log nor in the snapshot. A crash before the next save would lose it.',
    notRestored: '{server} restarted, and did not restore its {field} from host.load().',
    oldSnapshotInstalled:
      '{server} installed a snapshot up to index {index}, but had already reached index {last}. Ignore a snapshot that is not newer than commitIndex.',
    oldTermSnapshot:
      '{server} is in term {term}, and installed a snapshot from the leader of term {seen}.',
    snapshotNotKept:
      '{server} was given a snapshot up to index {index}, but its lastIncludedIndex is {last}.',
    snapshotDroppedEntries:
      '{server} deleted entry {lost} for a snapshot up to index {index}, although its log had the last entry of that snapshot.',
    rejectedBeforeSnapshot:
      '{server} rejected AppendEntries with prevLogIndex {prevLogIndex}, which its snapshot up to index {index} covers.',
    snapshotWrong:
      "{server} applied a snapshot for index {index} with the data {value}, but the service's state at that index is {expected}.",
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
    tooManyBytes: 'The servers sent {count} bytes. The limit is {limit}.',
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
      'The servers sent {count} requests ({megabytes} MB) within one second. They have {timers} pending timer(s).',
    timerStorm:
      'The servers set {count} timers within one second. They have {timers} pending timer(s).',
    endlessLoop:
      '{server} is in an endless loop. Time advances only while your code awaits a timer or an RPC.',
  },
  rules: {
    ...PLAYGROUND.rules,
    ...PLAYGROUND.properties,
    terms: 'Figure 2, State: currentTerm never decreases.',
    initial:
      'Figures 2 and 4: a server starts as a follower. At its first start, terms and indexes are 0, and it has no vote or entries.',
    roles:
      'Figure 4: a timeout makes a follower or candidate a candidate of the next term, a majority makes it leader, and only a higher term or the current leader makes a follower.',
    messages:
      "Figures 2 and 13, Arguments and Results: a message has its sender's term, id and state.",
    changes:
      'Figure 2: only the current leader and its requests change the log and advance commitIndex.',
    heartbeats:
      "Leaders 1: send heartbeats upon election, and repeat them. The time limits are the lab's own.",
    timer:
      "Followers 2, Candidates 1 and 4: start an election when the timer runs out. A request of the current leader, a granted vote and a new election reset the timer; a refused vote or an old term does not. The time limits are the lab's own.",
    random: '§5.2: each election timeout is chosen at random.',
    matchIndex:
      'Leaders 3: matchIndex is the highest index that the follower has acknowledged in this term.',
    nextIndex: "Figure 2, State: after an election, nextIndex is the leader's last index + 1.",
    backup:
      "The lab's own requirement, optional in the paper: after a rejection, skip all conflicting entries of a term at once.",
    persistence:
      'Figure 2, State: the persistent state is saved before a message is sent, and restored at a restart.',
    atomicSave:
      'Figure 2, State: a server must be able to restart from each state that it saves. Save fields that change together in one call.',
    snapshots:
      '§7, Figure 13: a snapshot replaces the log up to its index, and never takes the service back.',
    compaction:
      "The lab's own requirement: keep each newer snapshot, and discard the entries that it covers.",
    skip: "The lab's own requirement: entries that the snapshot covers count as matching.",
    progress:
      "§2: a majority that can communicate keeps the cluster available. The time limits are the lab's own.",
    majority: '§5.2, §5.3: elections and commits need a majority.',
    cost: "The lab's limits on messages, bytes and latency.",
    invariant: "An invariant of the simulator's reference model.",
    interface:
      "The lab's own requirement: the code throws no exception, and keeps to the interface of lab/skeleton.ts.",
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
    casesNeedFile: '{name} runs only on a Raft of your own. Name its file.',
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
  cases: '{cases} small cases',
  smallestCase:
    'smallest case: the events of {server}, one of {servers} servers. A log is shown as its terms.',
  repliesTo: 'the request was {request}',
  casesSkipped: 'not run: the lab cannot fill your added field {field} in its own requests.',
  caseNotShown: 'The playground shows scenarios only, not small cases.',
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
