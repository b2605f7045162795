// The lessons in English.

import { EN_SERVICES } from './en-services.ts';
import type { LessonWords } from './types.ts';

export const EN_LESSONS: Readonly<Record<string, LessonWords>> = {
  majority: {
    title: 'Why 2f + 1 servers',
    goal: 'how many servers may fail, and what happens when one more does',
    scenes: [
      {
        say: 'Five servers keep the same data. Every decision takes a majority of all five: three. Any two majorities share a server, and that is what keeps two halves of a cluster from deciding differently.',
        ask: {
          text: 'How many of the five may crash while the service goes on?',
          answers: ['One', 'Two', 'Three', 'Four'],
          right: 1,
          why: 'With f failures, 2f + 1 servers still have f + 1 left, which is a majority. For five, f is 2.',
        },
      },
      {
        say: 'S1 leads. Its log holds one entry, the empty one with which a leader opens its term, and all five have it.',
      },
      {
        say: 'S4 and S5 have crashed, and a client wrote `x=1`. S1, S2 and S3 stored it. Three are enough: the client has its answer.',
        ask: {
          text: 'Now S3 crashes too, and a client writes `x=2`. What does it get?',
          answers: ['An answer as before', 'An error at once', 'No answer for now'],
          right: 2,
          why: 'The leader stores the entry and keeps sending it. It can not know whether it will ever be committed, so it says nothing yet.',
        },
      },
      {
        say: '`x=2` is on S1 and S2, two of five. The dashed border says that it is not committed. The majority is always counted over all five servers, never over those that happen to be up.',
      },
      {
        say: 'One server is back, and that completes a majority. `x=2` is committed, and the client, who has waited all the time, gets its answer.',
      },
      {
        say: 'The others are back and have caught up. Too many failures stopped the service, lost nothing, and needed nobody to repair the data.',
      },
    ],
  },
  election: {
    title: 'The first election',
    goal: 'how a cluster without a leader finds one, and why it finds only one',
    scenes: [
      {
        say: 'Three servers have just started. All are followers, and nobody leads. The ring around each server is its election timer: it runs out after a time that each server draws at random.',
        ask: {
          text: 'What will happen first?',
          answers: [
            'The server with the lowest number takes the lead',
            'The server whose timer runs out first asks for votes',
            'The servers compare their logs',
          ],
          right: 1,
          why: 'No server is special. Whoever is first to lose patience becomes a candidate.',
        },
      },
      {
        say: 'S1 was first. It began term 1, voted for itself and is a candidate. Terms are the clock of Raft: each election begins a new one.',
      },
      {
        say: 'S2 has given S1 its vote. A server votes once in a term, and remembers that on disk before it answers.',
      },
      {
        say: 'Two votes of three are a majority: S1 leads term 1. A second leader of the same term would need two votes as well, and so one voter who voted twice.',
      },
      {
        say: 'The heartbeats of S1 keep setting the timers of the others back. As long as they arrive, nobody else becomes a candidate.',
        ask: {
          text: 'The machine of S1 loses power now. Who notices?',
          answers: [
            'Nobody, until a client complains',
            'The others, when their timers run out',
            'The others at once, by the broken connection',
          ],
          right: 1,
          why: "In Raft, silence is the only sign that always comes: a machine that freezes or loses power closes no connection. So a follower waits for its whole timeout. If only the process dies, its connections do close, and Kontiki's servers take that as a hint to elect at once. `npm start` shows both, with the keys `f` and `k`.",
        },
      },
      { say: 'S1 is down. Nothing tells the others. Their timers just run on.' },
      { say: 'S3 has lost patience and begins term 2.' },
      {
        say: 'S3 has its own vote and that of S2: two of three, counted over all servers with the crashed one among them. Term 2 has its leader, and the cluster works again.',
      },
    ],
  },
  'split-vote': {
    title: 'Split votes, and what ends them',
    goal: 'why election timeouts are random',
    scenes: [
      {
        say: 'Four servers this time, so that votes can be split evenly. We let the timers of S1 and S3 run out at the same moment.',
      },
      {
        say: 'Two candidates in the same term. Each has voted for itself and asks the other two.',
        ask: {
          text: 'S1 and S3 get one more vote each. Who wins with two of four?',
          answers: ['S1, with the lower number', 'Both', 'Nobody'],
          right: 2,
          why: 'A majority of four is three. This term will have no leader, and that is allowed.',
        },
      },
      {
        say: 'A tie: two votes each, and no vote is left. In the paper both stay candidates until their timers run out. Term 1 has no leader, and all that is lost is time.',
      },
      {
        say: 'We made the timers of S1 and S3 end together once more, and the same thing happened in term 2. If both always waited equally long, this could go on for ever.',
        ask: {
          text: 'What ends it?',
          answers: [
            'Each server draws a new random timeout for each wait',
            'The server with the higher number gives way',
            'After three ties an operator is asked',
          ],
          right: 0,
          why: 'The timeouts are spread far wider than a message takes. Soon one server is early enough to collect its votes before anybody else wakes up.',
        },
      },
      {
        say: 'This time chance decided. S2 woke up well before the others. Unlike in the paper, S1 and S3 are followers already: Kontiki lets a candidate give up once it can no longer win.',
      },
      {
        say: 'It has its majority before another timer runs out. Randomness is simple, and it is enough.',
      },
    ],
  },
  'cut-off': {
    title: 'Two leaders, no split brain',
    goal: 'why an old leader in a minority does no harm',
    scenes: [
      {
        say: 'Split brain is the nightmare of replication: the network breaks in two, both halves go on by themselves, and afterwards nobody can say which data are right. Let us try to bring it about.',
      },
      {
        say: 'S1 leads all five servers.',
        ask: {
          text: 'We cut S1 and S2 off from the rest. What becomes of the leader S1?',
          answers: [
            'It notices at once and steps down',
            'It goes on as leader and commits with S2',
            'It goes on as leader and commits nothing',
          ],
          right: 2,
          why: 'It has no way to tell slow servers from lost ones. But without three of five it can not commit.',
        },
      },
      {
        say: 'Client C1 is on the side of S1 and has written `k1=a`. The entry is on two of five servers and stays uncommitted. C1 waits.',
      },
      {
        say: 'The other side heard no leader any more and elected one, in term 2. Now there are two leaders, of two terms. Only one of them can reach a majority.',
      },
      {
        say: 'Client C2, on this side, has written `k1=b` and got its answer: three of five have stored it.',
        ask: {
          text: 'The network is repaired. What becomes of `k1=a`?',
          answers: [
            'It is merged with `k1=b`',
            'It disappears: it was never committed',
            'It wins, because it is older',
          ],
          right: 1,
          why: 'Nobody was ever told that it had succeeded. Only what is committed is promised.',
        },
      },
      {
        say: 'S1 has heard from a leader of a higher term. It steps down at once, and its entry has made way for those of the new leader.',
      },
      {
        say: 'All logs are equal. C1 learns that its request is lost and can send it again. There were two leaders for a while, and never two truths.',
      },
    ],
  },
  append: {
    title: 'Append, commit, apply',
    goal: 'the way of a write from the client to its answer',
    scenes: [
      { say: 'This is what Raft does all day. Follow one write on its way through the cluster.' },
      { say: 'S1 leads. The first entry, of term 1, is committed everywhere.' },
      {
        say: 'A client sent `x=3` to the leader. The leader has put it at the end of its own log, and sends it to the others. The dashed border means: not committed.',
        ask: {
          text: 'When may the leader answer the client?',
          answers: [
            'Now: the entry is in its log',
            'When a majority has stored the entry',
            'When all servers have stored the entry',
          ],
          right: 1,
          why: 'What a majority has stored survives any minority of failures. Waiting for everybody would let the slowest server stop the service.',
        },
      },
      {
        say: 'S3 checked that its log agrees with that of the leader up to the entry before, and appended the new one. It answers as soon as the entry is on its disk.',
      },
      {
        say: 'With S3 there are two of three. The entry is committed, the leader applies it to its state machine, and the client has its answer. S2 was not needed.',
      },
      {
        say: 'The followers learn of the commit with the next message of the leader, and then apply the entry, too. All state machines run the same commands in the same order.',
        ask: {
          text: 'Now S3 is cut off, and a client writes `y=7`. How does S3 get the entry afterwards?',
          answers: [
            'The client sends it again',
            'S3 asks the others what it has missed',
            'The leader keeps trying until S3 has it',
          ],
          right: 2,
          why: 'The leader remembers for each follower which entry it needs next (△) and how far the logs agree (●).',
        },
      },
      { say: '`y=7` was committed without S3. A slow or lost follower does not hold anybody up.' },
      {
        say: 'The leader found out with its next heartbeat where the log of S3 ends, and has sent the rest.',
      },
    ],
  },
  'figure-6': {
    title: 'Figure 6: logs and commits',
    goal: 'how to read which entries are committed',
    scenes: [
      {
        say: 'Figure 6 of the paper shows how logs are made: each cell has the term in which a leader took the command, and the command itself. We let the production code draw this figure. Four entries are there from older terms.',
      },
      { say: 'S1 leads term 3.' },
      {
        say: 'Its first entry of term 3 reached all but S4, and with it everything up to index 5 is committed.',
      },
      {
        say: 'Two more entries reached S3 and S5, which with the leader makes three of five. S2 has stopped hearing the leader.',
        ask: {
          text: 'The leader takes an eighth entry, and only S3 gets it. How far is the log committed?',
          answers: ['Up to 5', 'Up to 7', 'Up to 8'],
          right: 1,
          why: 'Entry 7 is on S1, S3 and S5. Entry 8 is on S1 and S3 only.',
        },
      },
      {
        say: 'This is Figure 6 as printed: logs of 8, 5, 8, 2 and 7 entries, committed up to 7. A follower may lack entries that are committed. It can not lead before it has them.',
      },
      { say: 'The links are repaired, and all logs become equal.' },
    ],
  },
  'figure-7': {
    title: 'Figure 7: what a new leader may find',
    goal: 'which followers may differ from their leader, and how they are brought in line',
    scenes: [
      {
        say: 'After a series of crashes logs can differ. These are the six possible followers of Figure 7: (a) and (b) lack entries, (c) and (d) have more than the leader, (e) and (f) both lack some and have others that nobody else has. S1 wants to lead term 8.',
        ask: {
          text: 'Who votes for S1?',
          answers: ['All six', '(a), (b), (e) and (f)', 'Only (a) and (b)', '(c) and (d)'],
          right: 1,
          why: 'A vote goes to a log that is at least as up to date: first the last terms are compared, then the lengths. (c) ends with the same term and is longer, (d) ends with a higher term.',
        },
      },
      {
        say: 'Four votes and its own: S1 leads. It need not look at the other logs: by the election restriction (§5.4.1), its own has every committed entry.',
        ask: {
          text: '(f) has entries of terms 2 and 3 that nobody else has. What becomes of them?',
          answers: [
            'The leader copies them into its own log',
            'They are kept beside those of the leader',
            'They are overwritten',
          ],
          right: 2,
          why: 'They were never on a majority, so they can not have been committed. A leader never changes its own log to suit a follower.',
        },
      },
      {
        say: 'A client wrote `x=8`. With it the leader finds the place up to which each log agrees with its own. Where it does not, entries go: red cells differ from those of the leader.',
      },
      { say: 'All seven logs are equal, and everything in them is committed.' },
    ],
  },
  'back-up': {
    title: 'Backing up fast',
    goal: 'how a leader finds the place of agreement in few round trips',
    scenes: [
      {
        say: 'A follower refuses entries that do not fit its log. The leader then tries an earlier place. One entry at a time would take a round trip for each, and logs can differ by thousands. These three followers are the three cases of the lecture.',
      },
      {
        say: 'S1 leads term 7. For each follower it supposes that their logs agree to the end, and so the next entry would be number 5 (△).',
      },
      {
        say: 'All three refused: none has the entry of term 6 at index 4. But a refusal says more than no. It names the term that stands there and the first index of that term, or where the log ends.',
        ask: {
          text: 'What can the leader do with it?',
          answers: [
            'Skip a whole term at once',
            'Take over the entry of the follower',
            'Send its whole log',
          ],
          right: 0,
          why: 'If the leader has no entry of that term, none of the entries of that term can be right.',
        },
      },
      {
        say: 'The places to try next (△) have moved. For S4, whose log ends after entry 1, the first answer was enough to find it.',
      },
      { say: 'All agree. A handful of messages each, however many entries were wrong.' },
    ],
  },
  'up-to-date': {
    title: 'Who may lead',
    goal: 'why a leader always has everything that is committed',
    scenes: [
      {
        say: 'A leader overwrites the logs of others. So nobody may lead who lacks a committed entry. Who makes sure of that?',
      },
      { say: 'S1 leads, and all logs are equal.' },
      { say: 'S3 was cut off while `x=1` was written. The entry is on S1 and S2, and committed.' },
      {
        say: 'S1 has crashed, S3 is reachable again, and its timer has run out first. It asks S2 for its vote, and tells where its own log ends.',
        ask: {
          text: 'Does S2 vote for S3?',
          answers: [
            'Yes, there is no other candidate',
            'Yes, its term is higher',
            'No, its log is older',
          ],
          right: 2,
          why: 'S3 would overwrite `x=1`, for which a client has an answer.',
        },
      },
      {
        say: 'S2 took over the new term, and refused. Any majority that could elect S3 has a member that stored `x=1`, and that one refuses.',
      },
      { say: 'S3 stays without a majority. Nothing is lost but some time.' },
      { say: 'S2 tries, and S3 votes for it: the log of S2 is newer.' },
      { say: 'The committed entry has survived the loss of its leader, and has reached S3.' },
    ],
  },
  'figure-8': {
    title: 'Figure 8: not committed, though a majority has it',
    goal: 'why a leader commits old entries only together with one of its own term',
    scenes: [
      {
        say: 'The most famous trap of Raft. Many implementations have fallen into it, and some that explain Raft still do. Five servers hold one entry of term 1.',
      },
      { say: 'S1 leads term 2.' },
      { say: '(a) Its entry at index 2 has reached S2, and nobody else.' },
      {
        say: 'S1 has crashed. S5 was elected for term 3 with the votes of S3 and S4, whose logs are no newer than its own.',
      },
      { say: '(b) S5 has taken another entry at index 2, and told nobody yet.' },
      {
        say: 'S5 has crashed and S1 is back. Its first attempt fails: S3 and S4 have voted in term 3 already.',
      },
      { say: 'With the next one S1 leads term 4.' },
      {
        say: 'It goes on where it stopped: the entry of term 2 has reached S3. Three of five servers have it now.',
        ask: {
          text: 'Is the entry of term 2 committed?',
          answers: ['Yes, a majority has it', 'No, not yet'],
          right: 1,
          why: 'Look at its border: it is dashed. S5 has an entry of term 3, which beats term 2 in every vote. It can still win.',
        },
      },
      {
        say: '(c) S1 has also taken an entry of its own term 4, and nobody else has that. The core says it in its own words: "not committed: entry term 2, current term 4".',
        ask: {
          text: 'S1 crashes now. Could S5 be elected?',
          answers: ['Yes, with S2, S3 and S4', 'No, S2 and S3 have more'],
          right: 0,
          why: 'Last terms are compared first. S5 ends with term 3, S2 and S3 with term 2, S4 with term 1.',
        },
      },
      {
        say: 'S1 is down, S5 is back. It first has to learn the current term, and loses one election by that.',
      },
      { say: 'S5 leads term 5 with the votes of S2, S3 and S4.' },
      {
        say: '(d) The entry of term 2 is overwritten everywhere, although a majority had it. Had S1 called it committed in (c), a client would have been lied to. Therefore a leader counts copies only for entries of its own term (§5.4.2). See what happens otherwise: that is the lesson after next.',
      },
    ],
  },
  'figure-8-e': {
    title: 'Figure 8 (e): the happy end',
    goal: 'how one entry from the current term commits all before it',
    scenes: [
      { say: 'The same story up to (c). This time S1 lives a little longer.' },
      { say: 'S1 leads term 2.' },
      { say: '(a) Its entry at index 2 has reached S2.' },
      { say: 'S1 has crashed, S5 leads term 3.' },
      { say: '(b) S5 has taken another entry at index 2.' },
      { say: 'S5 has crashed, S1 is back, and loses its first election.' },
      { say: 'S1 leads term 4.' },
      { say: 'The entry of term 2 is on three of five servers, and not committed.' },
      {
        say: '(c) S1 has an entry of term 4.',
        ask: {
          text: 'What if that entry reaches S2 and S3 before S1 crashes?',
          answers: [
            'Then only the entry of term 4 is committed',
            'Then both are committed',
            'That changes nothing',
          ],
          right: 1,
          why: 'An entry from the current term may be counted, and logs that agree in one entry agree in all before it.',
        },
      },
      { say: 'Entry 3 is of term 4 and on a majority: committed, and with it entry 2.' },
      { say: 'S1 has crashed. S5 comes back and asks for votes.' },
      {
        say: '(e) S5 can not win any more: S2 and S3 end with term 4. This is why a new leader of this code opens its term with an empty entry. It need not wait for a client to find out what is committed.',
      },
    ],
  },
  'figure-8-broken': {
    title: 'Figure 8 without the rule',
    goal: 'what exactly goes wrong when copies of old entries are counted',
    scenes: [
      {
        say: 'The same run once more, on a core with one rule taken out: this one commits whatever a majority has, of whatever term. It is the production code with one line changed.',
      },
      { say: 'S1 leads term 2.' },
      { say: '(a) Its entry at index 2 has reached S2.' },
      { say: 'S1 has crashed, S5 leads term 3.' },
      { say: '(b) S5 has taken another entry at index 2.' },
      { say: 'S5 has crashed, S1 is back, and loses its first election.' },
      { say: 'S1 leads term 4.' },
      {
        say: 'The entry of term 2 is on three of five servers, and this core calls it committed. S1 has applied `x=2`.',
        ask: {
          text: 'Which property will be broken first?',
          answers: ['Election Safety', 'Leader Completeness', 'Log Matching'],
          right: 1,
          why: 'The next leader will lack what is committed now: S5 can still win.',
        },
      },
      { say: '(c) S1 has taken an entry of term 4.' },
      { say: 'S1 has crashed, S5 is back.' },
      {
        say: 'S5 leads term 5, and lacks an entry that was committed. The judge, which knows nothing of the code, names the property that is broken.',
      },
      {
        say: 'S5 overwrites the entry. What S1 has applied is gone from the majority, and no one will ever say so. Every state machine after this moment may be wrong.',
      },
    ],
  },
  ...EN_SERVICES,
};
