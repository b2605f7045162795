// Part 2C: crashes and restarts (§5.4.2, §5.5).

import { LATE_REPLIES, LOSSY } from '../cluster/network.ts';
import { QUIET_MS, type RaftLab } from '../cluster/raft-lab.ts';
import { HOSTILE_NETWORK, ofUnusualSizes, type RaftScenario, SLOW_DISKS } from './scenario.ts';

/** All servers restart together, then single ones, with and without commands that they miss. */
async function restarts(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(1); round++) {
    await lab.agree();
    await lab.restart(...lab.ids);
    await lab.agree();
    for (const missed of [0, 2]) {
      for (const role of ['leader', 'follower']) {
        const leader = await lab.leader();
        const victim = role === 'leader' ? leader : lab.others(leader)[0]!;
        lab.crash(victim);
        await lab.agreeOn(missed);
        await lab.restart(victim);
        await lab.agree();
      }
    }
  }
}

/** Two successive majorities share one server, which has restarted. Only its disk has the last command. */
async function soleWitness(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(4); round++) {
    await lab.agree();
    const leader = await lab.leader();
    const behind = lab.others(leader).slice(0, Math.floor(lab.servers.length / 2));
    lab.isolate(...behind);
    await lab.agree();
    const informed = lab.others(...behind);
    lab.crash(...informed);
    await lab.restart(...behind);
    lab.reconnect(...behind);
    await lab.expectNoElection(behind, QUIET_MS);
    await lab.restart(informed[0]!);
    await lab.agree();
    await lab.recover();
  }
  await lab.agree();
}

/**
 * Each leader appends entries and is removed, often before a majority has them. So logs diverge as in Figure 8.
 * A bare majority is present at most times.
 */
async function removeLeaders(
  lab: RaftLab,
  rounds: number,
  remove: (id: number) => void,
  bringBack: (id: number) => Promise<void> | void,
): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await lab.within(QUIET_MS, () => lab.currentLeader() !== undefined);
    const leader = lab.currentLeader();
    for (let left = lab.random.between(1, 3); left > 0; left--) {
      lab.submitEverywhere();
      await lab.sleep(lab.random.logUniform(0.1, lab.random.chance(0.2) ? 400 : 10));
    }
    if (leader !== undefined) remove(leader);
    const isMinority = 2 * lab.connected.length <= lab.servers.length;
    const [absent] = lab.others(...lab.connected);
    if (absent !== undefined && (isMinority || lab.random.chance(0.3))) await bringBack(absent);
  }
}

async function crashingLeaders(lab: RaftLab): Promise<void> {
  await lab.agree();
  await removeLeaders(
    lab,
    lab.scaled(50),
    id => lab.crash(id),
    id => lab.restart(id),
  );
  await lab.recover();
  await lab.agree();
}

/** As crashingLeaders(), but the leaders run on in isolation, and most replies come late in the second half. */
async function strandedLeaders(lab: RaftLab): Promise<void> {
  const { conditions } = lab.network;
  await lab.agree();
  for (const lateReplies of [conditions.lateReplies, LATE_REPLIES.lateReplies]) {
    lab.network.conditions = { ...conditions, lateReplies };
    await removeLeaders(
      lab,
      lab.scaled(20),
      id => lab.isolate(id),
      id => lab.reconnect(id),
    );
  }
  await lab.recover();
  await lab.agree();
}

/** Clients submit constantly while servers crash, restart, leave and return at random. */
async function randomFaults(lab: RaftLab): Promise<void> {
  await lab.agree();
  for (let round = 0; round < lab.scaled(30); round++) {
    const [present] = lab.random.shuffle(lab.connected);
    const [absent] = lab.others(...lab.connected);
    if (present !== undefined && lab.random.chance(lab.connected.length / 7)) {
      if (lab.random.chance(0.5)) lab.crash(present);
      else lab.isolate(present);
    } else if (absent !== undefined) {
      if (!lab.server(absent).isUp) await lab.restart(absent);
      lab.reconnect(absent);
    }
    for (let left = lab.random.between(3, 12); left > 0; left--) {
      lab.submitEverywhere();
      await lab.sleep(lab.random.below(140));
    }
  }
  // Every server then applies the whole log, which is compared with all that was applied before.
  await lab.recover();
  await lab.agree();
}

/** All servers restart right after a command is applied. */
async function restartAll(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(2); round++) {
    await lab.agree(1);
    await lab.restart(...lab.ids);
  }
  await lab.agree();
}

const part = '2C';
const harsh = HOSTILE_NETWORK;
const lossy = { servers: 5, network: LOSSY, patience: 3 };

export const PERSISTENCE: readonly RaftScenario[] = [
  { part, name: 'restarts', run: restarts, settings: { servers: 3 }, harsh },
  { part, name: 'sole-witness-of-3', run: soleWitness, settings: { servers: 3 }, harsh },
  { part, name: 'sole-witness-of-5', run: soleWitness, settings: { servers: 5 }, harsh },
  {
    part,
    name: 'crashing-leaders',
    run: crashingLeaders,
    settings: { servers: 5 },
    harsh: { ...SLOW_DISKS, syncMs: 10, scale: 4 },
  },
  {
    part,
    name: 'stranded-leaders',
    run: strandedLeaders,
    settings: { ...lossy, patience: 6 },
    harsh: { ...harsh, patience: 12 },
  },
  {
    part,
    name: 'random-faults',
    run: randomFaults,
    settings: { servers: 5 },
    harsh: { ...SLOW_DISKS, syncMs: 10, scale: 5 },
  },
  {
    part,
    name: 'random-faults-lossy',
    run: randomFaults,
    settings: lossy,
    harsh: { ...harsh, scale: 5 },
  },
  ...ofUnusualSizes(part, 'restart', restartAll),
];
