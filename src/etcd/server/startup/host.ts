// Everything that a server takes from its machine. system-host.ts is the real one, and the simulator has its own.

import type { TransportKind } from '../../../core/replica/kinds.ts';
import type { MemberProof } from '../../../core/replica/peer-options.ts';
import type { TlsLimits } from '../../../core/tls/settings.ts';
import type { DataHost } from '../backup/host.ts';
import type { ServerConfig } from '../config/config.ts';
import type { Logger } from '../config/logger.ts';
import type { KnownPeers } from './known-peers.ts';

export interface ServerHost extends DataHost {
  readonly peers: PeerHost;
}

export interface PeerHost {
  /** Throws if the files of the credentials can't be used. */
  check(proof: MemberProof): void;
  /** For a process that only queries members. */
  queryLinks(proof: MemberProof, autoTls: TlsLimits | null): TransportKind;
  /** The data directory must be locked. Throws a ConfigError. */
  open(config: ServerConfig, logger: Logger): PeerCredentials;
}

export interface PeerCredentials {
  /** With --peer-auto-tls: the hash of this replica's certificate. */
  readonly key: string | undefined;
  links(known: KnownPeers): TransportKind;
}
