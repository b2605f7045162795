// The differences between the backups of the server and of the library: their files, ids and settings.

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';
import { LIBRARY_WORDING, type Wording } from '../../core/base/advice/wording.ts';
import { systemClock } from '../../core/base/system-clock.ts';
import type { Voter } from '../../core/members/lineage.ts';
import type { DeclaredCluster, StoredBackup } from '../../core/members/start/choose-backup.ts';
import type { BackupLocation } from '../../core/replica/backup-location.ts';
import { backupDirLocation } from '../../etcd/server/backup/location.ts';
import { readLineage } from '../../etcd/server/backup/scheduled/verify.ts';
import { withSnapshot } from '../../etcd/server/backup/snapshot-file.ts';
import {
  CONFIG_DEFAULTS,
  parseInitialCluster,
  peerAddress,
  splitList,
} from '../../etcd/server/config/config.ts';
import {
  clusterName,
  hexId,
  innerId,
  memberId,
  tokenId,
} from '../../etcd/server/config/identity.ts';
import { silentLogger } from '../../etcd/server/config/logger.ts';
import { wordsFor } from '../../etcd/server/config/wording.ts';
import { systemServerHost } from '../../etcd/server/system-host.ts';
import { CATALOGS, describeBackup } from '../../library/node/backups/catalog.ts';
import { verifyBackup } from '../../library/node/backups/format.ts';
import { backupPartsOf } from '../../library/node/backups/location.ts';
import type { BackupStore } from '../../library/node/backups/options.ts';
import { sqliteReplay } from '../../library/sqlite/machine/sqlite-database.ts';
import { backupDirectory } from '../../library/stores/system-backup-directory.ts';
import { parseCount, parseId } from '../terminal/values.ts';

export interface MemberFlags {
  readonly initialCluster?: string;
  readonly initialClusterToken?: string;
  readonly peers?: string;
  readonly clusterId?: number;
}

export interface BackupFormat {
  readonly kind: 'server' | 'library';
  readonly extension: string;
  readonly positionTitle: string;
  readonly memberFlags: string;
  readonly words: Wording;
  /** The directory as a starting member reads it. */
  locationOf(dir: string): BackupLocation;
  /** Reads the facts that a file itself records. */
  describe(path: string): Promise<Partial<StoredBackup>>;
  /** Null for an object of a bucket, whose size shows only when it is read. Rejects if the file is missing. */
  sizeOf(path: string): Promise<number | null>;
  /** Reads the whole file. */
  verify(path: string): Promise<{ position: number; bytes?: number }>;
  clusterName(cluster: number): string;
  parseCluster(text: string): number;
  /** The token and members that the flags give. Throws for a malformed flag. */
  declared(flags: MemberFlags): Partial<DeclaredCluster>;
}

const server: BackupFormat = {
  kind: 'server',
  extension: '.db',
  positionTitle: 'REVISION',
  memberFlags: '--initial-cluster and --initial-cluster-token',
  words: wordsFor(CONFIG_DEFAULTS, hexId),
  locationOf: backupDir =>
    backupDirLocation(systemServerHost, {
      backupDir,
      dataDir: '',
      logger: silentLogger,
    }),
  sizeOf,
  async describe(path) {
    const { lineage } = await readLineage(systemServerHost, path);
    return lineage === null ? {} : { lineage, cluster: lineage.cluster };
  },
  async verify(path) {
    const summary = await withSnapshot(systemServerHost, path, file =>
      file.check({ skipHashCheck: false }, () => setImmediate()),
    );
    return { position: summary.revision };
  },
  clusterName,
  parseCluster: text => innerId(parseId(text)),
  declared({ initialCluster, initialClusterToken: given }) {
    if (!initialCluster) return given === undefined ? {} : { token: tokenId(given) };
    const token = given ?? CONFIG_DEFAULTS.initialClusterToken;
    const members = [...parseInitialCluster({ ...CONFIG_DEFAULTS, initialCluster })].map(
      ([name, urls]) => ({ id: memberId(urls, token), name, address: peerAddress(urls[0]!) }),
    );
    return { token: tokenId(token), members };
  },
};

const library: BackupFormat = {
  kind: 'library',
  extension: '.kbackup',
  positionTitle: 'INDEX',
  memberFlags: '--peers and --cluster-id',
  words: LIBRARY_WORDING,
  locationOf: dir => locationIn(backupDirectory(dir)),
  describe: path => describeBackup(createReadStream(path)),
  sizeOf,
  verify: async path => ({ position: (await verifyBackup(createReadStream(path))).index }),
  clusterName: String,
  parseCluster: parseCount,
  declared({ peers, clusterId }) {
    if (!peers) return clusterId === undefined ? {} : { token: clusterId };
    return { token: clusterId ?? 1, members: splitList(peers).map(parsePeer) };
  },
};

/** The library's format in a bucket. A path is the name of an object below the prefix. */
export function bucketFormat(store: BackupStore, signal: AbortSignal): BackupFormat {
  const open = async (name: string) =>
    (await CATALOGS.get(store.load)!.only(name).load({ signal }))!;
  return {
    ...library,
    locationOf: () => locationIn(store),
    describe: async name => describeBackup(await open(name)),
    sizeOf: async () => null,
    async verify(name) {
      const { index, bytes } = await verifyBackup(await open(name));
      return { position: index, bytes };
    },
  };
}

function locationIn(store: BackupStore): BackupLocation {
  const replay = { replayable: sqliteReplay(), verifiesAll: true, log() {} };
  return backupPartsOf({ store }, systemClock, replay).backupLocation!;
}

async function sizeOf(path: string): Promise<number> {
  const found = await stat(path);
  if (!found.isFile()) throw new Error('it is not a regular file');
  return found.size;
}

function parsePeer(text: string): Voter {
  const [, id, address] = /^(\d+)=(.+)$/.exec(text) ?? [];
  if (address === undefined)
    throw new Error(`--peers: ${JSON.stringify(text)} is not of the form 1=host:port`);
  return { id: Number(id), name: LIBRARY_WORDING.nameOf(Number(id)), address };
}

export const FORMATS: readonly BackupFormat[] = [server, library];
