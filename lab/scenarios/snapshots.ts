// Part 2D: log compaction and InstallSnapshot (§7).

import { LOSSY } from '../cluster/network.ts';
import type { RaftLab } from '../cluster/raft-lab.ts';
import { expectShortLogs, HOSTILE_NETWORK, type RaftScenario, SLOW_DISKS } from './scenario.ts';

const SNAPSHOT_EVERY = 8;

/** Commits enough commands for at least one snapshot. */
async function passSnapshot(lab: RaftLab): Promise<void> {
  const count = lab.random.between(SNAPSHOT_EVERY + 1, 2 * SNAPSHOT_EVERY);
  lab.submitMany(await lab.firstLeader(), count);
  await lab.agree();
  // Kontiki writes one snapshot at a time.
  await lab.sleep(lab.allowed(60));
  await expectShortLogs(lab, SNAPSHOT_EVERY);
}

/** Logs stay short. Followers that keep up need no snapshot of the leader. */
async function compaction(lab: RaftLab): Promise<void> {
  await lab.leader();
  for (let round = 0; round < lab.scaled(12); round++) await passSnapshot(lab);
  if (lab.isLossless && lab.snapshotsInstalled > 0) lab.fail('needlessSnapshot');
}

/** A follower or the leader is away while the others discard the entries that it lacks. */
function fallBehind(fault: 'isolate' | 'crash'): (lab: RaftLab) => Promise<void> {
  return async lab => {
    for (let round = 0; round < lab.scaled(10); round++) {
      await lab.agree();
      const leader = await lab.leader();
      const victim = lab.random.chance(0.4) ? leader : lab.others(leader)[0]!;
      lab[fault](victim);
      lab.submitMany(victim, lab.random.below(3 * SNAPSHOT_EVERY));
      await passSnapshot(lab);
      await lab.recover();
    }
    await lab.agree();
    if (lab.snapshotsInstalled === 0) lab.fail('snapshotNotUsed');
  };
}

/** All servers restart from their snapshots, twice in a row: saving the log must not lose the snapshot. */
async function restartFromSnapshot(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(4); round++) {
    await passSnapshot(lab);
    for (let again = 0; again < 2; again++) {
      await lab.restart(...lab.ids);
      await lab.agree();
    }
  }
}

/** A duplicate of InstallSnapshot reaches a follower that has since applied later entries. */
async function lateSnapshot(lab: RaftLab): Promise<void> {
  for (let round = 0; round < lab.scaled(2); round++) {
    await lab.agree();
    lab.isolate(lab.others(await lab.leader())[0]!);
    await passSnapshot(lab);
    const deliverDuplicates = lab.network.duplicate(({ kind }) => kind === 'snapshot');
    lab.network.heal();
    await lab.agreeOn(lab.random.between(2, SNAPSHOT_EVERY + 2));
    deliverDuplicates();
  }
  await lab.agree();
}

const part = '2D';
const harsh = HOSTILE_NETWORK;
const settings = { servers: 3, snapshotEvery: SNAPSHOT_EVERY };
const lossy = { ...settings, network: LOSSY, patience: 3 };
const slow = { ...SLOW_DISKS, scale: 4 };

export const SNAPSHOTS: readonly RaftScenario[] = [
  { part, name: 'compaction', run: compaction, settings, harsh },
  { part, name: 'behind-after-partition', run: fallBehind('isolate'), settings, harsh: slow },
  {
    part,
    name: 'behind-after-partition-lossy',
    run: fallBehind('isolate'),
    settings: lossy,
    harsh,
  },
  { part, name: 'behind-after-crash', run: fallBehind('crash'), settings, harsh: slow },
  { part, name: 'behind-after-crash-lossy', run: fallBehind('crash'), settings: lossy, harsh },
  { part, name: 'restart-from-snapshot', run: restartFromSnapshot, settings, harsh },
  { part, name: 'late-snapshot', run: lateSnapshot, settings, harsh: slow },
];
