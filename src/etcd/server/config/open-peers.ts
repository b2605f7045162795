// Refuses unauthenticated peer ports. Without credentials, members trust any peer that speaks their protocol, so
// anyone who can reach the port can read and change all data, whatever users and roles the cluster has.

import { isLoopback } from '../../../core/replica/peer-options.ts';
import { ConfigError, parseUrl, type ServerConfig } from './config.ts';

/** Throws a ConfigError unless peers are authenticated, all peer URLs are loopback, or --allow-insecure-peers is set. */
export function refuseOpenPeers(config: ServerConfig): void {
  const { memberProof, peerAutoTls, allowInsecurePeers } = config;
  if (allowInsecurePeers || memberProof.tls || memberProof.secret || peerAutoTls) return;
  refuseRemote('listen-peer-urls', config.listenPeerUrls);
  // A port on loopback demands the private secret, which members that come through a proxy can't have.
  const hasOthers =
    config.initialCluster.includes(',') || config.initialClusterState === 'existing';
  if (hasOthers) refuseRemote('initial-advertise-peer-urls', config.initialAdvertisePeerUrls);
}

function refuseRemote(flag: string, urls: readonly string[]): void {
  const open = urls.find(url => !isLoopback(parseUrl(flag, url).host));
  if (open === undefined) return;
  throw new ConfigError(
    `--${flag}: anyone who reaches ${open} could read and change all data, without a password. Give all members the same --peer-secret-file, or certificates (--peer-cert-file, or with --config-file its peer-transport-security); a running cluster must be stopped for that. If only the members can reach the port, pass --allow-insecure-peers`,
  );
}
