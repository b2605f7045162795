// Builds the server's peer transport over TCP from its configuration.

import { tcpLinks, tcpTransport } from '../../../core/replica/system-transport.ts';
import { peerAddress, type ServerConfig } from '../config/config.ts';
import type { Logger } from '../config/logger.ts';
import { memberDir } from '../files/data-dir.ts';
import type { PeerCredentials, PeerHost } from './host.ts';
import { PeerKeys, queryOnlyLinks } from './system-peer-keys.ts';

export const systemPeers: PeerHost = {
  check: proof => void tcpTransport(proof),
  queryLinks: (proof, autoTls) => tcpLinks(proof, queryOnlyLinks(autoTls)),
  open,
};

function open(config: ServerConfig, logger: Logger): PeerCredentials {
  const keys = config.peerAutoTls && new PeerKeys(memberDir(config.dataDir));
  const [listen, ...alsoListen] = config.listenPeerUrls.map(peerAddress) as [string, ...string[]];
  const allowInsecurePeers = config.allowInsecurePeers || Boolean(keys);
  const options = { listen, allowInsecurePeers, ...config.memberProof };
  return {
    key: keys?.fingerprint,
    links(known) {
      const sockets = keys?.sockets(config.peerAutoTls!, known, problem => logger.warn(problem));
      return tcpLinks(options, { alsoListen, ...known.aliases, ...(sockets && { sockets }) });
    },
  };
}
