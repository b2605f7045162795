// Part 2A: leader election (§5.1, §5.2).

import { SLOW } from '../cluster/network.ts';
import { QUIET_MS, type RaftLab } from '../cluster/raft-lab.ts';
import { HOSTILE_NETWORK, ofUnusualSizes, type RaftScenario, SLOW_DISKS } from './scenario.ts';

const IDLE_SECONDS = 4;
/** For each follower: in the first election, and in each idle second. */
const REQUESTS_MAX = 25;

/** A leader is elected, and keeps its term with few heartbeats. */
async function stableLeader(lab: RaftLab): Promise<void> {
  const leader = await lab.leader();
  const term = await lab.commonTerm();
  const seconds = lab.scaled(IDLE_SECONDS);
  const duringElection = lab.network.requests;
  await lab.sleep(seconds * 1000);
  await lab.leader();
  if (!lab.isLossless) return;
  if ((await lab.commonTerm()) !== term) lab.fail('needlessElection', { term }, leader);
  const limit = REQUESTS_MAX * (lab.servers.length - 1);
  const count = Math.max(duringElection, (lab.network.requests - duringElection) / seconds);
  if (count > limit) lab.fail('tooManyRequests', { count: Math.ceil(count), limit });
}

/** The others replace a leader that is cut off, which steps down when it returns. */
async function isolatedLeader(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(3); round++) {
    const old = await lab.leader();
    lab.isolate(old);
    await lab.leader();
    lab.reconnect(old);
    await lab.leader();
    await lab.commonTerm();
  }
}

/** An old leader returns while its successor is away, so it learns of the new term from a reply. */
async function termInReply(lab: RaftLab): Promise<void> {
  const old = await lab.leader();
  lab.isolate(old);
  const successor = await lab.leader();
  lab.isolate(successor);
  lab.reconnect(old);
  await lab.leader();
  await lab.commonTerm();
}

/** A minority elects nobody. One more server is enough for an election. */
async function noMajority(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(1); round++) {
    const leader = await lab.leader();
    const away = lab.others(leader).slice(0, Math.floor(lab.servers.length / 2));
    lab.isolate(leader, ...away);
    await lab.expectNoElection(lab.connected, 2 * QUIET_MS);
    lab.reconnect(away[0]!);
    await lab.leader();
    lab.network.heal();
  }
  await lab.leader();
}

/** Each round has another majority. */
async function changingMajority(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(12); round++) {
    lab.isolate(...lab.others().slice(0, lab.random.between(2, 3)));
    await lab.leader();
    lab.network.heal();
  }
  await lab.leader();
}

/** On slow links, several servers often campaign in the same term. */
async function splitVotes(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(15); round++) {
    const leader = await lab.leader();
    lab.network.heal();
    lab.isolate(leader);
  }
  await lab.leader();
}

/** Votes arrive after their candidates have begun later elections. */
async function lateVotes(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(3); round++) {
    const leader = await lab.leader();
    const deliverVotes = lab.network.hold(({ kind }) => kind === 'voteReply');
    lab.isolate(leader);
    await lab.sleep(2 * QUIET_MS);
    deliverVotes();
    await lab.leader();
    lab.reconnect(leader);
  }
}

/** Half of the servers elect nobody. A single server elects itself. */
async function halves(lab: RaftLab): Promise<void> {
  const leader = await lab.leader();
  const half = lab.others(leader).slice(0, lab.servers.length / 2);
  lab.network.separate(...half);
  await lab.expectNoElection(half, 2 * QUIET_MS);
  lab.network.heal();
  await lab.leader();
}

const part = '2A';
const harsh = HOSTILE_NETWORK;

export const ELECTIONS: readonly RaftScenario[] = [
  {
    part,
    name: 'stable-leader',
    run: stableLeader,
    settings: { servers: 3 },
    harsh: { ...harsh, servers: 7 },
  },
  { part, name: 'isolated-leader', run: isolatedLeader, settings: { servers: 3 }, harsh },
  { part, name: 'term-in-reply', run: termInReply, settings: { servers: 3 }, harsh },
  {
    part,
    name: 'no-majority',
    run: noMajority,
    settings: { servers: 5 },
    harsh: { ...harsh, servers: 3, scale: 5 },
  },
  {
    part,
    name: 'changing-majority',
    run: changingMajority,
    settings: { servers: 7 },
    harsh: { ...harsh, scale: 4, patience: 30 },
  },
  {
    part,
    name: 'split-votes',
    run: splitVotes,
    settings: { servers: 5, network: { ...SLOW, delayMs: 20 }, patience: 3 },
    harsh,
  },
  { part, name: 'late-votes', run: lateVotes, settings: { servers: 5 }, harsh: SLOW_DISKS },
  ...ofUnusualSizes(part, 'election', halves),
];
