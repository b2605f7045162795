// Derives from the parts of an instance the facts for its core, and its report for users and operators.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { membersAndGuests } from '../../../core/members/address-book.ts';
import type { NodeReport } from '../../../core/replica/replica.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import type { Agreement } from '../agreement/agreement.ts';
import { noJournalText } from '../base/old-cluster.ts';
import type { InstanceCore } from '../core/core.ts';
import type { Facts } from '../core/io.ts';
import { JOURNAL_UNAVAILABLE } from '../journal/texts.ts';
import type { Incarnation } from '../replica/incarnation.ts';
import type { InstanceParts } from './parts.ts';
import type { StoreHost } from './store-host.ts';
import {
  leftOutText,
  STANDBY_SERVED,
  splitBrainText,
  standbyLoadingText,
  waitText,
} from './texts.ts';

export interface InstanceView {
  readonly core: InstanceCore;
  readonly incarnation: Incarnation;
  /** Null without a checkpoint store. */
  readonly store: StoreHost | null;
  readonly agreement: Agreement;
}

/** The input of the core's tick. It brings the lease up to date first. */
export function factsOf({ incarnation, store, agreement }: InstanceView): Facts {
  const isJournalCurrent = store?.journal.isCurrent === true;
  const isSaved = isJournalCurrent || !!store?.standby?.caller;
  const savesCheckpoints = isSaved || store?.checkpoints.isWorking === true;
  const leaseFacts = store?.lease.sync() && {
    ...incarnation.leaseFacts,
    hasJournal: store.hasJournal,
    isJournalCurrent,
  };
  const { neededVoter } = agreement;
  const facts = { ...incarnation.facts, ...leaseFacts, savesCheckpoints, neededVoter };
  if (agreement.departure.delaysLeave) facts.followers = null;
  return facts;
}

/**
 * The status report of an instance.
 * @param end Null while the instance runs.
 */
export function reportOf(
  { core, incarnation, store, agreement }: InstanceView,
  waitsFor: string | null,
  end: { readonly error: KontikiError | null } | null,
): NodeReport {
  const report = incarnation.report();
  const { rivals, leftOut } = core;
  const problems = [
    ...(report.problems ?? []),
    ...localProblem('TWO_CLUSTERS', rivals[0] && splitBrainText(rivals[0])),
    ...localProblem('INSTANCES_LEFT_OUT', leftOut.length > 0 && leftOutText(leftOut)),
    ...(store?.problems ?? []),
    ...agreement.problems,
  ];
  const alarms = problems.map(({ detail }) => detail);
  const error = end?.error ?? null;
  const ended = error === null ? 'stopped' : 'failed';
  const state = end === null ? 'running' : ended;
  const checkpoints = store && { checkpoints: store.checkpoints.counts };
  const wait = {
    waitsFor,
    ...(store?.isStandby && { isStandby: true as const }),
    ...(store?.isTakingOver && { isTakingOver: true as const }),
  };
  const raft = { ...report.raft, leader: store?.standby?.leader || report.raft.leader };
  return { ...report, raft, ...checkpoints, ...wait, state, error, alarms, problems };
}

/** Describes what the instance waits for; null if it waits for nothing. */
export function waitOf(
  { core, store }: InstanceView,
  { source, settings }: Pick<InstanceParts, 'source' | 'settings'>,
): string | null {
  const { wait, status } = core;
  if (store?.standby?.leader) return STANDBY_SERVED;
  if (wait === null) return null;
  if (wait.code === 'journal' && store!.lacksJournal) return JOURNAL_UNAVAILABLE;
  if (store?.isStandby && store.lease.view.isHeldWithoutJournal)
    return noJournalText('the cluster that holds the lease');
  if (store?.standbyKind === 'loading') return standbyLoadingText(store.standby!.problem);
  return source.problem ?? waitText(wait, { ...settings, address: status.address });
}

/**
 * The version of each instance's state machine; null while they are unknown.
 *
 * @param id Null while the replica is being replaced.
 */
export function versionsOf(
  { incarnation, store }: InstanceView,
  id: NodeId | null,
): ReadonlyMap<NodeId, number> | null {
  const { newestMembership, firstIndex } = incarnation;
  const all = membersAndGuests(newestMembership);
  // The leader checks the commands of a standby.
  if (store?.standby?.caller) return new Map();
  if (firstIndex === 0 || id === null || !all.has(id)) return null;
  const members = [...all].map(([node, { instance }]) => [node, instance?.version ?? 1] as const);
  return new Map([...(store?.standbyServer?.versions ?? []), ...members]);
}
