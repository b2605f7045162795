// The demo's partitions. They wrap the host that the demo gives its servers, so a server has no way to cause one.

import type { NodeId } from '../../core/raft/types.ts';
import type { TransportKind } from '../../core/replica/kinds.ts';
import type { ServerHost } from '../../etcd/server/host.ts';
import { systemServerHost } from '../../etcd/server/system-host.ts';

export class DemoNetwork {
  /** These nodes exchange messages only with each other. The connections to the others stay open, but lose every message. */
  readonly cutOff = new Set<NodeId>();

  readonly host: ServerHost = {
    ...systemServerHost,
    peers: {
      ...systemServerHost.peers,
      open: (config, logger) => {
        const peers = systemServerHost.peers.open(config, logger);
        return { key: peers.key, links: known => this.#partitioned(peers.links(known)) };
      },
    },
  };

  #partitioned(kind: TransportKind): TransportKind {
    return {
      create: request => {
        const transport = kind.create(request);
        const send = transport.send.bind(transport);
        const reaches = (peer: NodeId) => this.cutOff.has(peer) === this.cutOff.has(request.nodeId);
        transport.send = messages => send(messages.filter(({ to }) => reaches(to)));
        return transport;
      },
    };
  }
}
