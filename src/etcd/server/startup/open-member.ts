// Builds a running member from the configuration. Once a member has data, the data determines its id, its cluster and
// its peers' addresses. The --initial-* flags only bootstrap a cluster.

import type { Wording } from '../../../core/base/advice/wording.ts';
import type { Clock } from '../../../core/base/clock.ts';
import type { LogLevel } from '../../../core/base/log.ts';
import { join } from '../../../core/base/path.ts';
import type { DriverEvents } from '../../../core/engine/driver/driver-types.ts';
import { machineError, startError } from '../../../core/engine/driver/errors.ts';
import type { BackupParts } from '../../../core/replica/backup-location.ts';
import { givenCluster } from '../../../core/replica/directory-storage.ts';
import type { StorageKind } from '../../../core/replica/kinds.ts';
import type { Membership } from '../../../core/replica/members/membership.ts';
import { Replica, type ReplicaParts } from '../../../core/replica/replica.ts';
import { driverSettings } from '../../../core/replica/settings.ts';
import { responseCacheCodec, SESSIONS_MAX } from '../../kv/commands/session-responses.ts';
import { openAuditLog } from '../audit/audit-log.ts';
import { backupDirLocation } from '../backup/location.ts';
import {
  type InitialCluster,
  isSecure,
  peerAddress,
  REQUEST_BYTES_MAX,
  type ServerConfig,
} from '../config/config.ts';
import { hexId, tokenId } from '../config/identity.ts';
import type { Logger } from '../config/logger.ts';
import { wordsFor } from '../config/wording.ts';
import { outvotedFile } from '../corruption/outvoted-file.ts';
import { StoreCheck } from '../corruption/store-check.ts';
import { holdsOnlyBackup, importingDir, isRestored, memberDir } from '../files/data-dir.ts';
import { CALLER_HEADER_BYTES_MAX } from '../formats/caller-header.ts';
import { ServerMachine } from '../member/machine.ts';
import { Member } from '../member/member.ts';
import { MemberTable } from '../member/members.ts';
import { Replies } from '../member/replies.ts';
import { Measures } from '../metrics/measures.ts';
import { declaredAddresses } from './auto-members.ts';
import type { PeerCredentials, ServerHost } from './host.ts';
import { knownPeers } from './known-peers.ts';
import { logLimits } from './log-limits.ts';
import { openKv } from './open-kv.ts';
import { restoredFlagsWarning } from './restored-flags.ts';

export interface OpenMember {
  readonly member: Member;
  /** Closes what a killed driver leaves open. */
  readonly abandon: () => Promise<void>;
}

/** The request timeout is etcd's: five seconds plus two election timeouts. */
const REQUEST_TIMEOUT_BASE_MS = 5000;

/** The member's open log, and the settings from which it was opened. */
export interface OpenLog {
  readonly store: Awaited<ReturnType<StorageKind['open']>>;
  readonly initial: InitialCluster | null;
}

/** Opens the database, connects to the peers, and begins to take part. */
export async function openMember(
  host: ServerHost,
  config: ServerConfig,
  logger: Logger,
  clock: Clock,
  { store, initial }: OpenLog,
): Promise<OpenMember> {
  const [peerUrl] = config.listenPeerUrls as [string];
  const members = new MemberTable(initial?.members ?? [], isSecure(peerUrl) ? 'https' : 'http');
  const log = (level: LogLevel, message: string) => logger[level](message);
  const dir = memberDir(config.dataDir);
  const { clusterId, nodeId: id } = store.identity;
  const audit = await openAuditLog(host, config.audit, logger).catch(async error => {
    await store.close();
    throw error;
  });
  const credentials = await openCredentials(host, config, logger, store);
  const kv = await openKv(host, join(dir, 'db'), store, logger).catch(async error => {
    await store.close();
    throw startError(error);
  });
  const address = ownAddress(config);
  const nameOf = (peer: number) => members.nameOf(peer);
  const links = credentials.links(knownPeers({ members, membership: () => membership }));
  const transport = links.create({ clusterId, nodeId: id, address, nameOf, log });
  const peers = (initial?.members ?? []).map(peer => {
    // The flags derive another id for a member that was added later, which must not wait for itself.
    const isJoining = peer === initial!.self && config.initialClusterState === 'existing';
    return { id: isJoining ? id : peer.id, address: peerAddress(peer.peerUrls[0]!) };
  });
  const machine = new ServerMachine(kv, member => members.set(member), audit);
  logStart(logger, config, members.shownId(id));
  const measures = new Measures(host, config, logger);
  store.timeSyncs?.(measures.logSyncs);
  kv.store.backend.timeCommits?.(measures.commits);
  machine.stopwatch = measures.applies;
  const storeCheck = new StoreCheck({
    file: outvotedFile(host, join(dir, 'db'), logger),
    autoRepair: config.autoRepair,
    kv,
    nameOf,
    clock,
    raised: text => logger.error(text),
  });
  const restoredVoters = isRestored(store.recovered)
    ? store.recovered!.snapshot.config.voters
    : null;
  const replica: Replica = new Replica(
    {
      ...replicaSettings(host, config, id, wordsFor(config, nameOf)),
      address,
      peers,
      store,
      transport,
      log,
      onAdvice: logger.advise,
      clock,
      ...(await backupPartsOf(host, config, logger)),
      holdsOnlyBackup: holdsOnlyBackup(store.recovered),
      // Each member writes its name to the log after its first start; a restored backup has no names yet.
      hasRunBefore: () => Boolean(members.get(id)?.name) || isRestored(store.recovered),
    },
    machine,
    driverEvents({ members, measures, logger, storeCheck }),
  );
  const { driver, membership, barrier } = replica;
  // In a later turn, so that the read fails first and no batch is cut short.
  kv.store.backend.onDamage?.(error => clock.after(0, () => driver.fail(machineError(error))));
  await replica.start();
  storeCheck.begin(driver);
  if (initial !== null && restoredVoters !== null) {
    const restored = {
      clusterId,
      voters: restoredVoters,
      members: membership.committedVersion().members,
    };
    const warning = restoredFlagsWarning(config, initial, restored);
    if (warning !== null) {
      logger.warn(warning.text);
      logger.advise?.(warning.advice);
    }
  }
  const replies = new Replies(
    {
      memberId: id,
      cluster: shownCluster(membership, clusterId),
      areWide: () => members.hasWideIds,
    },
    () => driver.term,
  );
  const abandon = async () => {
    await transport.close();
    await kv.close();
    await store.close();
  };
  const parts = { id, config, kv, driver, barrier, membership, members, replies, logger, measures };
  return {
    member: new Member({
      ...parts,
      host,
      statuses: replica.statuses,
      key: credentials.key,
      storeCheck,
      gate: machine.gate,
      backupRecord: () => machine.backupRecord,
    }),
    abandon,
  };
}

function replicaSettings(
  host: ServerHost,
  config: ServerConfig,
  id: number,
  words: Wording,
): Omit<ReplicaParts, 'address' | 'peers' | 'store' | 'transport' | 'log' | 'clock'> {
  const settings = driverSettings(timing(config), { id, voters: [], random: host.random });
  const onVolume = logLimits(host, memberDir(config.dataDir));
  const compactionBytes = Math.min(onVolume.compactionBytes, host.budget.logCompaction);
  return {
    driver: {
      ...settings,
      raft: {
        ...settings.raft,
        preVote: config.preVote,
        hurriesWithoutLink: true,
        trailingBytesMax: compactionBytes,
        heldBytesMax: host.budget.logHeld,
        uncommittedBytesMax: host.budget.logHeld,
        inflightBytesMax: host.budget.replication,
        entryBytesMax: entryBytesMax(config),
      },
      limits: {
        ...settings.limits,
        sessionsMax: SESSIONS_MAX,
        snapshotBytes: compactionBytes,
        machineBacklogBytesMax: host.budget.unflushedHard,
      },
      replies: responseCacheCodec,
      words,
    },
    random: host.random,
    join: config.initialClusterState === 'existing',
    // A member that joins has learned the token from its cluster.
    token: config.initialClusterState === 'new' ? tokenId(config.initialClusterToken) : undefined,
    returns: true,
    declares: declaredAddresses(config),
    refusesEmpty: config.refuseEmptyCluster,
    finishesUpgrades: false,
    requestTimeoutMs: timing(config).requestTimeoutMs,
    words,
  };
}

/** Also removes the temporary database that a crash during a restore has left. The directory must be locked. */
async function backupPartsOf(
  host: ServerHost,
  { backup, dataDir, rehearsal }: ServerConfig,
  logger: Logger,
): Promise<BackupParts> {
  await host.files.rmTree(importingDir(dataDir)).catch(() => {});
  if (backup === null) return { choices: { isRehearsal: rehearsal } };
  const backupLocation = backupDirLocation(host, { backupDir: backup.dir, dataDir, logger });
  const { restores, choices, schedule } = backup;
  return { backupLocation, restores, choices, onlyReadsBackups: schedule === null };
}

/** A cluster of the first release keeps the id that its clients know. */
function shownCluster(membership: Membership, clusterId: number): () => number {
  const given = givenCluster(clusterId);
  return () => (membership.cluster === given ? clusterId : membership.cluster);
}

async function openCredentials(
  host: ServerHost,
  config: ServerConfig,
  logger: Logger,
  store: { close(): Promise<void> },
): Promise<PeerCredentials> {
  try {
    return host.peers.open(config, logger);
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** The advertised peer address. Empty if none is configured, in which case the cluster's recorded address is kept. */
export function ownAddress({ initialAdvertisePeerUrls: [url] }: ServerConfig): string {
  return url === undefined ? '' : peerAddress(url);
}

function driverEvents(parts: {
  readonly members: MemberTable;
  readonly measures: Measures;
  readonly logger: Logger;
  readonly storeCheck: StoreCheck;
}): DriverEvents {
  const { members, measures, logger, storeCheck } = parts;
  return {
    leaderChanged(leader, newTerm, role) {
      measures.leaderChanged(leader);
      const name = leader === 0 ? 'none' : members.nameOf(leader);
      logger.info('leader changed', { leader: name, term: newTerm, role });
    },
    configApplied: entry => storeCheck.changed(entry.config!),
    applied: commands => storeCheck.applied(commands),
    restored: meta => storeCheck.changed(meta.config),
    stopped: () => storeCheck.stop(),
  };
}

function timing(config: ServerConfig) {
  return {
    heartbeatMs: config.heartbeatIntervalMs,
    electionMs: config.electionTimeoutMs,
    requestTimeoutMs: REQUEST_TIMEOUT_BASE_MS + 2 * config.electionTimeoutMs,
    snapshotCount: config.snapshotCount,
    trailingEntries: config.snapshotCatchupEntries,
  };
}

/** The largest log entry: a request, its caller header and the tag byte. */
function entryBytesMax({ maxRequestBytes }: ServerConfig): number {
  return Math.min(maxRequestBytes + CALLER_HEADER_BYTES_MAX, REQUEST_BYTES_MAX) + 1;
}

function logStart(logger: Logger, config: ServerConfig, id: bigint): void {
  logger.info('starting', {
    name: config.name,
    'data-dir': config.dataDir,
    'member-id': hexId(id),
    'listen-client-urls': config.listenClientUrls,
    'listen-peer-urls': config.listenPeerUrls,
    'initial-cluster': config.initialCluster,
  });
}
