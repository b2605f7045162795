// recoverCluster(): the library's disaster recovery from a single member after quorum is lost.

import { randomId } from '../base/clock.ts';
import { logTo } from '../base/log.ts';
import type { MembershipVersion } from '../members/address-book.ts';
import { startError } from '../replica/driver/errors.ts';
import { type AcceptLoss, forceNewCluster, newestVersion } from '../replica/lost-quorum.ts';
import { configsIn } from '../replica/members/stored-configs.ts';
import { LIBRARY_WORDING } from '../replica/members/texts.ts';
import { peerList } from '../replica/settings.ts';
import type { LogStore } from '../storage/log-store.ts';
import { readImage, takeNames } from './machine/machine-image.ts';
import type { AnyStateMachine } from './machine/state-machine.ts';
import type { OpenOptions } from './open-node.ts';

/** The same options as for createNode(). The node must be stopped. */
export interface RecoverOptions
  extends Pick<OpenOptions<AnyStateMachine>, 'id' | 'peers' | 'storage' | 'transport' | 'logger'> {
  /**
   * Proceeds even if a process runs at another member's address. Risks split brain: both clusters may accept writes.
   */
  readonly acceptSecondCluster?: boolean;
}

/**
 * Turns one member's data into a new single-node cluster if `accept` agrees, and resolves to whether it did. Refuses
 * while a majority answers with data, or while a process that may hold data runs at another member's address.
 * Afterwards, start the node as usual. Former members rejoin when they start with empty directories, and are rejected
 * if they start with their old data.
 */
export async function recoverCluster(
  options: RecoverOptions,
  accept: AcceptLoss,
): Promise<boolean> {
  const { id, peers, storage, transport, logger, acceptSecondCluster = false } = options;
  const settings = new Map(peerList(peers, id).map(peer => [peer.id, peer.address]));
  const log = logTo(logger);
  const request = { trailingEntries: Number.MAX_SAFE_INTEGER, log };
  const store = await storage
    // An empty directory is refused below, but opening it writes an identity, which needs a replica id (`birth`).
    .open({ clusterId: 0, nodeId: id, birth: randomId(Math.random) }, request)
    .catch(error => Promise.reject(startError(error)));
  const page = await storedPage(store).catch(async error => {
    await store.close();
    throw startError(error);
  });
  const identity = { ...store.identity, address: settings.get(id)!, log };
  const links = transport.create(identity);
  const words = { nameOf: LIBRARY_WORDING.nameOf, force: '`acceptSecondCluster: true`' };
  const choices = { acceptSecondCluster, random: Math.random };
  return forceNewCluster(
    { store, transport: links, membership: page, settings, ...choices, ...words },
    accept,
  );
}

/** Reads the membership from the member's data. The `peers` option may be out of date, or list only this node. */
async function storedPage(store: LogStore): Promise<MembershipVersion> {
  const { newestSnapshot: meta } = store;
  const reader = meta === null ? null : await store.openSnapshot(meta);
  if (reader === null) return newestVersion(store, configsIn(store, { bookkeeping: () => [] }));
  try {
    const { names } = await takeNames(readImage(reader.content()));
    const bookkeeping = (name: string) => [...names].filter(([known]) => known === name);
    return newestVersion(store, configsIn(store, { bookkeeping }));
  } finally {
    await reader.close();
  }
}
