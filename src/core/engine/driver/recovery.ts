// Startup recovery: takes the log as storage recovered it, and brings the state machine to a state from which the log
// can be replayed. Refuses to start if the two contradict each other.

import { adviceText } from '../../base/advice/advice.ts';
import { MIXED_HISTORIES_ADVICE } from '../../base/advice/stored-data.ts';
import type { Clock } from '../../base/clock.ts';
import { KontikiError } from '../../base/errors.ts';
import type {
  Configuration,
  LogId,
  LogIndex,
  NodeId,
  PersistentState,
  SnapshotMeta,
} from '../raft/types.ts';
import { NO_NODE, ORIGIN } from '../raft/types.ts';
import { DAMAGE_ADVICE, type LogStore, StorageError } from '../storage/log-store.ts';
import { restoreMachine } from './apply/rebuild.ts';
import { isOfOtherHistory } from './apply/state-mark.ts';
import type { DriverEvents } from './driver-types.ts';
import { LostLogError, MixedHistoriesError, storageError } from './errors.ts';
import type { Machine } from './machine.ts';

const LOST = `A part of the log is lost, including entries that this node has acknowledged. ${DAMAGE_ADVICE}.`;

const NO_LOG =
  'Bring the log back if you can. If a majority of the other members is healthy, let this node rejoin with an empty ' +
  'directory. Otherwise keep the data: it may be the last copy, which `kontiki recover` can salvage.';

const OTHER_HISTORY = `the state and the log in this directory have different histories: one is an old copy, or comes from another cluster. ${adviceText(MIXED_HISTORIES_ADVICE)}.`;

export async function recover(
  store: LogStore,
  machine: Machine,
  initialConfig: Configuration,
  clock: Clock,
  events: DriverEvents = {},
): Promise<PersistentState> {
  const diverged = store.notes?.diverged;
  if (diverged !== undefined) throw new KontikiError('HISTORY_DIVERGED', 'not-applied', diverged);
  const recovered = store.recovered;
  if (recovered === null) return bootstrap(store, machine, initialConfig);
  await restoreState(machine, store, recovered, clock, events);
  checkAgainstLog(machine.applied, recovered);
  if (isOfOtherHistory(machine, recovered)) {
    throw new MixedHistoriesError('STORAGE_MISMATCH', 'not-applied', OTHER_HISTORY);
  }
  warnOfLaterSnapshot(store, recovered, events);
  return recovered;
}

/** Warns of a snapshot file that is newer than the log. It is no error: a crash while installing one causes it too. */
function warnOfLaterSnapshot(store: LogStore, state: PersistentState, { log }: DriverEvents): void {
  const inFile = store.newestSnapshot?.last.index ?? 0;
  const inLog = lastIndexOf(state);
  if (inFile <= inLog) return;
  const what = `a snapshot reaches index ${inFile} and is not used, because the log ends at ${inLog}`;
  log?.('warn', `${what}. If an old copy of the log was put back, later writes are missing here.`);
}

function lastIndexOf({ snapshot, entries }: PersistentState): LogIndex {
  return Math.max(entries.at(-1)?.index ?? 0, snapshot.last.index);
}

/**
 * Whether another member could send a lost state. This node's log holds all that it acknowledged, so it may vote and
 * store until the leader's snapshot arrives (docs/adr/0020).
 */
export function hasOtherVoters(own: NodeId, { snapshot, entries }: PersistentState): boolean {
  const changed = entries.findLast(({ config }) => config !== null);
  const { voters } = changed?.config ?? snapshot.config;
  // A new node may have been sent entries, and not yet the one that names the members.
  return voters.length !== 1 || voters[0] !== own;
}

/**
 * Brings the machine to a state from which the log can be replayed. Leaves the machine as it is if that state is lost
 * and other members can send it.
 */
async function restoreState(
  machine: Machine,
  store: LogStore,
  recovered: PersistentState,
  clock: Clock,
  { log }: DriverEvents,
): Promise<void> {
  const { snapshot } = recovered;
  const ahead = snapshotAhead(store, machine, recovered);
  const obstacle = ahead && (await tryRestore(machine, store, ahead, clock));
  if (machine.applied.index < snapshot.last.index) {
    await restoreMachine(machine, store, snapshot, clock).catch(error => {
      const isLost = storageError(error).code === 'STORAGE_CORRUPT';
      if (!isLost || !hasOtherVoters(store.identity.nodeId, recovered)) throw error;
      const what = `the state up to index ${snapshot.last.index} is lost`;
      log?.(
        'warn',
        `${what}. The log is intact, so this node keeps running and requests a snapshot from the leader.`,
      );
    });
  }
  if (ahead === null || obstacle === null) return;
  const what = `the snapshot at index ${ahead.last.index} ${obstacle}`;
  log?.(
    'warn',
    `${what}. The log still has all its entries, so the file is removed and nothing is lost.`,
  );
  // Left in place, the file could be taken for a good one when the state is at that index
  // again.
  await store.removeSnapshotsExcept(snapshot.last);
}

async function bootstrap(
  store: LogStore,
  machine: Machine,
  config: Configuration,
): Promise<PersistentState> {
  if (machine.applied.index > 0) {
    const text = `the state machine holds index ${machine.applied.index}, but the log is new.`;
    throw new LostLogError('STORAGE_MISMATCH', 'not-applied', `${text} ${NO_LOG}`);
  }
  const state: PersistentState = {
    hardState: { currentTerm: 0, votedFor: NO_NODE, commitIndex: 0 },
    snapshot: { last: ORIGIN, config, configIndex: 0 },
    entries: [],
  };
  await store.bootstrap(state);
  return state;
}

/**
 * A snapshot file that saves an empty machine from replaying part of the log; null when there is none. A durable
 * machine keeps its own state: restoring would need disk space for both.
 */
function snapshotAhead(
  store: LogStore,
  machine: Machine,
  { snapshot, entries }: PersistentState,
): SnapshotMeta | null {
  const newest = store.newestSnapshot;
  if (newest === null || newest.last.index <= snapshot.last.index) return null;
  if (machine.applied.index > 0 && machine.applied.index >= snapshot.last.index) return null;
  // The snapshot must match the log: a received one that the log has not recorded yet may not.
  const entry = entries.find(({ index }) => index === newest.last.index);
  return entry?.term === newest.last.term ? newest : null;
}

/** Restores the snapshot. If the file can't be used, returns the reason and leaves the machine unchanged. */
async function tryRestore(
  machine: Machine,
  store: LogStore,
  meta: SnapshotMeta,
  clock: Clock,
): Promise<string | null> {
  try {
    await restoreMachine(machine, store, meta, clock, true);
    return null;
  } catch (error) {
    if (error instanceof KontikiError && error.code === 'VERSION_AHEAD')
      return 'is of a newer version of the state machine';
    if (!(error instanceof StorageError) || error.code !== 'CORRUPT') throw error;
    return 'is damaged';
  }
}

function checkAgainstLog(applied: LogId, state: PersistentState): void {
  const { entries } = state;
  const lastIndex = lastIndexOf(state);
  if (applied.index > lastIndex) {
    const text = `the state machine holds index ${applied.index}, the log ends at ${lastIndex}.`;
    throw lost(`${text} ${LOST}`);
  }
  const entry = entries.find(({ index }) => index === applied.index);
  if (entry !== undefined && entry.term !== applied.term) {
    const terms = `term ${applied.term} in the state machine, term ${entry.term} in the log`;
    throw mismatch(`index ${applied.index} has ${terms}. Log and state belong to different nodes.`);
  }
}

function lost(text: string): KontikiError {
  return new KontikiError('STORAGE_LOST', 'not-applied', text);
}

function mismatch(text: string): KontikiError {
  return new KontikiError('STORAGE_MISMATCH', 'not-applied', text);
}
