// recoverCluster(), with the options of createNode() or of joinCluster().

import { invalid } from '../../core/base/check-options.ts';
import type { AcceptLoss } from '../../core/replica/lost-quorum.ts';
import type { AnyStateMachine } from '../node/interfaces/state-machine.ts';
import { type RecoverOptions, recoverNode } from '../node/open/recover-cluster.ts';
import { namedMembersOf } from './join/disk-settings.ts';
import { diskSetUp } from './join/open-disk.ts';
import { type AnyJoinOptions, checkJoinOptions, type JoinOptions } from './join/options.ts';
import { diskMembersOf, planJoin } from './join/plan.ts';
import { systemPlatform } from './join/platform.ts';

/** The same options and variables as for joinCluster(). The node must be stopped. */
export type JoinRecoverOptions<M extends AnyStateMachine = AnyStateMachine> = JoinOptions<M> &
  Pick<RecoverOptions, 'acceptSecondCluster'> & { readonly dataDir: string };

/** Turns the data of a node of joinCluster() into a new single-node cluster if `accept` agrees. */
export function recoverCluster<M extends AnyStateMachine>(
  options: JoinRecoverOptions<M>,
  accept: AcceptLoss,
): Promise<boolean>;
/**
 * Turns one member's data into a new single-node cluster if `accept` agrees, and resolves to whether it did. Refuses
 * while a majority answers with data, or while a process that may hold data runs at another member's address.
 * Afterwards, start the node as usual. Former members rejoin when they start with empty directories, and are rejected
 * if they start with their old data. Fencing tokens move ahead of those of lost writes, and held locks expire.
 *
 * If the member's files are damaged, `loss.salvage` says so. The recovery then continues from a snapshot and the intact
 * part of the log, and keeps the old files. Lost entries may have added members, so list all members in `peers`, and
 * make sure that none runs. Compare with the newest backup before you accept. If the backup store is your own, copy
 * the backups away, unless it keeps those of each cluster as backupDirectory() does.
 */
export function recoverCluster(options: RecoverOptions, accept: AcceptLoss): Promise<boolean>;
export async function recoverCluster(options: object, accept: AcceptLoss): Promise<boolean> {
  if ('storage' in options || !('dataDir' in options))
    return recoverNode(options as RecoverOptions, accept);
  const { acceptSecondCluster = false, ...given } = options as JoinRecoverOptions;
  checkJoinOptions(given as AnyJoinOptions);
  const plan = planJoin(given as AnyJoinOptions, systemPlatform());
  const planned = diskMembersOf(plan);
  if (planned === null)
    throw invalid('an isolated node has no data to recover. Unset KONTIKI_ISOLATED.');
  const { members, settings } = await diskSetUp(plan.options, planned);
  const { machine, backups, logger } = given;
  const all = {
    ...settings,
    backups,
    acceptSecondCluster,
    ...(machine && { machine }),
    ...(logger && { logger }),
  };
  return recoverNode(all, accept, namedMembersOf(members).words.nameOf);
}
