// --auto-repair: opens the member, and has it replaced by its cluster first if its data is damaged (replica/repair.ts).
// With --auto-members, a removed member likewise waits to be added again.

import type { Clock } from '../../base/clock.ts';
import {
  openWithRejoin,
  openWithRepair,
  type RepairLinks,
  type RepairParts,
} from '../../replica/repair.ts';
import { fileStorage } from '../../replica/system-storage.ts';
import { tcpLinks } from '../../replica/system-transport.ts';
import { peerAddress, type ServerConfig } from '../config/config.ts';
import { hexId } from '../config/identity.ts';
import type { Logger } from '../config/logger.ts';
import { declaredAddresses } from './auto-members.ts';
import { findIdentity } from './bootstrap.ts';
import { memberDir } from './data-dir.ts';
import { type OpenMember, openMember, ownAddress, resolveInitialCluster } from './open-member.ts';
import { PeerKeys } from './peer-keys.ts';

export interface OpenOptions {
  /** Ends the wait for a repair, or for being added again. */
  readonly signal?: AbortSignal;
  /** This process has served as a member before, and was removed. */
  readonly hasServed?: boolean;
}

export function openOrRepair(
  config: ServerConfig,
  logger: Logger,
  clock: Clock,
  { signal, hasServed = false }: OpenOptions,
): Promise<OpenMember> {
  const open = () => openMember(config, logger, clock);
  const parts: RepairParts = {
    clock,
    signal,
    random: Math.random,
    log: (level, message) => logger[level](message),
    openDamaged: () => fileStorage(memberDir(config.dataDir)).openDamaged!(),
    connect: stored => connect(config, logger, stored),
  };
  const openIntact = config.autoRepair ? () => openWithRepair(open, parts) : open;
  return config.autoMembers ? openWithRejoin(openIntact, parts, hasServed) : openIntact();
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
