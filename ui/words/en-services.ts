// The lessons in English, second part: disks, clients, members, and the pages beside the lessons.

import type { LessonWords } from './types.ts';

export const EN_SERVICES: Readonly<Record<string, LessonWords>> = {
  restart: {
    title: 'Crash and restart',
    goal: 'what a server must have on disk, and what it may forget',
    scenes: [
      {
        say: 'A server that comes back must keep its promises: its term, its vote, and its log. The disks are slow here, so that you can see them work.',
      },
      { say: 'S1 leads.' },
      { say: '`x=1` is committed and applied on all three.' },
      {
        say: 'S3 has just received `y=2`. The hatched cell says that its disk has not confirmed the entry.',
        ask: {
          text: 'S3 crashes at this very moment. Has anybody been misled?',
          answers: [
            'Yes, the leader believes that S3 has the entry',
            'No, S3 has not acknowledged it yet',
          ],
          right: 1,
          why: 'An acknowledgement leaves only after the disk has confirmed. Whoever answers earlier breaks the promise on which the commit rests.',
        },
      },
      {
        say: 'S3 crashed and started again. Term, vote and log are back from its disk, without `y=2`. What it had applied is gone. It runs the log again as soon as it learns how far that is committed.',
      },
      {
        say: 'The leader found out where the log of S3 ends, and sent the rest. The state machine of S3 is as before.',
      },
    ],
  },
  'lost-disk': {
    title: 'A lost disk',
    goal: 'why a server with an empty disk must not come back under its old name',
    scenes: [
      {
        say: 'Raft survives crashes. It does not survive a server that forgets. This is how data get lost without a single bug.',
      },
      { say: 'S1 leads.' },
      { say: '`x=1` is on S1 and S2, two of three, and committed. S3 was cut off.' },
      {
        say: 'S1 has crashed. The disk of S2 was replaced by an empty one, and S2 was started again under its old name.',
        ask: {
          text: 'S3 asks S2 for its vote. What does S2 say?',
          answers: ['No, S3 lacks `x=1`', 'Yes'],
          right: 1,
          why: 'S2 remembers nothing. To an empty log every other one is up to date.',
        },
      },
      {
        say: 'S3 leads without `x=1`, for which a client has had an answer. Replace a disk by removing the server from the cluster and adding a new one.',
      },
    ],
  },
  'loss-found': {
    title: 'A lost disk that is found out',
    goal: 'how this code notices a server that has forgotten its promises',
    scenes: [
      {
        say: 'The same mistake, an empty disk under the old name, but this time the leader is alive.',
      },
      { say: 'S1 leads.' },
      { say: '`x=1` is on all three.' },
      {
        say: 'S2 is back with an empty disk. Each message of a leader says how far it has counted the acknowledgements of the receiver.',
        ask: {
          text: 'What should S2 do when it hears that it has acknowledged two entries?',
          answers: ['Take the entries again and go on', 'Stop for good'],
          right: 1,
          why: 'Who has forgotten entries may have forgotten votes as well, and could vote twice. That can not be repaired by copying.',
        },
      },
      {
        say: 'S2 has stopped: it neither votes nor answers. This goes beyond the paper, which trusts disks.',
      },
      { say: 'The others are two of three, and go on.' },
    ],
  },
  snapshot: {
    title: 'Snapshots',
    goal: 'how logs stay short, and who needs a snapshot from another',
    scenes: [
      {
        say: 'A log that only grows fills every disk, and takes longer to run again at each start. What is applied can be replaced by its result.',
      },
      { say: 'S1 leads.' },
      { say: 'S3 is cut off. Four more entries are committed by S1 and S2.' },
      { say: 'S3 has not answered for a while. The leader no longer keeps anything for it.' },
      {
        say: 'S1 has saved its state machine, `x=3 y=4`, and dropped the log up to entry 5. Two values instead of four commands.',
        ask: {
          text: 'S3 comes back and needs entry 2, which the leader does not have any more. What now?',
          answers: [
            'S3 gets it from S2',
            'The leader sends its snapshot',
            'S3 must be set up anew by hand',
          ],
          right: 1,
          why: 'The snapshot holds all that the dropped entries have done.',
        },
      },
      {
        say: 'The refusal of S3 named a place before the beginning of the log, so the leader sends the snapshot.',
      },
      { say: 'S3 has put the snapshot in the place of its log and its state machine.' },
      { say: 'From there on it follows the log like everybody else.' },
    ],
  },
  repeat: {
    title: 'A request that is sent twice',
    goal: 'how a command takes effect once, although the client had to repeat it',
    scenes: [
      {
        say: 'A client whose leader has crashed does not know whether its command was carried out. It has to ask again. For a command like "append a" that matters.',
      },
      { say: 'S1 leads.' },
      {
        say: 'Client C1 asked to append `a` to `x`. The entry is on all servers, and the answer is still to come.',
        ask: {
          text: 'S1 crashes before it answers. Has the command been carried out?',
          answers: ['Yes', 'No', 'It will be, but C1 can not know'],
          right: 2,
          why: 'Whoever leads next has the entry and will commit it. C1 sees only that the connection is gone.',
        },
      },
      { say: 'S2 leads and has committed the entry together with its own. `x` is `a`.' },
      {
        say: 'C1 tried again at the new leader. Now `x` is `aa`: the command was carried out twice.',
      },
      { say: 'Client C2 does it better. It has opened a session, and numbers its commands.' },
      { say: 'Its command number 1 has appended `b` to `y`.' },
      {
        say: 'C2 repeated command 1. The entry is in the log twice, but the state machines know the number, leave `y` as it is, and give the first answer again.',
      },
    ],
  },
  'stale-read': {
    title: 'A stale read',
    goal: 'why a leader must ask the others before it answers a read',
    scenes: [
      {
        say: 'A read changes nothing. So the leader could simply answer from its own state machine, could it not?',
      },
      { say: 'S1 leads.' },
      { say: '`x` is `old`, on all servers.' },
      { say: 'S1 was cut off. S2 leads the others in term 2, and S1 has not heard of it.' },
      {
        say: 'Client C2 has written `x=new` to S2.',
        ask: {
          text: 'Client C1 reads `x` from S1, which answers from its own state machine. What does it get?',
          answers: ['`new`', '`old`', 'An error'],
          right: 1,
          why: 'S1 still believes that it leads. A write that was acknowledged before the read began is missing: this is a stale read.',
        },
      },
      { say: '`old`, and wrong. A single server with this data could never give that answer.' },
      {
        say: 'The same read by the rules (ReadIndex): S1 first has to hear from a majority that it still leads. In the minority it never does, so C1 waits instead of being told something false.',
      },
      {
        say: 'The new leader has its majority, and answers `new`. It took one round of heartbeats, and no entry in the log.',
      },
    ],
  },
  joint: {
    title: 'Changing the members',
    goal: 'why larger changes go through a joint configuration',
    scenes: [
      {
        say: 'S1, S2 and S3 are the cluster. S4 and S5 are new machines that shall replace S2 and S3. Servers learn of a change at different times, and for a moment old and new majorities could decide apart from each other.',
      },
      { say: 'S1 leads S1, S2 and S3.' },
      { say: '`x=1` is committed.' },
      {
        say: 'The change is an entry in the log, `{123+145}`, and in force as soon as a server has it.',
        ask: {
          text: 'Who has to agree while both configurations are in force?',
          answers: [
            'A majority of all five',
            'A majority of the old and a majority of the new one',
            'A majority of the new one',
          ],
          right: 1,
          why: 'So neither can decide anything without the other, whoever has heard of the change.',
        },
      },
      {
        say: 'The joint configuration is committed by both majorities. At once the leader has appended the new one alone, `{145}`.',
      },
      { say: 'That one is committed by S1, S4 and S5. S2 and S3 are not needed any more.' },
      { say: 'S2 and S3 are switched off, and nobody misses them.' },
    ],
  },
  returns: {
    title: 'A server that returns, and disturbs',
    goal: 'how one server with a bad link can depose a good leader',
    scenes: [
      { say: 'One server loses its network for a while. What harm could it do?' },
      { say: 'S1 leads.' },
      {
        say: 'S3 hears nobody. Again and again its timer runs out, and each time it begins a new term.',
        ask: {
          text: 'The link is repaired. What happens to the leader S1?',
          answers: ['Nothing, it has the majority', 'It has to step down'],
          right: 1,
          why: 'Whoever hears of a higher term becomes a follower. That rule protects from old leaders, and here it hits a good one.',
        },
      },
      {
        say: 'S3 asks for votes in term 5, which nobody else has reached. S1 has heard of it and steps down, although nothing was wrong with it. The cluster has no leader.',
      },
      {
        say: 'The cluster had to elect a leader again, for nothing. The next lesson prevents that.',
      },
    ],
  },
  'pre-vote': {
    title: 'Pre-vote',
    goal: 'how a server finds out that it could not win, before it disturbs anybody',
    scenes: [
      {
        say: 'The same again with pre-vote: before it raises its term, a server asks whether it could win. Production nodes do this always.',
      },
      { say: 'S1 leads.' },
      {
        say: 'S3 hears nobody, and asks again and again. Nobody answers, so it has stayed in term 1.',
        ask: {
          text: 'The link is repaired, and the question of S3 reaches S1 and S2. What do they do?',
          answers: ['They vote for S3', 'They ignore it', 'They start an election themselves'],
          right: 1,
          why: 'They hear a leader. Whoever asks now has a problem of his own, not the cluster.',
        },
      },
      { say: 'The link is repaired. S1 and S2 hear their leader, and ignore the question of S3.' },
      { say: 'S3 heard the leader and follows it. No election, no interruption.' },
    ],
  },
  sandbox: {
    title: 'Sandbox',
    goal: 'what your own ideas do to a cluster',
    scenes: [
      {
        say: 'A cluster, and you. Crash its servers, cut their links, take messages away. The properties of the paper are checked after every step. Can you make two servers apply different commands at the same index? With all rules in force nobody has managed that yet, nor has our simulator, unless a disk was lost: against that no rule of the paper helps.',
      },
    ],
  },
  break: {
    title: 'Break a rule',
    goal: 'what each rule of Raft is there for',
    scenes: [
      {
        say: 'Take one rule out of the production core, and watch what goes wrong. The page tries runs in which servers crash and links are cut, keeps the one that shows best what goes wrong, and leaves out of it whatever is not needed.',
      },
    ],
  },
  own: {
    title: 'Your own Raft',
    goal: 'where a log of your own implementation breaks a property of the paper',
    scenes: [
      {
        say: 'Drop the output of your lab here. Each line that names a server and something of its state becomes a step, and the five properties of Figure 3 are checked all the way. Below is a solution with a bug, to begin with.',
      },
    ],
  },
  lab: {
    title: 'Your run in the lab',
    goal: 'what the servers did in the scenario that you ran',
    scenes: [
      {
        say: 'This is the run of your `npm run lab` command. If it failed, it opens at the failure: go back to see what led there.',
      },
    ],
  },
  'figure-3': {
    title: 'Figure 3: the five properties',
    goal: 'what Raft guarantees, and how each guarantee can be broken',
    scenes: [
      {
        say: 'Raft keeps these properties at all times, and the playground checks them after every step. Each link opens a run of "Break a rule" that violates one.',
      },
    ],
  },
  sim: {
    title: 'A run of the simulator',
    goal: 'what the nodes did when `kontiki sim` found something',
    scenes: [
      {
        say: 'The same run, bit for bit, with the whole production node: core, driver and log on disk. Only steps that change something are shown.',
      },
    ],
  },
  fidelity: {
    title: 'What is real here',
    goal: 'how far you can trust what this page shows',
    scenes: [
      {
        say: 'The servers run the consensus core of Kontiki as it runs in production, not a model of it: the same source, built for the browser. So do the table of client sessions, the checker of the properties, and for runs of `kontiki sim` the driver and the log on disk.',
      },
      {
        say: 'Simulated are the clock, the network, the disks of the lessons (they keep what they confirm, and lose the rest in a crash) and the clients. They follow from one seed, so each run can be repeated step by step.',
      },
      {
        say: 'A candidate or pre-candidate that a majority refuses is a follower again at once. In the paper, a candidate that fails stays one until its timer runs out or a leader appears.',
      },
      {
        say: 'Timing is that of the paper: election timeouts from 150 to 290 ms and heartbeats every 50 ms, where a production node waits a second or more. Followers hear of a commit at once; in production it travels with the next entries or a few milliseconds later. Some lessons turn off what came after the paper, to show its figures as printed:',
      },
    ],
  },
};
