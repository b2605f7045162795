// Supports custom transports written for release 0.1, which only carry messages and can't ask which replica runs at an
// address. As in that release, their nodes are identified by node id alone, and bootstrap from `peers`.

import { invalid } from '../../../core/base/check-options.ts';
import type { NodeId } from '../../../core/raft/types.ts';
import type { ReplicaParts } from '../../../core/replica/replica.ts';
import type { GuardedTransport } from '../../../core/transport/transport.ts';
import { derivedBirth } from '../../../core/wire/derived-identity.ts';

const WARNING =
  'this transport has no guard() and ask(), so a node that lost its data is not recognised and could vote twice. ' +
  'Remove such a node, and add it under a new id.';

/** Adapts the replica's parts to a transport without guard() and ask(). Returns them unchanged for other transports. */
export function adaptToTransport(parts: ReplicaParts): ReplicaParts {
  const { transport, driver, peers, join, store, log } = parts;
  if (typeof transport.guard === 'function') return parts;
  if (parts.restores === true || parts.refusesEmpty === true || parts.imports !== undefined) {
    throw invalid(
      "this transport has no guard() and ask(), so a node can't find out whether its peers are empty. Set backups.restore to false, and leave out refuseEmptyCluster and importFrom.",
    );
  }
  log('warn', WARNING);
  const initialConfig = { ...driver.initialConfig, voters: join ? [] : peers.map(({ id }) => id) };
  const birthOf = (node: NodeId): number => derivedBirth(store.identity.clusterId, node);
  return {
    ...parts,
    driver: { ...driver, initialConfig },
    transport: withStubbedGuard(parts),
    birthOf,
  };
}

function withStubbedGuard({ transport, peers, driver, clock }: ReplicaParts): GuardedTransport {
  const others = peers.filter(({ id }) => id !== driver.raft.id);
  return {
    start: events => transport.start(events),
    // A joining node knows no members yet, but must be able to answer its leader.
    setPeers: members => transport.setPeers(members.length > 0 ? members : others),
    send: messages => transport.send(messages),
    links: () => transport.links(),
    close: () => transport.close(),
    isUp: () => true,
    guard() {},
    ask(_, answered) {
      clock.after(0, () => answered({ problem: 'this transport has no ask() method' }));
    },
  };
}
