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
    snapshotTooLarge:
      'The snapshot of one key and one client has {count} bytes. The limit is {limit}. Keep only the last request of each client.',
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
    sentWithHeartbeats:
      'A command of {server} took {ms} ms on average to reach a majority. The limit is {limit} ms. Send AppendEntries when start() is called, and not only with the next heartbeat.',
    tooSlow: 'A write took {ms} ms on average. The limit is {limit} ms.',
    minorityLeads: '{server} leads, although it has reached only a minority.',
    minorityCommits: 'Entry {index} was applied, although only a minority has it.',
    minorityAnswers:
      'An operation returned on the minority side of a partition. A server may answer ok only after it has applied the entry, and a client must retry until it gets that answer.',
    valueNotWritten:
      'The result of {get} at {server} contains {value}, which no client has written to that key.',
    writeRepeated: 'The result of {get} at {server} shows that {write} took effect more than once.',
    writeMissing:
      'The result of {get} at {server} lacks {write}, which had returned before the get was called.',
    equalWriteMissing:
      '{count} equal operations {write} had returned before {get} was called at {server}, but its result has fewer of them. Each is an operation of its own, and must take effect.',
    notLinearizable: 'No order of these operations explains the result of {get} at {server}.',
    historyUndecided: 'The operations on the key {key} have too many orders to be checked.',
    operationStuck:
      '{operation} of {server} has not returned within {ms} ms, although the client reaches a majority.',
    clientStorm:
      '{server} made more than {limit} calls for {operation} within one second. An election takes time, so pause for 20 ms or more after you have tried all servers. Check that you await the pause, and each host.call().',
    snapshotAhead:
      '{server} called host.snapshot() with index {index}, but has applied only index {last}. Pass the index of the last message that apply() has executed.',
    snapshotNotDue: '{server} called host.snapshot(), although host.snapshotEvery is Infinity.',
    snapshotTooSoon:
      '{server} took a snapshot at index {last}, and the next one at index {index}, although host.snapshotEvery is {every}. Each snapshot copies the whole state, so count the entries from the last one.',
    snapshotOverdue:
      'The log of {server} has {entries} entries after its snapshot. The limit is {limit}. Call host.snapshot() on every server, also on followers, and count the entries of gets and duplicates too.',
    memoryGrows:
      'The field {field} of {server} grew by about {bytes} bytes during {count} operations of one client on one key. Remove a waiting request when it is answered, and keep only the last request of each client.',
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
  causes: {
    idsChanged:
      '{client} sent {operation} with {first}, and then with {second}. Choose the ids once for each operation, and repeat them in each retry.',
    idsReused:
      '{client} sent {operation} with {ids}, and {otherClient} sent {otherOperation} with {otherIds}, so a server takes one for a duplicate. Use host.id as clientId, and a higher requestId for each operation.',
    duplicateExecuted:
      'The request is in the log at indexes {first} and {last}, as a retry may be. Skip duplicates in apply(), on every server: a check in handle() or on the leader alone misses some.',
    oldDuplicateExecuted:
      'The request is in the log at indexes {first} and {last}, with another request of {client} between them. Skip each request whose requestId is not above the highest that you have executed for its client.',
    tableNotRestored:
      'The request is in the log at indexes {first} and {last}, and {server} restored a snapshot of index {index} between them. Put the table of duplicates into the snapshot, and restore it with the same types of keys.',
    stateNotRestored:
      '{server} answered the get after it had restored a snapshot of index {index}. A snapshot must hold the whole state after exactly that entry, and apply() must restore it, also on a running server. JSON.stringify() writes a Map as {}.',
    clientForgotten:
      'The request is in the log at indexes {first} and {last}, and more than 100 other clients wrote between them. A duplicate can arrive at any time, so never drop a row from the table of duplicates, in memory or in a snapshot.',
    answeredBySnapshot:
      '{server} answered {operation} with ok after it had restored a snapshot of index {index}, which does not hold that request. Another leader may have replaced any entry that a snapshot covers. Answer the waiting requests with ok: false, or let them time out.',
    inheritedKey:
      'Every plain object already has a property {text}. Keep the values in a Map, and write it into a snapshot as [...map].',
    emptyString:
      "{operation} has an empty string, which is a key or value like any other. Look for a test such as `if (value)` or `||` that takes '' for missing, and check that commands and snapshots keep it.",
    commandEncoding:
      '{operation} has the string {text}, which probably does not survive the encoding of your commands. Keys and values may contain any character, also your separator. Use JSON.stringify() and JSON.parse(), and keep the strings unchanged.',
    snapshotEncoding:
      '{server} restored a snapshot of index {index}, and {text} probably does not survive its encoding. Keys and values may contain any character, also your separator. Use JSON.stringify() and JSON.parse() for the whole state.',
    notAwaited:
      '{operation} of {client} returned at once, while its request was still on the way. An await is probably missing: get(), put() and append() must await or return the promise of your retry loop, and the loop must await host.call().',
    returnedWithoutReply:
      '{operation} of {client} returned, although no reply had ok: true. Retry after null and after ok: false, without a limit.',
    resultChanged: '{operation} of {client} returned another value than the reply had.',
    answeredEarly:
      '{server} answered {operation} before it had applied its entry at index {index}. start() does not commit, so wait until apply() gets the entry.',
    otherCommand:
      '{server} started {operation} at index {index}, but another leader committed another command there, and {server} answered ok. Compare both ids of the applied command with those of the waiting request. Equal contents are no proof, because another request may have them too. Neither is leading, because the server may have been elected again.',
    localRead:
      '{server} answered {operation} from its own state, without an entry in the log. That state may be old, even on a server that says it leads. Pass gets through host.start() too.',
    answeredWithoutEntry:
      '{server} answered {operation} with ok, but has applied no entry for it. Check isLeader of start(), and record a request in the table of duplicates only when you apply it.',
    retriedGet:
      '{operation} was a retry, whose first entry is at index {index}. A duplicate of a get needs a value too: read the key again, or keep the result.',
    entryWithoutEffect:
      '{operation} is committed at index {index} with {ids}, but the result does not show it. Execute each entry on every server, also if no request waits there. Keep one requestId for each client in the table of duplicates, and check that its first request passes.',
    wrongExecution:
      "The lab found no mistake in the calls and replies. Check how apply() executes put, append and get, that it skips duplicates, and that a key that was never written has the value ''.",
    clientIdle:
      '{client} made {calls} call(s) for this operation, and then stopped. Retry until a reply has ok: true, and then return.',
    successIgnored:
      '{client} got a reply with ok: true, and keeps calling. Check that you await host.call(), and return on that reply, also if its value is empty.',
    leaderNotCalled:
      '{client} keeps calling {servers}, but the leader is {leader}. Go on to the next server after null, after ok: false and after a timeout.',
    leaderRefuses:
      '{client} keeps calling the leader {leader}, and gets no ok: true in time. The request is in {entries} committed entries that the lab can see. Answer ok when apply() gets the request, also if it is a duplicate.',
    waitsWithoutEntry:
      '{client} still waits for handle() of {server}, which started no entry when the request arrived. Answer ok: false if the server does not lead, and end each wait after at most two seconds.',
    waitsForLostEntry:
      '{client} still waits for handle() of {server}, whose entry at index {index} was not committed. A leader can be cut off or deposed, so end each wait after at most two seconds, in the server or in the client.',
    handlerNotWoken:
      '{client} still waits for handle() of {server}, although its entry at index {index} is committed. Wake the request in apply(), also for a duplicate. A snapshot can skip the entry, so end each wait after at most two seconds.',
    slowRaft:
      'Raft took {ms} ms from start() to host.apply(). Send a new entry without waiting for a heartbeat, and commit and apply it when the replies arrive.',
    slowService:
      'Raft took {ms} ms of that, and the client made {calls} call(s) for each operation. Let the client begin with the server that answered last, and let apply() wake handle() without polling.',
  },
  layers: {
    raft: 'Raft, in {file}',
    service: 'the service or its client, in {file}',
    reference: "the lab's own solution, or its use by your file",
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
    speed:
      "The lab's own requirement: a client waits for each write before it sends the next, so a write must take much less than a heartbeat interval.",
    linearizability:
      '§8, linearizability: each operation appears to take effect at one instant between its call and its return.',
    once: '§8: an operation takes effect exactly once, however often its request is sent.',
    clients:
      "§8: a client tries other servers until the leader answers. The time limits are the lab's own.",
    serviceSnapshots:
      "§7: each server takes snapshots of what it has applied, which bounds its log. The interval is the lab's own.",
    memory:
      "The lab's own requirement: memory and snapshots grow with the keys and the clients, but not with the number of operations.",
    invariant: "An invariant of the simulator's reference model.",
    interface:
      "The lab's own requirement: the code throws no exception, and keeps to the interface of its skeleton.",
    budget: "The lab's limits on the work in one event and in one second.",
  },
  activities: {
    constructor: 'the constructor',
    timer: 'a timer',
    start: 'start()',
    snapshot: 'snapshot()',
    apply: 'apply()',
    operation: 'the operation',
    request: '{method} from {peer}',
    reply: 'the reply of {peer} to {method}',
    lost: 'the loss of {method} to {peer}',
  },
  inputErrors: {
    unknownOption: 'Unknown option {option}. `npm run lab -- --help` lists the options.',
    badNumber: '{option} needs a whole number from 1 to {limit}.',
    badLanguage: '--lang must be en or zh.',
    unknownPart:
      '{name} is no part or scenario. The parts are 2A, 2B, 2C, 2D, 3A and 3B, and `npm run lab -- --help` lists the scenarios. Name a file with its extension, and put `--` before the options.',
    twoFiles:
      'The lab runs one Raft and one service, but {first} and {second} are of the same kind. A service exports KvServer and KvClient.',
    raftNeedsFile: '{name} runs only on a Raft of your own. Name its file.',
    noServiceExport: '{file} must export a class named {type}, as lab/service-skeleton.ts does.',
    noServiceMethod:
      'The class {type} has no method {name}(). Keep the methods of lab/service-skeleton.ts.',
    noFile:
      'There is no file {file}. Create it as a copy of lab/skeleton.ts, or for part 3 of lab/service-skeleton.ts.',
    notCompiled: '{place} does not compile: {error}',
    forbiddenImport:
      "{file} imports {name}. Of Node's modules, only assert, events and util are available. Use the global timers, Math.random() and the host.",
    noExport: '{file} must export a class named Raft, as lab/skeleton.ts does.',
    noMethod: 'The class Raft has no method {name}(). Keep all five methods of lab/skeleton.ts.',
  },
  labels: {
    problem: 'problem',
    cause: 'cause  ',
    rule: 'rule   ',
    layer: 'layer  ',
    client: 'client ',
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
  operations:
    'the operations that show it, from call to return. … stands for the values of other writes.',
  answeredBy: 'answered by {server}',
  inLog: 'log index {indexes}',
  repliesTo: 'the request was {request}',
  casesSkipped: 'not run: the lab cannot fill your added field {field} in its own requests.',
  caseNotShown: 'The playground shows scenarios only, not small cases.',
  seed: 'seed {seed}',
  failedAt: 'failed at {seconds} s',
  passed: '{raft} passed {scenarios} scenario(s) with {seeds} seed(s). Times are virtual.',
  playground: 'The playground shows this run at {url} until you press Ctrl-C.',
  usage: `Usage: npm run lab -- [RAFT] [SERVICE] [PART or SCENARIO ...] [OPTIONS]

Runs the scenarios on your files, or without a file on Kontiki. In part 3, the lab's own
Raft or service takes the place of a file that you leave out. See docs/guide/lab.md.

  --seed N      the first seed (default: 1)
  --seeds N     the number of seeds (default: 1)
  --open        shows the failed run, or else the last one, in the playground
  --lang en|zh  the language (default: that of the system)`,
};
