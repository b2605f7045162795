// Members that have no proof of each other trust any peer that speaks their protocol. Where only they can reach their
// ports that is as good as any; elsewhere a stranger can change all data, so the operator hears of it.

import { isLoopback } from '../../replica/system-transport.ts';
import { parseUrl, type ServerConfig } from '../config/config.ts';

/** Nothing when only members can get in, or the operator says so with --allow-insecure-peers. */
export function openPeersWarnings(config: ServerConfig): string[] {
  const { listenPeerUrls, memberProof, allowInsecurePeers } = config;
  if (config.peerAutoTls !== null) return [];
  if (allowInsecurePeers || memberProof.tls !== undefined || memberProof.secret !== undefined) {
    return [];
  }
  if (listenPeerUrls.every(url => isLoopback(parseUrl('listen-peer-urls', url).host))) return [];
  return [
    'members have no protection: whoever reaches --listen-peer-urls can change and destroy all data. Give all of ' +
      'them --peer-auto-tls, the same --peer-secret-file, or certificates (--peer-cert-file); or say with --allow-insecure-peers ' +
      'that nobody else can reach it',
  ];
}
