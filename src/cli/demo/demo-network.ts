// The demo's partitions. They wrap the host that the demo gives its servers, so a server has no way to cause one.

import { NO_NODE, type NodeId } from '../../core/engine/raft/types.ts';
import type { TransportKind } from '../../core/replica/kinds.ts';
import type { ServerHost } from '../../etcd/server/startup/host.ts';
import { systemServerHost } from '../../etcd/server/system-host.ts';

export class DemoNetwork {
  /** These nodes exchange messages only with each other. The connections to the others stay open, but lose every message. */
  readonly cutOff = new Set<NodeId>();
  /** The node that exchanges no messages, because it is frozen. Its connections stay open too. */
  silent: NodeId = NO_NODE;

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

  #reaches(from: NodeId, to: NodeId): boolean {
    if (from === this.silent || to === this.silent) return false;
    return this.cutOff.has(from) === this.cutOff.has(to);
  }

  #partitioned(kind: TransportKind): TransportKind {
    return {
      create: request => {
        const transport = kind.create(request);
        const send = transport.send.bind(transport);
        transport.send = messages =>
          send(messages.filter(({ to }) => this.#reaches(request.nodeId, to)));
        return transport;
      },
    };
  }
}
