// The settings of createNode() that stand for a plan of joinCluster({ dataDir }), without I/O.

import { LIBRARY_WORDING, type Wording } from '../../../core/base/advice/wording.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { NamedMembers } from '../../node/open/open-node.ts';
import { type DiskMembers, idOfName, memberAt } from './disk-members.ts';

/** The options that say who the node is, and how it returns after a loss of its data. */
export function memberOptionsOf(service: string, { self, declared }: DiskMembers) {
  const peers = Object.fromEntries((declared ?? [self]).map(({ id, address }) => [id, address]));
  const hasPeers = declared !== null;
  return {
    id: self.id,
    name: self.name,
    peers,
    clusterId: idOfName(service),
    rejoin: hasPeers,
    autoRepair: hasPeers,
  };
}

/**
 * The members' names for a node with a data directory.
 * @param addressOf Finds a member that the list does not have, as during a resize.
 */
export function namedMembersOf(
  { self, declared }: DiskMembers,
  addressOf: (id: NodeId) => string | undefined = () => undefined,
): NamedMembers {
  const nameOf = (id: NodeId): string => {
    const known = (declared ?? [self]).find(member => member.id === id);
    const address = known === undefined ? addressOf(id) : undefined;
    return known?.name ?? (address ? memberAt(address).name : LIBRARY_WORDING.nameOf(id));
  };
  const words: Wording = {
    ...LIBRARY_WORDING,
    nameOf,
    list: 'KONTIKI_PEERS',
    add: id => `List ${nameOf(id)} in KONTIKI_PEERS on all members`,
    afterRemoval: 'It joins again when it is started with a KONTIKI_PEERS that the cluster follows',
    rejoining: 'start the process again',
    refuseEmpty: 'KONTIKI_REFUSE_EMPTY_CLUSTER=true',
    recovery: '`kontiki recover` or KONTIKI_RECOVER_FROM',
    restoreFrom: id => `KONTIKI_RESTORE_FROM=${id}`,
    ignoreClusters: clusters => `KONTIKI_BACKUP_IGNORE_CLUSTERS=${clusters.join(',')}`,
    rehearsal: 'KONTIKI_REHEARSAL=true',
    token: '`name`',
  };
  return { declares: declared?.map(({ address }) => address), words, recipe: { self, declared } };
}
