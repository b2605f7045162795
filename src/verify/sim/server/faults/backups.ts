// Faults of the backup location, and other deployments beside the main one.

import type { ServerConfig } from '../../../../etcd/server/config/config.ts';
import { watchFullVolume } from '../oracles/backups.ts';
import type { Deployment } from '../platform/deployment.ts';
import { type Faults, lasting, type Strike } from './fault.ts';

export const BACKUP_FAULTS: Faults = {
  async backupsMissing(strike) {
    const { platform } = strike;
    const { backups, main } = platform;
    const hangs = strike.random.chance(0.5);
    strike.record(hangs ? 'the backup volume hangs' : 'new processes lack the backup volume');
    if (hangs) backups.volume.isHanging = true;
    else backups.unmounts += 1;
    await platform.outage('backups', lasting(strike, 5000, 30_000));
    if (hangs) backups.volume.isHanging = false;
    else backups.unmounts -= 1;
    for (const pod of main.pods) if (pod.container?.hasBackupVolume === false) pod.kill();
  },

  async backupsFull(strike) {
    const { platform } = strike;
    const freeBytes = strike.random.pick([0, 10_000]);
    strike.record(`the backup volume has ${freeBytes} bytes free`);
    platform.backups.volume.fill(freeBytes);
    const check = watchFullVolume(platform);
    await platform.outage('backups', lasting(strike, 10_000, 40_000));
    check();
    platform.backups.volume.fill(null);
  },

  backupDamaged({ platform: { backups }, random, record }) {
    const backup = backups.good().at(random.pick([-1, -1, -2, 0]));
    const where = backup && backups.volume.rot(random, `/${backup.name}`);
    if (!where) return;
    backup.isDamaged = true;
    record(`a bit flips in the backup ${where}`);
  },

  /** Another cluster has the same location, and another token or other names. */
  async backupsShared(strike) {
    const { platform, random } = strike;
    const { values } = platform.main;
    if (values.config.backup === null || hasNeighbour(strike)) return;
    const namespace = `staging${platform.deployments.length}`;
    const hasOwnToken = random.chance(0.5);
    const config: ServerConfig = {
      ...values.config,
      ...(hasOwnToken && { initialClusterToken: namespace }),
      memberProof: { secret: namespace },
      rootPasswordFile: null,
      recoverFrom: null,
      backup: { ...values.config.backup, restores: random.chance(0.2), choices: {} },
    };
    const release = hasOwnToken ? values.release : namespace;
    strike.record(`${namespace} shares the backup volume`);
    await runForAWhile(
      strike,
      platform.install(namespace, { release, replicas: 1, bootstrapOnce: false, config }),
    );
  },

  /** A test in another namespace with the same secret, from copies of the volumes or from a backup. */
  async clusterCopy(strike) {
    const { platform, random, ledger } = strike;
    const { values, pods } = platform.main;
    const { memberProof, backup } = values.config;
    if (hasNeighbour(strike)) return;
    const namespace = `copy${platform.deployments.length}`;
    const source = backup !== null && random.chance(0.3) ? 'backups' : 'volumes';
    // With neither a scope nor --rehearsal, a copy may take a member's place.
    const rehearsal = memberProof.scope === undefined || random.chance(0.3);
    const config: ServerConfig = {
      ...values.config,
      rehearsal,
      memberProof: { ...memberProof, ...(memberProof.scope && { scope: namespace }) },
      backup: backup && {
        ...backup,
        restores: source === 'backups',
        choices: { isRehearsal: rehearsal },
      },
    };
    const copy = platform.install(namespace, { ...values, config });
    if (source === 'volumes')
      for (const pod of pods) copy.slots[pod.ordinal]!.volume = pod.volume.clone();
    ledger.allowCopy(copy, source);
    strike.record(`${namespace} starts from the ${source}${rehearsal ? ', as a rehearsal' : ''}`);
    await runForAWhile(strike, copy);
  },
};

function hasNeighbour({ platform }: Strike): boolean {
  return platform.deployments.some(one => one !== platform.main && one.pods.length > 0);
}

async function runForAWhile(strike: Strike, deployment: Deployment): Promise<void> {
  await lasting(strike, 10_000, 30_000);
  await Promise.all(deployment.pods.map(pod => strike.ledger.read(pod)));
  deployment.resize(0);
}
