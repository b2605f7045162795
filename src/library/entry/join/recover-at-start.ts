// KONTIKI_RECOVER_FROM: `kontiki recover` at the start, for platforms where no command can run beside a stopped node. As
// with the server's --recover-from, the value names one member and its old cluster. A recovered cluster has a new id,
// so the variable acts once, and all members may have it.

import { invalid } from '../../../core/base/check-options.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import { type Log, logTo } from '../../../core/base/log.ts';
import { planStart } from '../../../core/members/start/plan.ts';
import { LOCK_WAIT_MS } from '../../../core/replica/settings.ts';
import {
  describeNodeLoss,
  hasNodeFiles,
  type NodeRecovery,
  openRecovery,
  type RecoverOptions,
} from '../../node/open/recover-cluster.ts';
import type { DiskMembers } from './disk-members.ts';
import { namedMembersOf } from './disk-settings.ts';

const VARIABLE = 'KONTIKI_RECOVER_FROM';

/**
 * Recovers the cluster from this member's data before its start, if the variable asks for that. Rejects if an accepted
 * recovery is refused or fails. Otherwise the usual start follows.
 */
export async function recoverAtStart(
  value: string,
  members: DiskMembers,
  dataDir: string,
  options: RecoverOptions,
): Promise<void> {
  const log = logTo(options.logger);
  const ignore = (why: string) => log('warn', `${VARIABLE} has no effect, because ${why}`);
  const names = (members.declared ?? [members.self]).map(({ name }) => name);
  // A member's name may end with its port.
  const [, member, cluster] = names.includes(value)
    ? [value, value]
    : (/^(.*):(\d+)$/.exec(value) ?? []);
  if (member === undefined || !names.includes(member))
    return ignore(`it is not NAME or NAME:CLUSTER with one of these names: ${names.join(', ')}.`);
  if (member !== members.self.name) return;
  if (!hasNodeFiles(dataDir)) return ignore('this member has no data.');
  const { nameOf } = namedMembersOf(members).words;
  const force = '`kontiki recover --accept-second-cluster`';
  const recovery = await openRecovery(options, { nameOf, force, lockWaitMs: LOCK_WAIT_MS }).catch(
    error => {
      if (!(error instanceof KontikiError) || error.code === 'STORAGE_LOCKED') throw error;
      return void ignore(`this data can't be recovered: ${error.text}`);
    },
  );
  if (recovery === undefined) return;
  if (cluster === undefined) return report(recovery, member, log);
  const isAccepted = recovery.cluster === Number(cluster);
  const successors = isAccepted ? await recovery.successors() : [];
  const { action } = planStart({ directory: 'named', isAccepted, isUnfinished: false, successors });
  if (action === 'recover') return recover(recovery, log);
  await recovery.close();
  if (isAccepted)
    ignore(
      `the backup store records that the cluster ${successors.map(one => one.cluster).join(', ')} has replaced this data.`,
    );
  else
    ignore(
      `this member does not belong to the cluster ${cluster}. After a recovery, remove the variable.`,
    );
}

async function report(recovery: NodeRecovery, member: string, log: Log): Promise<void> {
  await recovery
    .run(loss => {
      warnByLine(
        log,
        `${VARIABLE} has changed nothing.\n${describeNodeLoss(loss, '`backups.store`')}To accept this loss, start this member with ${VARIABLE}=${member}:${recovery.cluster}`,
      );
      return false;
    })
    .catch(error => {
      if (!(error instanceof KontikiError)) throw error;
      log('warn', `${VARIABLE} would be refused: ${error.text}`);
    });
}

async function recover(recovery: NodeRecovery, log: Log): Promise<void> {
  await recovery
    .run(loss => {
      warnByLine(
        log,
        `${VARIABLE} accepts this loss:\n${describeNodeLoss(loss, '`backups.store`').trimEnd()}`,
      );
      return true;
    })
    .catch(error => {
      if (!(error instanceof KontikiError) || error.code !== 'MEMBERSHIP_INVALID') throw error;
      throw invalid(
        `${VARIABLE} is refused: ${error.text} To start without a recovery, remove the variable.`,
      );
    });
  log(
    'warn',
    'recovered: this member is now a new cluster. The other members rejoin when they start with empty data directories.',
  );
}

/** The log escapes line breaks. */
function warnByLine(log: Log, text: string): void {
  for (const line of text.split('\n').filter(Boolean)) log('warn', line);
}
