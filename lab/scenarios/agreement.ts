// Part 2B: log replication and the election restriction (§5.3, §5.4).

import { DISTANT, LOSSY, type Packet, SLOW } from '../cluster/network.ts';
import { QUIET_MS, type RaftLab, type Submitted } from '../cluster/raft-lab.ts';
import { HOSTILE_NETWORK, ofUnusualSizes, type RaftScenario, SLOW_DISKS } from './scenario.ts';

const LARGE_COMMAND = 8000;
const DIVERGED_ENTRIES = 70;
/** For the repair of logs that differ in a few terms, however many entries those have. */
const REJECTIONS_MAX = 40;
/** Below the shortest heartbeat interval that the lab permits. */
const REPLICATION_MS_MAX = 30;

/** Submits a command to a leader that has no reason to refuse it, and waits until it is applied. */
async function commitAt(lab: RaftLab, leader: number, length = 0): Promise<void> {
  const { term } = lab.server(leader);
  const submitted = lab.submit(leader, length) ?? lab.fail('needlessElection', { term }, leader);
  await lab.expectApplied(submitted);
}

/** Without faults, every command is applied at the index that the leader returned. */
async function oneByOne(lab: RaftLab): Promise<void> {
  const leader = await lab.leader();
  for (let i = 0; i < lab.scaled(5); i++) await commitAt(lab, leader);
}

/** A command is sent when it is started. The service of part 3 is too slow if each one waits for a heartbeat. */
async function speed(lab: RaftLab): Promise<void> {
  const leader = await lab.leader();
  const { term } = lab.server(leader);
  const commands = lab.scaled(20);
  let totalMs = 0;
  for (let i = 0; i < commands; i++) {
    const startMs = lab.nowMs;
    const submitted = lab.submit(leader) ?? lab.fail('needlessElection', { term }, leader);
    const hasIt = (id: number): boolean => lab.server(id).view()!.lastIndex >= submitted.index;
    const isStored = (): boolean => 2 * lab.ids.filter(hasIt).length > lab.servers.length;
    if (!(await lab.within(QUIET_MS, isStored))) await lab.expectApplied(submitted);
    totalMs += lab.nowMs - startMs;
    // Otherwise the next command could be sent upon the acknowledgement of this one.
    await lab.sleep(3);
  }
  const ms = Math.round(totalMs / commands);
  if (ms > REPLICATION_MS_MAX)
    lab.fail('sentWithHeartbeats', { ms, limit: REPLICATION_MS_MAX }, leader);
}

/** Commands that arrive together keep their order, and cost only a few requests each. */
async function burst(lab: RaftLab): Promise<void> {
  const size = lab.scaled(16);
  for (let round = 0; round < 3; round++) {
    const leader = await lab.leader();
    const before = lab.network.requests;
    const commands = lab.submitMany(leader, size);
    if (!lab.isLossless) {
      await lab.agree();
      continue;
    }
    for (const command of commands) await lab.expectApplied(command);
    const count = lab.network.requests - before;
    const limit = 4 * size * (lab.servers.length - 1);
    if (count > limit) lab.fail('tooManyRequests', { count, limit });
  }
}

/** Each entry is sent to each follower about once. */
async function largeCommands(lab: RaftLab): Promise<void> {
  const leader = await lab.leader();
  const before = lab.network.bytes;
  const commands = lab.scaled(12);
  for (let i = 0; i < commands; i++) await commitAt(lab, leader, LARGE_COMMAND);
  const count = lab.network.bytes - before;
  const limit = 2 * commands * LARGE_COMMAND * (lab.servers.length - 1);
  if (count > limit) lab.fail('tooManyBytes', { count, limit });
}

/** Followers leave one by one. Commands are committed as long as a majority remains. */
async function followersLeave(lab: RaftLab): Promise<void> {
  let leader = await lab.leader();
  while (2 * lab.connected.length > lab.servers.length) {
    await lab.agree();
    await lab.sleep(QUIET_MS / 2);
    await lab.agree();
    leader = await lab.leader();
    lab.isolate(lab.connected.find(id => id !== leader)!);
  }
  await lab.expectUncommitted(lab.submitMany(leader, 2));
  // The next leader may keep these entries or replace them.
  lab.network.heal();
  await lab.agreeOn(2);
}

/** Leaders leave one by one, until the rest is a minority. */
async function leadersLeave(lab: RaftLab): Promise<void> {
  while (2 * lab.connected.length > lab.servers.length) {
    await lab.agree();
    await lab.sleep(QUIET_MS / 2);
    await lab.agree();
    lab.isolate(await lab.leader());
  }
  await lab.expectUncommitted(lab.ids.flatMap(id => lab.submitMany(id, 1)));
  lab.network.heal();
  await lab.agree();
}

/** A follower misses commands that overlap in time, and catches up. */
async function followerReturns(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(2); round++) {
    await lab.agreeOn(3);
    const leader = await lab.leader();
    lab.isolate(lab.others(leader)[0]!);
    for (let i = 0; i < 20; i++) {
      lab.submit(leader);
      await lab.sleep(4);
    }
    await lab.agree();
    await lab.sleep(QUIET_MS);
    lab.network.heal();
    await lab.agree();
  }
}

/** A former leader has the longest log, of an old term. It must lose the election, and its entries are replaced. */
async function longerOlderLog(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(3); round++) {
    await lab.agree();
    const former = await lab.leader();
    lab.isolate(former);
    lab.submitMany(former, 6);
    await lab.agree();
    lab.isolate(await lab.leader());
    lab.reconnect(former);
    await lab.agree();
    lab.network.heal();
  }
  await lab.agree();
}

/** Server 0 lacks entries and campaigns constantly, because its clock is fast. That must not keep the others waiting. */
async function insistentCandidate(lab: RaftLab): Promise<void> {
  lab.isolate(0);
  await lab.agreeOn(2);
  lab.isolate(await lab.leader());
  lab.reconnect(0);
  await lab.firstLeader();
}

/** Acknowledgements reach a leader when it leads a later term. Its fast clock makes server 0 win twice. */
async function lateAcknowledgements(lab: RaftLab): Promise<void> {
  await lab.agree();
  const leader = await lab.leader();
  const deliverReplies = lab.network.hold(({ kind }) => kind === 'appendAccepted');
  lab.submitMany(leader, 3);
  await lab.sleep(50);
  lab.network.stopCollecting();
  lab.isolate(leader);
  // The successor has entries of an earlier term that nobody has committed (Figure 8).
  const successor = await lab.leader();
  lab.reconnect(leader);
  await lab.commonTerm();
  await lab.sleep(300);
  lab.isolate(successor);
  await lab.firstLeader();
  deliverReplies();
  await lab.agree();
}

/** Duplicates of requests arrive after newer requests, and in later terms. */
async function lateRequests(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(4); round++) {
    const isRequest = ({ kind }: Packet): boolean => kind === 'append' || kind === 'voteRequest';
    const deliverDuplicates = lab.network.duplicate(isRequest);
    await lab.agreeOn(3);
    for (let elections = round % 3; elections > 0; elections--) {
      const leader = await lab.leader();
      lab.isolate(leader);
      await lab.leader();
      lab.reconnect(leader);
    }
    deliverDuplicates();
    await lab.sleep(100);
  }
  await lab.agree();
}

/** Clients submit concurrently while the network loses, duplicates and reorders. */
async function lossyNetwork(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(30); round++) {
    for (let client = 0; client < 4; client++) {
      lab.submitEverywhere();
      await lab.sleep(lab.random.below(10));
    }
    await lab.agree(1);
  }
  await lab.agree();
}

/** Moves the servers into the main group and all others out of it, and commits many entries there. */
async function commitAmong(lab: RaftLab, ids: readonly number[], entries: number): Promise<void> {
  lab.isolate(...lab.others(...ids));
  lab.reconnect(...ids);
  const before = lab.network.rejections;
  const leader = await lab.firstLeader();
  const rejections = (): number => lab.network.rejections - before;
  const probe: Submitted | null = lab.submit(leader);
  await lab.within(
    lab.allowed(6 * QUIET_MS),
    () => probe === null || lab.countApplied(probe) === ids.length || rejections() > REJECTIONS_MAX,
  );
  if (rejections() > REJECTIONS_MAX) lab.fail('slowBackup', { limit: REJECTIONS_MAX }, leader);
  lab.submitMany(await lab.leader(), entries);
  await lab.agree();
}

/** Two leaders in a row append many entries in a minority. The repair must skip whole terms. */
async function divergedLogs(lab: RaftLab): Promise<void> {
  const entries = lab.scaled(DIVERGED_ENTRIES);
  await lab.agree();
  const first = await lab.leader();
  const [partner, ...majority] = lab.others(first) as [number, ...number[]];
  // All logs begin with entries that no server knows to be committed.
  const deliverReplies = lab.network.hold(({ kind }) => kind === 'appendAccepted');
  lab.submitMany(first, 30);
  await lab.sleep(100);
  lab.isolate(first, partner);
  deliverReplies();
  await lab.sleep(1);
  lab.network.separate(first, partner);
  lab.submitMany(first, entries);
  await commitAmong(lab, majority, entries);

  const second = await lab.leader();
  const witness = majority.find(id => id !== second)!;
  lab.isolate(witness);
  lab.submitMany(second, entries);
  await lab.sleep(300);
  await commitAmong(lab, [first, partner, witness], entries);
  await commitAmong(lab, lab.ids, 1);
}

/** A bare majority commits, even if that is a single server. Half of the servers do not. */
async function bareMajority(lab: RaftLab): Promise<void> {
  await (lab.servers.length === 1 ? oneByOne(lab) : followersLeave(lab));
}

const part = '2B';
const harsh = HOSTILE_NETWORK;

export const AGREEMENT: readonly RaftScenario[] = [
  {
    part,
    name: 'one-by-one',
    run: oneByOne,
    settings: { servers: 3 },
    harsh: { servers: 7, network: SLOW, scale: 20 },
  },
  {
    part,
    name: 'speed',
    run: speed,
    settings: { servers: 3 },
    harsh: { servers: 5, network: DISTANT, syncMs: 3 },
  },
  {
    part,
    name: 'burst',
    run: burst,
    settings: { servers: 3 },
    harsh: { ...harsh, servers: 5, scale: 12 },
  },
  {
    part,
    name: 'large-commands',
    run: largeCommands,
    settings: { servers: 3 },
    harsh: { servers: 7, network: DISTANT, scale: 4 },
  },
  {
    part,
    name: 'followers-leave',
    run: followersLeave,
    settings: { servers: 5 },
    harsh: { ...SLOW_DISKS, servers: 3 },
  },
  { part, name: 'leaders-leave', run: leadersLeave, settings: { servers: 3 }, harsh: SLOW_DISKS },
  {
    part,
    name: 'follower-returns',
    run: followerReturns,
    settings: { servers: 3, network: DISTANT },
    harsh,
  },
  { part, name: 'longer-older-log', run: longerOlderLog, settings: { servers: 3 }, harsh },
  {
    part,
    name: 'insistent-candidate',
    run: insistentCandidate,
    settings: { servers: 5, firstClockSpeed: 8 },
    harsh: SLOW_DISKS,
  },
  {
    part,
    name: 'late-acknowledgements',
    run: lateAcknowledgements,
    settings: { servers: 3, firstClockSpeed: 1.5 },
    harsh: SLOW_DISKS,
  },
  { part, name: 'late-requests', run: lateRequests, settings: { servers: 3 }, harsh },
  {
    part,
    name: 'lossy-network',
    run: lossyNetwork,
    settings: { servers: 5, network: LOSSY, patience: 2 },
    harsh,
  },
  {
    part,
    name: 'diverged-logs',
    run: divergedLogs,
    settings: { servers: 5 },
    harsh: { network: DISTANT, syncMs: 5, patience: 3, scale: 3 },
  },
  ...ofUnusualSizes(part, 'agreement', bareMajority),
];
