// Creates the data directory of a member of a new cluster from a snapshot (docs/adr/0024). The directory is built under
// a temporary name and renamed when complete, so a server never starts on a partial restore.

import { hexOf } from '../../../core/base/bytes.ts';
import { makeDirectory, renameDurably } from '../../../core/base/durable-files.ts';
import { join } from '../../../core/base/path.ts';
import { CONFIG_DATA } from '../../../core/engine/driver/apply/apply-batch.ts';
import { EMPTY_CONFIG, encodeAddressBook } from '../../../core/members/address-book.ts';
import { bootstrapFormats } from '../../../core/members/formats.ts';
import {
  addressesOf,
  boundedPredecessors,
  type Predecessor,
} from '../../../core/members/lineage.ts';
import type { Backend } from '../../kv/backend/backend.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { openDatabase } from '../../kv/lmdb/open.ts';
import { REVISION_MAX } from '../../kv/mvcc/record.ts';
import { StoreImport } from '../../kv/mvcc/store-import.ts';
import { ConfigError, type InitialCluster, peerAddress } from '../config/config.ts';
import { tokenId } from '../config/identity.ts';
import { memberDir, RESTORED_AT, restoringDir, unfinishedRestore } from '../files/data-dir.ts';
import { claimLog, placeLog, walDirOf } from '../files/wal-dir.ts';
import type { DataHost } from './host.ts';
import { restoredRevision } from './restored-revision.ts';
import type { Pause, SnapshotFile, SnapshotSummary } from './snapshot-file.ts';

const SWEEP_RECORDS = 64;
/** The amount of unflushed data at which the restore waits for the disk. */
const PENDING_BYTES_MAX = 4 * 1024 * 1024;

export interface RestoreSettings {
  readonly dataDir: string;
  readonly walDir?: string;
  readonly cluster: InitialCluster;
  /** If positive, the revision advances by this much and all history is compacted. Undefined lets the clock decide. */
  readonly bumpRevision?: number;
  readonly skipHashCheck: boolean;
  readonly dropPermissions: boolean;
}

interface ImportJob {
  readonly file: SnapshotFile;
  readonly summary: SnapshotSummary;
  readonly pause: Pause;
  readonly dropPermissions: boolean;
}

interface RestoreJob extends ImportJob {
  readonly cluster: InitialCluster;
  readonly predecessors: readonly Predecessor[] | undefined;
}

/** Resolves to the summary with the revisions of the new cluster. */
export async function restoreSnapshot(
  host: DataHost,
  file: SnapshotFile,
  settings: RestoreSettings,
  pause: Pause,
): Promise<SnapshotSummary> {
  const { dataDir, cluster, dropPermissions } = settings;
  checkUnused(host, dataDir);
  const found = await file.check(settings, pause);
  const source = file.lineage() ?? undefined;
  const bump = settings.bumpRevision ?? bumpByClock(host, found, cluster, source === undefined);
  const summary = restoredSummary(found, bump, dropPermissions);
  const predecessors =
    source &&
    boundedPredecessors([
      { cluster: source.cluster, position: found.revision, addresses: addressesOf(source.voters) },
      ...source.predecessors,
    ]);
  const building = restoringDir(dataDir);
  makeDirectory(host, dataDir);
  if ((await host.files.mkdir(building, 0o700)) === undefined)
    throw new ConfigError(`--data-dir: another restore into ${dataDir} has begun`);
  try {
    placeLog(host, building, walDirOf(host, settings));
    await writeMember(host, building, {
      file,
      summary,
      cluster,
      predecessors,
      pause,
      dropPermissions,
    });
    renameDurably(host, building, memberDir(dataDir));
    claimLog(host, memberDir(dataDir));
  } finally {
    await host.files.rmTree(building);
  }
  return summary;
}

function checkUnused(host: DataHost, dataDir: string): void {
  const unfinished = unfinishedRestore(host, dataDir);
  if (unfinished !== null) throw unfinished;
  if (!host.files.existsSync(memberDir(dataDir))) return;
  throw new ConfigError(
    `--data-dir: ${dataDir} holds the data of a member. Move it aside, or name another directory`,
  );
}

/**
 * Only a clock tells one restore of a file from the next. Members that are restored separately would read different
 * times, so the operator passes one reading to all. A file of etcd may be a migration, which should keep its history.
 */
function bumpByClock(
  host: DataHost,
  { revision }: SnapshotSummary,
  { members }: InitialCluster,
  isOfEtcd: boolean,
): number {
  const bump = restoredRevision(revision, host.clock.wall()) - revision;
  if (members.length === 1 && !isOfEtcd) return bump;
  throw new ConfigError(
    `The revision must move ahead, or fencing tokens would repeat. Add \`--bump-revision ${bump} --mark-compacted\`, with this same number for every member. Only if nothing was written after the snapshot, as in a migration from etcd, add \`--bump-revision 0\` instead, which keeps the history`,
  );
}

function restoredSummary(
  found: SnapshotSummary,
  bump: number,
  dropPermissions: boolean,
): SnapshotSummary {
  const summary = { ...found, hasPermissions: found.hasPermissions && !dropPermissions };
  if (bump === 0) return summary;
  const revision = summary.revision + bump;
  if (revision <= REVISION_MAX / 2) return { ...summary, revision, compactRevision: revision };
  throw new ConfigError(`--bump-revision: ${revision} leaves too few revisions for later writes`);
}

async function writeMember(
  host: DataHost,
  directory: string,
  restoration: RestoreJob,
): Promise<void> {
  const { clusterId, self, members } = restoration.cluster;
  const { book, birth } = bootstrapState(host, restoration);
  const log = (): void => {};
  const identity = { clusterId, nodeId: self.id, birth };
  const store = await host.storage(directory).open(identity, { trailingEntries: 0, log });
  try {
    const backend = await openDatabase(host, join(directory, 'db'), log);
    await importSnapshot(backend, book, restoration).finally(() => backend.close());
    const voters = members.map(({ id }) => id).sort((a, b) => a - b);
    await store.bootstrap({
      hardState: { currentTerm: RESTORED_AT.term, votedFor: 0, commitIndex: RESTORED_AT.index },
      snapshot: {
        last: RESTORED_AT,
        config: { ...EMPTY_CONFIG, voters },
        configIndex: RESTORED_AT.index,
      },
      entries: [],
    });
    await store.useFormats?.(bootstrapFormats([]));
  } finally {
    await store.close();
  }
}

/** Members agree on the identity of the cluster only if they restore the same content with the same settings. */
function bootstrapState(
  host: DataHost,
  { summary, cluster, predecessors, dropPermissions }: RestoreJob,
): {
  book: Uint8Array;
  birth: number;
} {
  const places = cluster.members.map(({ id, peerUrls }) => ({
    id,
    address: peerAddress(peerUrls[0]!),
  }));
  const shared = [
    summary.checksum,
    summary.revision,
    dropPermissions,
    places.sort((a, b) => a.id - b.id),
  ];
  const seed = places.length === 1 ? hexOf(host.randomBytes(16)) : JSON.stringify(shared);
  const members = new Map(
    places.map(({ id, address }) => [id, { address, birth: tokenId(seed + id) }]),
  );
  const book = encodeAddressBook({
    cluster: tokenId(seed),
    members,
    predecessors,
    formats: bootstrapFormats([]),
  });
  return { book, birth: members.get(cluster.self.id)!.birth };
}

/** Fills an empty backend with the snapshot, at the revisions of `summary`, and with the new cluster's address book. */
export async function importSnapshot(
  backend: Backend,
  book: Uint8Array,
  restoration: ImportJob,
): Promise<void> {
  const written: Pause = async progress => {
    backend.commit(RESTORED_AT);
    if (backend.pendingBytes > PENDING_BYTES_MAX) await backend.flush();
    await restoration.pause(progress);
  };
  if (!restoration.dropPermissions) restoration.file.copyAccountsTo(backend);
  await copyRecords(new StoreImport(backend), { ...restoration, pause: written });
  const kv = new KvMachine(backend);
  kv.commit(RESTORED_AT, new Map([[CONFIG_DATA, book]]));
  while (!kv.sweep(SWEEP_RECORDS))
    await written(`removing compacted history: revision ${kv.store.state.sweptTo.main}`);
}

async function copyRecords(
  target: StoreImport,
  { file, summary, pause }: ImportJob,
): Promise<void> {
  for (const { id, ttl } of file.leases()) {
    target.leases.grant(id, ttl);
    await pause('restoring leases');
  }
  let done = 0;
  for (const batch of file.changes()) {
    for (const change of batch) if (change.kv.key.length > 0) target.add(change);
    done += batch.length;
    await pause(`restoring: ${done} of ${summary.changes} changes`);
  }
  target.finish(summary);
}
