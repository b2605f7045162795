// The library's disaster recovery from a single member after quorum is lost.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { LIBRARY_WORDING } from '../../../core/base/advice/wording.ts';
import { invalid } from '../../../core/base/check-options.ts';
import { randomId } from '../../../core/base/clock.ts';
import { logTo } from '../../../core/base/log.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { CONFIG_DATA } from '../../../core/engine/driver/apply/apply-batch.ts';
import { startError } from '../../../core/engine/driver/errors.ts';
import {
  type Entry,
  NO_DATA,
  type NodeId,
  type SnapshotMeta,
} from '../../../core/engine/raft/types.ts';
import { checkIdentity } from '../../../core/engine/storage/identity.ts';
import type { LogStore } from '../../../core/engine/storage/log-store.ts';
import type { Inspection } from '../../../core/engine/storage/salvage/inspect.ts';
import { moveDatabase } from '../../../core/engine/storage/salvage/rewrite.ts';
import { DATABASE_DIR } from '../../../core/engine/storage/set-aside.ts';
import { SNAPSHOT_DIR } from '../../../core/engine/storage/snapshots/files.ts';
import type { MembershipVersion } from '../../../core/members/address-book.ts';
import { type LineageRecord, successorsOf } from '../../../core/members/lineage.ts';
import { TOKEN_MARGIN } from '../../../core/members/token-margin.ts';
import { readBriefly } from '../../../core/replica/backup-location.ts';
import type { StorageRequest } from '../../../core/replica/kinds.ts';
import { lossReport, type NamedLoss } from '../../../core/replica/loss-report.ts';
import {
  type AcceptLoss,
  forceNewCluster,
  newestVersion,
  type RecoveryParts,
} from '../../../core/replica/lost-quorum.ts';
import { configsIn } from '../../../core/replica/members/stored-configs.ts';
import {
  type DatabaseState,
  damageOf,
  planSalvage,
  type SalvageSources,
  salvageStore,
} from '../../../core/replica/salvage.ts';
import { peerList } from '../../../core/replica/settings.ts';
import { backupPartsOf } from '../backups/location.ts';
import type { BackupSettings } from '../backups/options.ts';
import { internalCommandData } from '../formats/envelope.ts';
import { readImage, takeNames } from '../formats/machine-image.ts';
import { isDurable } from '../interfaces/durable-state-machine.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import { inspectState } from '../machine/inspect-state.ts';
import type { OpenOptions } from './open-node.ts';

/** The same options as for createNode(). The node must be stopped. */
export interface RecoverOptions
  extends Pick<OpenOptions<AnyStateMachine>, 'id' | 'peers' | 'storage' | 'transport' | 'logger'> {
  /**
   * Proceeds even if a process runs at another member's address. Risks split brain: both clusters may accept writes.
   */
  readonly acceptSecondCluster?: boolean;
  /** With the node's backup settings, `loss.newerBackup` names a backup that is newer than this data. */
  readonly backups?: BackupSettings | undefined;
  /** Needed only if the state machine keeps its state on disk. */
  readonly machine?: AnyStateMachine;
}

/** `kontiki recover` knows neither the id nor the peers. */
type DataOptions = Omit<RecoverOptions, 'id' | 'peers'> & Partial<RecoverOptions>;

interface RecoverySettings extends Pick<RecoveryParts, 'force'> {
  nameOf(id: NodeId, membership: MembershipVersion): string;
  /** Needed without the option `id`. */
  readonly ownId?: SalvageSources['ownId'];
  readonly lockWaitMs?: number;
}

/** A locked data directory. Call either run() or close(). */
export interface NodeRecovery {
  readonly cluster: number;
  /** The clusters that have replaced this data, according to the backup store. */
  successors(): Promise<LineageRecord[]>;
  run(accept: (loss: NamedLoss) => boolean | Promise<boolean>): Promise<boolean>;
  close(): Promise<void>;
}

/** Listing a bucket takes a request for each backup. */
const STORE_WAIT_MS = 15_000;

/** Implements recoverCluster() of entry/ for the options of createNode(). */
export async function recoverNode(
  options: RecoverOptions,
  accept: AcceptLoss,
  nameOf = LIBRARY_WORDING.nameOf,
): Promise<boolean> {
  const recovery = await openRecovery(options, { nameOf, force: '`acceptSecondCluster: true`' });
  return recovery.run(({ nameOf: _, hasReadBackups, ...loss }) => accept(loss));
}

export function hasNodeFiles(dataDir: string): boolean {
  return ['identity', 'log', SNAPSHOT_DIR, DATABASE_DIR].some(name =>
    existsSync(join(dataDir, name)),
  );
}

/**
 * Describes the possible data loss of a recovery, in the library's words.
 * @param backups The setting with which the operator has named the backups.
 */
export function describeNodeLoss(loss: NamedLoss, backups: string): string {
  return lossReport(loss, {
    effects: 'Locks that are held would expire, and no fencing token would be used twice.',
    backups,
    restoreInstead: () => 'To restore it instead, see docs/operate/backup.md#restore-a-backup',
  });
}

export async function openRecovery(
  options: DataOptions,
  given: RecoverySettings,
): Promise<NodeRecovery> {
  const { id, peers, transport, logger, acceptSecondCluster = false } = options;
  const { force, lockWaitMs = 0, ownId = () => id! } = given;
  const listed = given.ownId === undefined ? peerList(peers!, id!) : [];
  const settings = new Map(listed.map(peer => [peer.id, peer.address]));
  const log = logTo(logger);
  const request = {
    trailingEntries: Number.MAX_SAFE_INTEGER,
    log,
    lockWaitMs,
    isAnyNode: id === undefined,
  };
  const { backupLocation, choices = {} } = backupPartsOf(options.backups, systemClock);
  const data = await openData(options, request, ownId).catch(error =>
    Promise.reject(startError(error)),
  );
  const { store, membership } = data;
  const nameOf = (node: NodeId) => given.nameOf(node, membership);
  return {
    cluster: membership.cluster,
    close: () => store.close(),
    async successors() {
      const records =
        backupLocation &&
        (await readBriefly(systemClock, backupLocation.readRecords, STORE_WAIT_MS));
      return successorsOf(membership, records ?? [], choices);
    },
    async run(accept) {
      const backups =
        backupLocation && (await readBriefly(systemClock, backupLocation.list, STORE_WAIT_MS));
      // The transport only asks the others, and does not listen.
      const address = settings.get(store.identity.nodeId) ?? '127.0.0.1:0';
      const links = transport.create({ ...store.identity, address, log });
      return forceNewCluster(
        {
          ...data,
          transport: links,
          settings,
          backups,
          acceptSecondCluster,
          nameOf,
          force,
          random: Math.random,
          entriesAfter: raiseTokens,
        },
        loss => accept({ ...loss, nameOf, hasReadBackups: Boolean(backups) }),
      );
    },
  };
}

type MemberData = Pick<RecoveryParts, 'store' | 'membership' | 'salvage' | 'possibleVoters'>;

/** Reads the membership from the member's data. The `peers` option may be out of date, or list only this node. */
async function openData(
  options: DataOptions,
  request: StorageRequest,
  ownId: SalvageSources['ownId'],
): Promise<MemberData> {
  const { id, storage } = options;
  const inspection = await storage.inspect?.(request);
  let database: DatabaseState | null = null;
  if (inspection !== undefined) {
    database = await closingOnError(inspection, databaseIn(inspection, options));
    const salvaged = await closingOnError(
      inspection,
      salvageIfDamaged(inspection, database, id, ownId),
    );
    if (salvaged !== null) return salvaged;
    await inspection.close();
    // Opening it would write an identity without an id.
    if (id === undefined && inspection.identity === null)
      throw invalid(`there is no member's data in ${inspection.disk.describe('')}.`);
  }
  // An empty directory is refused later, but opening it writes an identity, which needs a replica id (`birth`).
  const identity = { clusterId: 0, nodeId: id ?? 0, birth: randomId(Math.random) };
  const store = await storage.open(identity, request);
  const book = database?.book ?? (await closingOnError(store, bookIn(store, store.newestSnapshot)));
  const configs = configsIn(store, { bookkeeping: name => [[name, book]] });
  return { store, membership: newestVersion(store, configs) };
}

/** Null for a state machine in memory. */
async function databaseIn(
  { disk }: Inspection,
  { machine, storage }: DataOptions,
): Promise<DatabaseState | null> {
  const hasFiles = (await disk.list('')).includes(DATABASE_DIR);
  if (!hasFiles || storage.machineDirectory === undefined) return null;
  if (machine !== undefined && isDurable(machine))
    return inspectState(machine, storage.machineDirectory);
  throw invalid(
    `${disk.describe(DATABASE_DIR)} holds the state of a durable state machine. Pass the same \`machine\` as to joinCluster() or createNode().`,
  );
}

/** Null if the data is not damaged. */
async function salvageIfDamaged(
  inspection: Inspection,
  database: DatabaseState | null,
  id: NodeId | undefined,
  ownId: SalvageSources['ownId'],
): Promise<MemberData | null> {
  const bookOf = (meta: SnapshotMeta) => bookIn(inspection, meta);
  const sources = { inspection, database, bookOf, ownId };
  if (damageOf(sources).length === 0) return null;
  const { disk, log } = inspection;
  if (log.owner !== null && id !== undefined)
    checkIdentity(disk, log.owner, { clusterId: 0, nodeId: id }, 'cluster');
  const plan = await planSalvage(sources);
  const { snapshot, entries } = plan.state;
  // Otherwise the next start rebuilds the database from the snapshot or the log.
  const keepsDatabase = plan.salvage.source === 'database';
  const kept = keepsDatabase ? sources : { ...sources, database: null };
  const store = salvageStore(kept, plan, async added => {
    if (database !== null && !keepsDatabase) await moveDatabase(disk, plan.kept);
    return { snapshot, entries: [...entries, ...added] };
  });
  const { membership, salvage, possibleVoters } = plan;
  return { store, membership, salvage, possibleVoters };
}

/**
 * An entry that raises the fencing tokens to the time in microseconds. Tokens grow by less than one per microsecond, so
 * that is above all tokens of lost entries. Even the complete data of an only voter may be an old copy.
 */
function raiseTokens({ term, index }: Entry): Entry[] {
  const data = internalCommandData({
    kind: 'lock',
    order: { do: 'lift', above: Math.max(Date.now() * 1000, index + TOKEN_MARGIN) },
  });
  return [{ term, index: index + 1, kind: 'command', data, session: 0, sequence: 0, config: null }];
}

/** The encoded address book in a snapshot. */
async function bookIn(
  files: Pick<LogStore, 'openSnapshot'>,
  meta: SnapshotMeta | null,
): Promise<Uint8Array> {
  const reader = meta === null ? null : await files.openSnapshot(meta);
  if (reader === null) return NO_DATA;
  try {
    return (await takeNames(readImage(reader.content()))).names.get(CONFIG_DATA) ?? NO_DATA;
  } finally {
    await reader.close();
  }
}

function closingOnError<T>(open: { close(): Promise<void> }, work: Promise<T>): Promise<T> {
  return work.catch(async error => {
    await open.close();
    throw error;
  });
}
