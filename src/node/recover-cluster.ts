// recoverCluster(): the library's way to go on from one member after a lost quorum.

import { randomId } from '../base/clock.ts';
import { logTo } from '../base/log.ts';
import type { Page } from '../members/address-book.ts';
import { startError } from '../replica/driver/errors.ts';
import { type Accept, goOnAlone, newestPage } from '../replica/lost-quorum.ts';
import { configsIn } from '../replica/members/stored-configs.ts';
import { API_WORDS } from '../replica/members/texts.ts';
import { peerList } from '../replica/settings.ts';
import type { LogStore } from '../storage/log-store.ts';
import { readImage, takeNames } from './machine/machine-image.ts';
import type { AnyStateMachine } from './machine/state-machine.ts';
import type { OpenOptions } from './open-node.ts';

/** As for createNode(); the node must not run. */
export interface RecoverOptions
  extends Pick<OpenOptions<AnyStateMachine>, 'id' | 'peers' | 'storage' | 'transport' | 'logger'> {
  /** Goes on although a process runs at another member's address: both clusters may accept writes. */
  readonly acceptSecondCluster?: boolean;
}

/**
 * Makes the data of one member a new cluster of one, if `accept` agrees; resolves to whether it did. Refuses while a
 * majority answers with data, and while a process that may hold data runs at another member's address. Start the node
 * as usual afterwards. The former members get their places back when they come with empty directories, and are turned
 * away with their old ones.
 */
export async function recoverCluster(options: RecoverOptions, accept: Accept): Promise<boolean> {
  const { id, peers, storage, transport, logger, acceptSecondCluster = false } = options;
  const settings = new Map(peerList(peers, id).map(peer => [peer.id, peer.address]));
  const log = logTo(logger);
  const request = { trailingEntries: Number.MAX_SAFE_INTEGER, log };
  const store = await storage
    // An empty directory is refused below, but opening it writes an identity, which needs a birth.
    .open({ clusterId: 0, nodeId: id, birth: randomId(Math.random) }, request)
    .catch(error => Promise.reject(startError(error)));
  const page = await storedPage(store).catch(async error => {
    await store.close();
    throw startError(error);
  });
  const identity = { ...store.identity, address: settings.get(id)!, log };
  const links = transport.create(identity);
  const words = { nameOf: API_WORDS.nameOf, force: '`acceptSecondCluster: true`' };
  const choices = { acceptSecondCluster, random: Math.random };
  return goOnAlone({ store, transport: links, page, settings, ...choices, ...words }, accept);
}

/** The address book in the member's data. The settings may be out of date, or name this node alone. */
async function storedPage(store: LogStore): Promise<Page> {
  const { newestSnapshot: meta } = store;
  const reader = meta === null ? null : await store.openSnapshot(meta);
  if (reader === null) return newestPage(store, configsIn(store, { bookkeeping: () => [] }));
  try {
    const { names } = await takeNames(readImage(reader.content()));
    const bookkeeping = (name: string) => [...names].filter(([known]) => known === name);
    return newestPage(store, configsIn(store, { bookkeeping }));
  } finally {
    await reader.close();
  }
}
