// The server's I/O for the start-up decision (replica/start.ts).

import { type Clock, randomId } from '../../../core/base/clock.ts';
import { hasCode } from '../../../core/base/files.ts';
import type { LogLevel } from '../../../core/base/log.ts';
import { join } from '../../../core/base/path.ts';
import { startError } from '../../../core/engine/driver/errors.ts';
import type { RepairLinks, RepairParts } from '../../../core/replica/repair.ts';
import { LOCK_WAIT_MS } from '../../../core/replica/settings.ts';
import { type MemberIds, startMember } from '../../../core/replica/start.ts';
import {
  ConfigError,
  type InitialCluster,
  initialCluster,
  peerAddress,
  type ServerConfig,
} from '../config/config.ts';
import type { Logger } from '../config/logger.ts';
import { wordsFor } from '../config/wording.ts';
import { hasMember, memberDir } from '../files/data-dir.ts';
import { copiedLog, placeLog, useCopiedLog, walDirOf } from '../files/wal-dir.ts';
import { declaredAddresses } from './auto-members.ts';
import { findIdentity } from './bootstrap.ts';
import type { ServerHost } from './host.ts';
import { NO_KNOWN_PEERS } from './known-peers.ts';
import { logLimits } from './log-limits.ts';
import { type OpenMember, openMember, ownAddress } from './open-member.ts';
import { inspectForRecovery } from './recover-at-start.ts';
import { databaseHistory } from './salvage-database.ts';

export interface OpenOptions {
  /** Ends the wait for a cluster to join, for a repair, or for being added again. */
  readonly signal?: AbortSignal;
  /** This process has served as a member before, and was removed. */
  readonly hasServed?: boolean;
}

export async function startServerMember(
  host: ServerHost,
  config: ServerConfig,
  logger: Logger,
  clock: Clock,
  options: OpenOptions,
): Promise<OpenMember> {
  // Validate the peer credential files before opening any data.
  host.peers.check(config.memberProof);
  const dir = memberDir(config.dataDir);
  const storage = host.storage(dir);
  const log = (level: LogLevel, message: string) => logger[level](message);
  await followCopiedLog(host, config, logger).catch(error => Promise.reject(withErrorCode(error)));
  const isNew = !hasMember(host, config.dataDir);
  let initial: InitialCluster | null = null;
  let settingsError: ConfigError | undefined;
  return startMember({
    ...options,
    clock,
    log,
    random: host.random,
    onAdvice: logger.advise,
    words: wordsFor(config, String),
    autoRepair: config.autoRepair,
    autoMembers: config.autoMembers,
    inspectForRecovery: () => inspectForRecovery(host, config, logger),
    async openStore() {
      ({ initial, error: settingsError } = await resolveInitialCluster(
        host,
        config,
        options.signal,
      ));
      return openStore(host, dir, config, initial, log);
    },
    settingsError: () => settingsError,
    configuredIds: () => (isNew ? null : configuredIds(host, config, options.signal)),
    measureSetAside: storage.measureSetAside,
    openDamaged: storage.openDamaged!,
    readStateHistory: () => databaseHistory(host, join(dir, 'db')),
    connect: stored => connect(host, config, logger, stored),
    launch(store) {
      if (settingsError !== undefined)
        logger.info('ignoring the --initial-* flags, because this member already has data', {
          why: settingsError.message,
        });
      return openMember(host, config, logger, clock, { store, initial });
    },
  }).catch(error => Promise.reject(withErrorCode(error)));
}

async function followCopiedLog(
  host: ServerHost,
  config: ServerConfig,
  logger: Logger,
): Promise<void> {
  const dir = memberDir(config.dataDir);
  const copy = copiedLog(host, dir, walDirOf(host, config));
  if (copy === null) return;
  // A server that still runs would go on writing to the original.
  const lock = await host.storage(dir).openDamaged!();
  try {
    useCopiedLog(host, dir, copy);
  } finally {
    await lock.close();
  }
  logger.info('the log has moved to its copy in --wal-dir. The original can be deleted', {
    'wal-dir': config.walDir,
  });
}

/** Gives a failure of the disk or the peer port its code, which selects the advice. */
function withErrorCode(error: unknown): unknown {
  // The command line has exact advice for a path that is wrong or forbidden.
  const isAboutPath =
    error instanceof Error && 'syscall' in error && !hasCode(error, 'EIO', 'ENOSPC');
  const failure = startError(error);
  return isAboutPath || failure.code === 'INTERNAL' ? error : failure;
}

async function configuredIds(
  host: ServerHost,
  config: ServerConfig,
  signal?: AbortSignal,
): Promise<MemberIds | null> {
  try {
    const { clusterId, self } = await findIdentity(host, config, signal);
    return { clusterId, nodeId: self.id };
  } catch (error) {
    if (error instanceof ConfigError) return null;
    throw error;
  }
}

/** Invalid --initial-* flags are no reason to reject if the member has a directory, because it may not need them. */
async function resolveInitialCluster(
  host: ServerHost,
  config: ServerConfig,
  signal?: AbortSignal,
): Promise<{ readonly initial: InitialCluster | null; readonly error?: ConfigError }> {
  if (!hasMember(host, config.dataDir))
    return { initial: await findIdentity(host, config, signal) };
  try {
    return { initial: initialCluster(config) };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return { initial: null, error };
  }
}

function openStore(
  host: ServerHost,
  dir: string,
  config: ServerConfig,
  initial: InitialCluster | null,
  log: (level: LogLevel, message: string) => void,
) {
  const identity = {
    clusterId: initial?.clusterId ?? 0,
    nodeId: initial?.self.id ?? 0,
    birth: randomId(host.random),
  };
  const warning = placeLog(host, dir, walDirOf(host, config));
  if (warning !== null) log('warn', warning);
  const trailingEntries = config.snapshotCatchupEntries;
  const { segmentBytes } = logLimits(host, dir);
  return host
    .storage(dir)
    .open(identity, {
      trailingEntries,
      segmentBytes,
      log,
      isAnyNode: true,
      lockWaitMs: LOCK_WAIT_MS,
    })
    .catch(error => Promise.reject(startError(error)));
}

async function connect(
  host: ServerHost,
  config: ServerConfig,
  logger: Logger,
  stored: Parameters<RepairParts['connect']>[0],
): Promise<RepairLinks> {
  const initial =
    stored === null
      ? await findIdentity(host, config)
      : (await resolveInitialCluster(host, config)).initial;
  const identity = stored ?? { clusterId: initial!.clusterId, nodeId: initial!.self.id };
  // The flags may derive another id for this member than it has, so it is recognised by its entry.
  const others = (initial?.members ?? []).filter(member => member !== initial?.self);
  const peers = others.map(({ id, peerUrls }) => ({ id, address: peerAddress(peerUrls[0]!) }));
  const links = host.peers.open(config, logger).links(NO_KNOWN_PEERS);
  const address = ownAddress(config);
  const transport = links.create({
    ...identity,
    address,
    log: (_, message) => logger.debug(message),
  });
  return { identity, transport, address, peers, declares: declaredAddresses(config) };
}
