// Rule `data-kind`: keeps an empty node from opening while this machine is a member of a running cluster with the other flag.

import { join } from 'node:path';
import { invalid } from '../../core/base/check-options.ts';
import type { Log } from '../../core/base/log.ts';
import type { Answer } from '../../core/engine/wire/transport.ts';
import { type DiskMembers, idOfName } from '../entry/join/disk-members.ts';
import { diskSetUp, storedIdentity } from '../entry/join/open-disk.ts';
import type { AnyJoinOptions } from '../entry/join/options.ts';
import {
  MOVE_RECIPE,
  type OtherFolder,
  type PeerAnswer,
  runningCluster,
} from './decisions/data-kind.ts';
import { ownFolderOf } from './file/local-data.ts';
import { recordedIn } from './file/path-record.ts';
import { otherFolders, type Paths } from './folder/earlier-node.ts';

export interface PeerCheck {
  readonly paths: Paths;
  /** With the values of the environment, and the data directory that is about to open. */
  readonly options: AnyJoinOptions;
  readonly members: DiskMembers;
  readonly log: Log;
}

/**
 * Rejects if a new node's peers run the cluster whose data is in another launcher's folder nearby. A silent peer delays the
 * check by the transport's timeout for a handshake.
 */
export async function checkPeers(check: PeerCheck): Promise<void> {
  const { paths, options, members } = check;
  if (members.declared === null || (await storedIdentity(options.dataDir!))?.begun) return;
  const others = otherFolders(paths);
  if (others.length === 0) return;
  const { cluster } = recordedIn(ownFolderOf(paths.path));
  const running = runningCluster(others, cluster, await askAll(check, others));
  if (running === null) return;
  const { folder, address } = running;
  throw invalid(
    `this node would start empty, but ${folder} belongs to a member of a cluster with the other of --dir and --file-only, and that cluster still runs at ${address}. To stay in it, start this node with its earlier flags. To begin a new cluster, first stop all its nodes (${MOVE_RECIPE}). If that cluster has gained its folder under 0.13, move ${folder} away.`,
  );
}

/** With a secret, a peer answers only under the name of its own cluster, which the other folder's node may have stored. */
async function askAll(check: PeerCheck, others: readonly OtherFolder[]): Promise<PeerAnswer[]> {
  const stored = await Promise.all(others.map(({ path }) => storedIdentity(join(path, 'node'))));
  const ids = new Set([
    idOfName(check.options.name),
    ...stored.flatMap(one => one?.clusterId ?? []),
  ]);
  return (await Promise.all([...ids].map(id => askPeers(check, id)))).flat();
}

/** The transport only asks, and does not listen, so no peer takes this node for a new replica. */
async function askPeers(
  { options, members, log }: PeerCheck,
  clusterId: number,
): Promise<PeerAnswer[]> {
  const { self, declared } = members;
  const { transport } = (await diskSetUp(options, members)).settings;
  const links = transport.create({ clusterId, nodeId: self.id, address: self.address, log });
  const ask = async (address: string): Promise<PeerAnswer[]> => {
    const answer = await new Promise<Answer>(resolve => links.ask(address, resolve));
    return answer.problem === null ? [{ address, cluster: answer.introduction.cluster }] : [];
  };
  try {
    const peers = declared!.filter(({ id }) => id !== self.id);
    return (await Promise.all(peers.map(({ address }) => ask(address)))).flat();
  } finally {
    await links.close();
  }
}
