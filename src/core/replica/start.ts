// Starts a member, for server, library and simulator: inspects the data directory, asks planStart(), and executes the
// plan. Once the directory is open, the members' core continues with the same decision (members/start/plan.ts).

import { KontikiError } from '../base/errors.ts';
import { isRemoval, LostLogError, startError } from '../engine/driver/errors.ts';
import type { Identity, LogStore } from '../engine/storage/log-store.ts';
import { type SetAsideRoom, UNVERIFIED } from '../engine/storage/set-aside.ts';
import { planStart, type StartFacts } from '../members/start/plan.ts';
import { type RepairParts, replaceReplica } from './repair.ts';

const KEEP_IF_FORKED = `A folder with the file ${UNVERIFIED}, or from 0.5 or earlier, may hold acknowledged writes that the cluster lacks: copy it away first.`;

export type MemberIds = Pick<Identity, 'clusterId' | 'nodeId'>;

/** The locked data of a member that the recovery setting names. Call exactly one of the methods. */
export interface NamedData {
  readonly facts: StartFacts & { readonly directory: 'named' };
  recover(): Promise<void>;
  /** Logs why nothing is recovered. */
  decline(): Promise<void>;
}

export interface StartParts<T> extends RepairParts {
  readonly autoRepair: boolean;
  readonly autoMembers?: boolean;
  /** Null unless the recovery setting names this member. */
  inspectForRecovery?(): Promise<NamedData | null>;
  openStore(): Promise<LogStore>;
  /** The ids that the settings would give to an empty directory; null if they give none. */
  configuredIds(): MemberIds | null | Promise<MemberIds | null>;
  /** Why the settings for the first start are invalid, if they are. */
  settingsError?(): Error | undefined;
  measureSetAside?: (() => Promise<SetAsideRoom>) | undefined;
  /** Builds the member on the open store. If that finds damage, it closes the store and rejects. */
  launch(store: LogStore): T | Promise<T>;
}

export async function startMember<T>(parts: StartParts<T>): Promise<T> {
  const named = parts.inspectForRecovery && (await parts.inspectForRecovery());
  if (named)
    await (planStart(named.facts).action === 'recover' ? named.recover() : named.decline());
  try {
    return await open(parts);
  } catch (error) {
    const failure = startError(error);
    const plan = planStart(factsOf(failure, parts));
    if (plan.action !== 'replace' || plan.reason === 'unused') throw error;
    await replaceReplica(plan.reason, failure, parts);
    return open(parts);
  }
}

function factsOf(
  failure: KontikiError,
  { autoRepair, autoMembers = false }: StartParts<unknown>,
): StartFacts {
  if (isRemoval(failure)) return { directory: 'removed', autoMembers };
  const { code } = failure;
  const isDamage =
    code === 'STORAGE_CORRUPT' || code === 'STORAGE_LOST' || failure instanceof LostLogError;
  return isDamage ? { directory: 'damaged', autoRepair } : { directory: 'unusable' };
}

async function open<T>(parts: StartParts<T>): Promise<T> {
  const store = await parts.openStore();
  const room = store.hasSetAside
    ? await parts.measureSetAside?.().catch(() => undefined)
    : undefined;
  if (room !== undefined && store.recovered !== null)
    parts.log(
      'warn',
      `the files of a replaced replica take room, and can be deleted if the other members are healthy: ${room.folders.join(', ')}. ${KEEP_IF_FORKED}`,
    );
  if (!isUnused(store)) return parts.launch(store);
  const isDiscarded = await discardIfOutdated(store, room, parts).catch(async error => {
    await store.close();
    throw error;
  });
  return parts.launch(isDiscarded ? await parts.openStore() : store);
}

/**
 * Whether the store has never held a member's state. A snapshot file beside a blank log may be the last copy of something,
 * so it counts as use.
 */
export function isUnused({ recovered, newestSnapshot }: LogStore): boolean {
  if (newestSnapshot !== null) return false;
  if (recovered === null) return true;
  const { hardState, snapshot, entries } = recovered;
  return hardState.currentTerm === 0 && snapshot.config.voters.length === 0 && entries.length === 0;
}

/** Rejects if the plan refuses the directory. */
async function discardIfOutdated(
  store: LogStore,
  room: SetAsideRoom | undefined,
  parts: StartParts<unknown>,
): Promise<boolean> {
  const { identity, hasSetAside = false } = store;
  const settingsError = parts.settingsError?.();
  const ids = (hasSetAside || settingsError ? null : await parts.configuredIds()) ?? identity;
  const plan = planStart({
    directory: 'unused',
    hasOtherIdentity: ids.clusterId !== identity.clusterId || ids.nodeId !== identity.nodeId,
    hasInvalidSettings: settingsError !== undefined,
    hasSetAside,
    hasRoom: room === undefined || room.freeBytes >= room.neededBytes,
  });
  if (plan.action === 'refuse') throw plan.reason === 'noRoom' ? noRoomError(room!) : settingsError;
  if (plan.action !== 'replace' || store.discard === undefined) return false;
  parts.log(
    'info',
    'this node has never joined a cluster, so it takes its ids from the changed settings',
  );
  await store.discard();
  return true;
}

function noRoomError({ folders, neededBytes, freeBytes }: SetAsideRoom): KontikiError {
  const [needed, free] = [neededBytes, freeBytes].map(bytes => (bytes / 1e6).toFixed(1));
  const text = `there is no room to fetch the data again: that needs about ${needed} MB, and ${free} MB are free. The cluster has replaced this node, so its old files can be deleted if the other members are healthy: ${folders.join(', ')}. Or enlarge the volume. Then start the node again. ${KEEP_IF_FORKED}`;
  return new KontikiError('STORAGE_FULL', 'not-applied', text);
}
