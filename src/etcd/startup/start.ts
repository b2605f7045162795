// The server's I/O for the start-up decision (replica/start.ts).

import { type Clock, randomId } from '../../base/clock.ts';
import type { LogLevel } from '../../base/log.ts';
import { startError } from '../../replica/driver/errors.ts';
import type { RepairLinks, RepairParts } from '../../replica/repair.ts';
import { LOCK_WAIT_MS } from '../../replica/settings.ts';
import { type MemberIds, startMember } from '../../replica/start.ts';
import { fileStorage } from '../../replica/system-storage.ts';
import { tcpLinks, tcpTransport } from '../../replica/system-transport.ts';
import {
  ConfigError,
  type InitialCluster,
  initialCluster,
  peerAddress,
  type ServerConfig,
} from '../config/config.ts';
import { hexId } from '../config/identity.ts';
import type { Logger } from '../config/logger.ts';
import { declaredAddresses } from './auto-members.ts';
import { findIdentity } from './bootstrap.ts';
import { hasMember, memberDir } from './data-dir.ts';
import { logLimits } from './log-limits.ts';
import { type OpenMember, openMember, ownAddress } from './open-member.ts';
import { PeerKeys } from './peer-keys.ts';
import { inspectForRecovery } from './recover-at-start.ts';
import { placeLog, walDirOf } from './wal-dir.ts';

export interface OpenOptions {
  /** Ends the wait for a repair, or for being added again. */
  readonly signal?: AbortSignal;
  /** This process has served as a member before, and was removed. */
  readonly hasServed?: boolean;
}

export async function startServerMember(
  config: ServerConfig,
  logger: Logger,
  clock: Clock,
  options: OpenOptions,
): Promise<OpenMember> {
  // Validate the peer credential files before opening any data.
  tcpTransport(config.memberProof);
  const dir = memberDir(config.dataDir);
  const storage = fileStorage(dir);
  const log = (level: LogLevel, message: string) => logger[level](message);
  const isNew = !hasMember(config.dataDir);
  let initial: InitialCluster | null = null;
  return startMember({
    ...{ ...options, clock, log, random: Math.random },
    autoRepair: config.autoRepair,
    autoMembers: config.autoMembers,
    inspectForRecovery: () => inspectForRecovery(config, logger),
    async openStore() {
      initial = await resolveInitialCluster(config, logger);
      return openStore(dir, config, initial, log);
    },
    configuredIds: () => (isNew ? null : configuredIds(config)),
    measureSetAside: storage.measureSetAside,
    openDamaged: storage.openDamaged!,
    connect: stored => connect(config, logger, stored),
    launch: store => openMember(config, logger, clock, { store, initial }),
  });
}

async function configuredIds(config: ServerConfig): Promise<MemberIds | null> {
  try {
    const { clusterId, self } = await findIdentity(config);
    return { clusterId, nodeId: self.id };
  } catch (error) {
    if (error instanceof ConfigError) return null;
    throw error;
  }
}

/**
 * Resolves the initial cluster. Returns null if the member has data and the --initial-* flags are invalid, which is
 * harmless.
 */
async function resolveInitialCluster(
  config: ServerConfig,
  logger: Logger,
): Promise<InitialCluster | null> {
  if (!hasMember(config.dataDir)) return findIdentity(config);
  try {
    return initialCluster(config);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    logger.info('ignoring the --initial-* flags, because this member already has data', {
      why: error.message,
    });
    return null;
  }
}

function openStore(
  dir: string,
  config: ServerConfig,
  initial: InitialCluster | null,
  log: (level: LogLevel, message: string) => void,
) {
  const identity = {
    clusterId: initial?.clusterId ?? 0,
    nodeId: initial?.self.id ?? 0,
    birth: randomId(Math.random),
  };
  const warning = placeLog(dir, walDirOf(config));
  if (warning !== null) log('warn', warning);
  const trailingEntries = config.snapshotCatchupEntries;
  const { segmentBytes } = logLimits(dir);
  return fileStorage(dir)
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
  config: ServerConfig,
  logger: Logger,
  stored: Parameters<RepairParts['connect']>[0],
): Promise<RepairLinks> {
  const initial = await (stored === null
    ? findIdentity(config)
    : resolveInitialCluster(config, logger));
  const identity = stored ?? { clusterId: initial!.clusterId, nodeId: initial!.self.id };
  // The flags may derive another id for this member than it has, so it is recognised by its entry.
  const others = (initial?.members ?? []).filter(member => member !== initial?.self);
  const peers = others.map(({ id, peerUrls }) => ({ id, address: peerAddress(peerUrls[0]!) }));
  const [listen, ...alsoListen] = config.listenPeerUrls.map(peerAddress) as [string, ...string[]];
  const options = { listen, allowInsecurePeers: true, ...config.memberProof };
  const links = tcpLinks(options, { alsoListen, ...keyedLinks(config, logger) });
  const address = ownAddress(config);
  const transport = links.create({
    ...identity,
    address,
    log: (_, message) => logger.debug(message),
  });
  return { identity, transport, address, peers, declares: declaredAddresses(config) };
}

/** With --peer-auto-tls the member keeps its key, and trusts only the peers whose keys it knows. */
function keyedLinks({ peerAutoTls, dataDir }: ServerConfig, logger: Logger) {
  if (peerAutoTls === null) return {};
  const known = { nameOf: hexId, keyOf: () => undefined, isExpected: () => false };
  return {
    sockets: new PeerKeys(memberDir(dataDir)).sockets(peerAutoTls, known, problem =>
      logger.warn(problem),
    ),
  };
}
