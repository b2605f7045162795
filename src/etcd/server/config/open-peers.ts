// Warns about unauthenticated peer ports. Without credentials, members trust any peer that speaks their protocol, so
// anyone who can reach the port can change all data.

import { isLoopback } from '../../../core/replica/peer-options.ts';
import { parseUrl, type ServerConfig } from './config.ts';

/** Returns no warning if peers are authenticated, all peer URLs are loopback, or --allow-insecure-peers is set. */
export function openPeersWarnings(config: ServerConfig): string[] {
  const { listenPeerUrls, memberProof, allowInsecurePeers } = config;
  if (config.peerAutoTls !== null) return [];
  if (allowInsecurePeers || memberProof.tls !== undefined || memberProof.secret !== undefined) {
    return [];
  }
  if (listenPeerUrls.every(url => isLoopback(parseUrl('listen-peer-urls', url).host))) return [];
  return [
    'peer connections are not authenticated: anyone who reaches --listen-peer-urls can change and destroy all data. Give all ' +
      'members --peer-auto-tls, the same --peer-secret-file, or certificates (--peer-cert-file); or pass --allow-insecure-peers ' +
      'if nobody else can reach the port',
  ];
}
