// --recover-from: `kontiki recover` at startup, for platforms where the server is process 1 and can't be stopped to run
// a command. The setting names one member and the old cluster. A recovered cluster has a new id, so the setting acts
// once, and a manifest can give it to every member and leave it there.

import { explain, withAdvice } from '../../../core/base/advice/advice.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import { type LineageRecord, successorsOf } from '../../../core/members/lineage.ts';
import { readBriefly } from '../../../core/replica/backup-location.ts';
import { lineageRecordsIn } from '../../../core/replica/lineage-records.ts';
import { LOCK_WAIT_MS } from '../../../core/replica/settings.ts';
import type { NamedData } from '../../../core/replica/start.ts';
import {
  type BackupConfig,
  ConfigError,
  initialCluster,
  peerAddress,
  type ServerConfig,
} from '../config/config.ts';
import { clusterName, innerId } from '../config/identity.ts';
import type { Logger } from '../config/logger.ts';
import { hasMemberFiles } from '../files/data-dir.ts';
import type { ServerHost } from './host.ts';
import { adviceOnLoss, describeLoss } from './loss-report.ts';
import { type NamedLoss, openRecovery, type Recovery, type RecoverySettings } from './recover.ts';

/** Locks and inspects the data for --recover-from. Null unless the setting names this member, and its data can be recovered. */
export async function inspectForRecovery(
  host: ServerHost,
  config: ServerConfig,
  logger: Logger,
): Promise<NamedData | null> {
  const { recoverFrom, name, dataDir } = config;
  if (!recoverFrom) return null;
  const { member } = recoverFrom;
  if (member !== name && !configuredPeers(config).some(peer => peer.name === member))
    logger.warn(
      '--recover-from has no effect here, because it names neither this member nor one in --initial-cluster',
      { 'recover-from': member, name },
    );
  if (member !== name || !hasMemberFiles(host, dataDir)) return null;
  const named = recoverFrom.cluster === null ? null : innerId(recoverFrom.cluster);
  const recovery = await open(host, config, logger, cluster => named === null || cluster === named);
  if (recovery === null) return null;
  const isAccepted = recovery.cluster === named;
  const successors = isAccepted ? await successorsIn(host, config.backup, recovery) : [];
  const isUnfinished = named !== null && recovery.isUnfinished;
  return {
    facts: { directory: 'named', isAccepted, isUnfinished, successors },
    recover: () => recover(recovery, logger),
    decline() {
      if (named === null) return report(recovery, name, logger);
      if (isAccepted)
        logger.warn(
          '--recover-from has no effect, because --backup-dir records that another cluster has replaced this data',
          { by: successors.map(({ cluster }) => clusterName(cluster)) },
        );
      else
        logger.info('--recover-from has no effect, because this member belongs to another cluster');
      return recovery.close();
    },
  };
}

async function successorsIn(
  host: ServerHost,
  backup: BackupConfig | null,
  { membership }: Recovery,
): Promise<LineageRecord[]> {
  if (backup === null) return [];
  const { readRecords } = lineageRecordsIn(host, backup.dir, clusterName);
  const records = await readBriefly(host.clock, readRecords);
  return successorsOf(membership, records ?? [], backup.choices);
}

/** Rejects with a ConfigError if the recovery is refused, and with a KontikiError if it fails. */
async function recover(recovery: Recovery, logger: Logger): Promise<void> {
  const accept = (loss: NamedLoss) => {
    logger.warn('--recover-from accepts this data loss', { loss: describeLoss(loss) });
    return true;
  };
  await recovery.run(accept).catch(refused);
  logger.warn(
    'recovered: this member is now a new single-member cluster. The other members rejoin when they start with empty data directories',
  );
}

/** The other members in --initial-cluster. A member with data may have invalid --initial-* flags. */
function configuredPeers(config: ServerConfig): NonNullable<RecoverySettings['peers']> {
  try {
    const { members, self } = initialCluster(config);
    return members
      .filter(member => member !== self)
      .map(({ id, name, peerUrls }) => ({ id, name, address: peerAddress(peerUrls[0]!) }));
  } catch (error) {
    if (error instanceof ConfigError) return [];
    throw error;
  }
}

/** Null if the data can't be recovered at all. The normal start then reports the problem, or repairs the member. */
async function open(
  host: ServerHost,
  config: ServerConfig,
  logger: Logger,
  isWanted: (cluster: number) => boolean,
): Promise<Recovery | null> {
  const settings = {
    proof: config.memberProof,
    peerAutoTls: config.peerAutoTls !== null,
    acceptSecondCluster: false,
    name: config.name,
    peers: configuredPeers(config),
    lockWaitMs: LOCK_WAIT_MS,
    backupDir: config.backup?.dir,
  };
  try {
    return await openRecovery(host, config.dataDir, settings, isWanted);
  } catch (error) {
    const isKnown = error instanceof KontikiError || error instanceof ConfigError;
    if (!isKnown || (error instanceof KontikiError && error.code === 'STORAGE_LOCKED')) throw error;
    logger.warn("--recover-from has no effect, because this data can't be recovered", {
      why: error.message,
    });
    return null;
  }
}

/** Without a cluster id the setting only logs the possible loss, like the command without --accept-data-loss. */
async function report(recovery: Recovery, name: string, logger: Logger): Promise<void> {
  const decline = (loss: NamedLoss) => {
    const { cluster } = recovery;
    const { text, advice } = explain('--recover-from has changed nothing', [
      { when: 'acceptLoss', action: 'setRecoverFrom', member: name, cluster, last: loss.last },
    ]);
    logger.warn(text, {
      loss: describeLoss(loss),
      'recover-from': `${name}:${recovery.clusterName}`,
    });
    logger.advise?.([...advice, ...adviceOnLoss(loss)]);
    return false;
  };
  await recovery.run(decline).catch(error => {
    if (!(error instanceof KontikiError)) throw error;
    logger.warn('--recover-from would be refused', { why: error.message });
  });
}

function refused(error: unknown): never {
  if (!(error instanceof KontikiError) || error.code !== 'MEMBERSHIP_INVALID') throw error;
  throw withAdvice(new ConfigError(`--recover-from is refused: ${error.text.replace(/\.$/, '')}`), {
    action: 'unsetRecoverFrom',
  });
}
