// `kontiki recover`: turns one member's data into a single-member cluster after a permanent loss of quorum, or after
// damage to the last copy.

import { escapeControls } from '../../../core/base/escape.ts';
import { join } from '../../../core/base/path.ts';
import { startError } from '../../../core/engine/driver/errors.ts';
import { clusterIn, type MembershipVersion } from '../../../core/members/address-book.ts';
import { readBriefly } from '../../../core/replica/backup-location.ts';
import { givenCluster } from '../../../core/replica/directory-storage.ts';
import type { PeerAddress } from '../../../core/replica/kinds.ts';
import type { NamedLoss as MemberLoss } from '../../../core/replica/loss-report.ts';
import {
  forceNewCluster,
  newestVersion,
  type RecoveryParts,
} from '../../../core/replica/lost-quorum.ts';
import { configsIn } from '../../../core/replica/members/stored-configs.ts';
import type { MemberProof } from '../../../core/replica/peer-options.ts';
import {
  damageOf,
  type Inspection,
  notesOf,
  planSalvage,
  type SalvageSources,
  salvageStore,
} from '../../../core/replica/salvage.ts';
import { storedBackups } from '../backup/location.ts';
import { ConfigError } from '../config/config.ts';
import { clusterName, hexId } from '../config/identity.ts';
import { outvotedFile } from '../corruption/outvoted-file.ts';
import { hasMemberFiles, memberDir } from '../files/data-dir.ts';
import { claimLog } from '../files/wal-dir.ts';
import type { ServerHost } from './host.ts';
import {
  bookInSnapshot,
  type ExaminedDatabase,
  examineDatabase,
  salvageDatabase,
} from './salvage-database.ts';

export interface NamedLoss extends MemberLoss {
  /** The revision at which a majority outvoted this member's store. */
  readonly outvotedAt?: number | undefined;
}

export interface RecoverySettings {
  /** The server's peer credentials. Without them the other members do not answer. */
  readonly proof: MemberProof;
  readonly peerAutoTls?: boolean;
  readonly acceptSecondCluster: boolean;
  /** The member's name. Needed only if both its identity file and its log are lost. */
  readonly name?: string | undefined;
  /** The other members in --initial-cluster. A salvage probes them too. */
  readonly peers?: readonly (PeerAddress & { readonly name: string })[];
  readonly lockWaitMs?: number;
  /** The loss report names a newer backup in this directory. */
  readonly backupDir?: string | undefined;
}

type AcceptNamedLoss = (loss: NamedLoss) => boolean | Promise<boolean>;

/** A locked data directory. Call exactly one of its methods. */
export interface Recovery {
  /** The id of the data's cluster, as clients see its low 53 bits. */
  readonly cluster: number;
  /** That id as clients see it, in hexadecimal. */
  readonly clusterName: string;
  readonly membership: MembershipVersion;
  /** An accepted recovery of this directory was interrupted. */
  readonly isUnfinished: boolean;
  run(accept: AcceptNamedLoss): Promise<boolean>;
  close(): Promise<void>;
}

/**
 * Turns a member's data into a new cluster if `accept` agrees, as recoverCluster() does. Rejects with a ConfigError or a
 * KontikiError.
 */
export async function recoverData(
  host: ServerHost,
  dataDir: string,
  settings: RecoverySettings,
  accept: AcceptNamedLoss,
): Promise<boolean> {
  return (await openRecovery(host, dataDir, settings)).run(accept);
}

/**
 * Opens a member's data directory for a recovery.
 * @param isWanted Saves the verification of a database of another cluster. Such a recovery must not be run.
 */
export async function openRecovery(
  host: ServerHost,
  dataDir: string,
  settings: RecoverySettings,
  isWanted: (cluster: number) => boolean = () => true,
): Promise<Recovery> {
  if (!hasMemberFiles(host, dataDir))
    throw new ConfigError(`there is no member's data in ${dataDir}`);
  const { proof, peerAutoTls, acceptSecondCluster, peers = [], lockWaitMs = 0 } = settings;
  const links = host.peers.queryLinks(proof, peerAutoTls ? {} : null);
  const dir = memberDir(dataDir);
  claimLog(host, dir);
  const log = () => {};
  const request = { trailingEntries: Number.MAX_SAFE_INTEGER, log, isAnyNode: true, lockWaitMs };
  const storage = host.storage(dir);
  const inspection = await storage.inspect!(request).catch(asStartError);
  const shown = (cluster: number) => {
    const clusterId = inspection.log.owner?.clusterId ?? 0;
    return cluster === 0 || cluster === givenCluster(clusterId) ? clusterId : cluster;
  };
  const open = async (): Promise<MemberData & { readonly database: ExaminedDatabase }> => {
    const verifies = (book: Uint8Array) =>
      inspection.isUnfinished || isWanted(shown(clusterIn(book)));
    const database = await examineDatabase(host, join(dir, 'db'), verifies);
    const sources = sourcesOf(inspection, database, settings.name);
    if (damageOf(sources).length > 0 || hasEntries(inspection))
      return { database, ...(await rewritten(host, dir, sources, peers)) };
    // forceNewCluster() refuses this member, which has never joined a cluster.
    await inspection.close();
    const store = await storage.open({ clusterId: 0, nodeId: 0 }, request);
    const configs = configsIn(store, { bookkeeping: name => [[name, database.book]] });
    return { database, store, membership: newestVersion(store, configs) };
  };
  const {
    database,
    oldFiles = [],
    ...data
  } = await open().catch(async error => {
    await inspection.close();
    return asStartError(error);
  });
  const nameOf = (id: number) =>
    escapeControls(
      database.names.get(id) || peers.find(peer => peer.id === id)?.name || id.toString(16),
    );
  const cluster = shown(data.membership.cluster);
  return {
    cluster,
    clusterName: database.hasWideIds ? clusterName(cluster) : hexId(cluster),
    membership: data.membership,
    isUnfinished: inspection.isUnfinished,
    close: () => data.store.close(),
    async run(accept) {
      const { backupDir } = settings;
      const backups = backupDir
        ? await readBriefly(host.clock, signal => storedBackups(host, backupDir, signal))
        : null;
      const transport = links.create({ ...data.store.identity, address: '127.0.0.1:0', log });
      const words = { nameOf, force: '--accept-second-cluster' };
      const parts = {
        ...data,
        transport,
        backups,
        acceptSecondCluster,
        random: host.random,
        ...words,
      };
      const outvoted = outvotedFile(host, join(dir, 'db'), { warn: log }).read();
      const outvotedAt = outvoted.get(data.store.identity.nodeId);
      const isDone = await forceNewCluster(parts, loss =>
        accept({ ...loss, nameOf, outvotedAt, hasReadBackups: backups !== null }),
      );
      // The database has applied the whole of an intact log. A folder that stays only takes room.
      for (const path of isDone ? oldFiles : []) await host.files.rmTree(path).catch(() => {});
      return isDone;
    },
  };
}

function asStartError(error: unknown): never {
  throw error instanceof ConfigError ? error : startError(error);
}

function sourcesOf(
  inspection: Inspection,
  database: ExaminedDatabase,
  name: string | undefined,
): SalvageSources {
  const ownId = ({ members }: MembershipVersion): number => {
    const ids = [...members.keys()];
    const id = ids.find(id => ids.length === 1 || (name && database.names.get(id) === name));
    if (id !== undefined) return id;
    const names = ids.map(id => escapeControls(database.names.get(id) ?? '')).join(', ');
    throw new ConfigError(
      `the identity file and the log are lost, so it is unknown whose data this is. Give --name, one of: ${names}`,
    );
  };
  return { inspection, database, ownId, bookOf: meta => bookInSnapshot(inspection, meta) };
}

function hasEntries({ recovered }: Inspection): boolean {
  return recovered !== null && recovered.snapshot.last.index + recovered.entries.length > 0;
}

interface MemberData
  extends Pick<RecoveryParts, 'store' | 'membership' | 'salvage' | 'possibleVoters'> {
  /** The folders to delete after the recovery. */
  readonly oldFiles?: readonly string[];
}

async function rewritten(
  host: ServerHost,
  dir: string,
  sources: SalvageSources,
  peers: readonly PeerAddress[],
): Promise<MemberData> {
  const plan = await planSalvage(sources);
  const { membership, salvage, kept } = plan;
  const store = {
    ...salvageStore(sources, plan, added => {
      removeDanglingLink(host, join(dir, 'log'));
      return salvageDatabase(host, dir, sources.inspection, plan, added);
    }),
    notes: await notesOf(sources.inspection),
  };
  if (salvage.damage.length > 0)
    return { store, membership, salvage, possibleVoters: [...plan.possibleVoters, ...peers] };
  return { store, membership, oldFiles: [join(dir, kept), join(dir, 'log', kept)] };
}

/** If the disk of --wal-dir is lost, the new log is kept in the data directory. */
function removeDanglingLink(host: ServerHost, link: string): void {
  const isLink = host.files.lstatSync(link)?.kind === 'link';
  if (isLink && !host.files.existsSync(link)) host.files.rmSync(link);
}
