// Translates a replica's request for a transport into the options of its links.

import type { Log, LogLevel } from '../base/log.ts';
import type { LinkEvent } from '../engine/wire/transport.ts';
import type { LinkOptions } from '../transport/tcp/transport.ts';
import type { TransportRequest } from './kinds.ts';

export function linkOptions(request: TransportRequest): Omit<LinkOptions, 'listen'> {
  const { clusterId, nodeId, nameOf = String, pingMs, handshakeMs } = request;
  return {
    clusterId,
    nodeId,
    nameOf,
    log: linkLog(request.log, request.peerLogLevel),
    limits: {
      ...(pingMs !== undefined && { pingIntervalMs: pingMs }),
      ...(handshakeMs !== undefined && { handshakeTimeoutMs: handshakeMs }),
    },
  };
}

export function linkLog(log: Log, peerLogLevel: LogLevel | undefined): (event: LinkEvent) => void {
  return ({ code, message }) => {
    if (peerLogLevel !== undefined && code.startsWith('PEER_')) return log(peerLogLevel, message);
    const good = code === 'LISTENING' || code === 'PEER_CONNECTED';
    log(good ? 'info' : 'warn', message);
  };
}
