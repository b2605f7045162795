// The options of peer connections, for code that opens no socket itself.

import type { TlsFiles, TlsLimits } from '../tls/settings.ts';

export type { Answer } from '../engine/wire/transport.ts';
export { isLoopback } from '../transport/address.ts';

/** Certificates of the members, in PEM. All files are read again when they change. */
export interface MemberTls extends TlsFiles, TlsLimits {
  /** The authority that signs the members' certificates, and no others. */
  readonly caFile: string;
}

/** How members authenticate each other. Must be the same on all of them. */
export interface MemberProof {
  /** Mutual TLS. Each certificate must name the host in its member's address. */
  readonly tls?: MemberTls;
  /**
   * A shared secret of 16 characters or more, such as the output of `openssl rand -hex 32`. A file may hold several,
   * one per line: the first is used and all are accepted, so that the secret can be rotated node by node. Lines that
   * begin with `#` are comments.
   */
  readonly secret?: string | { readonly file: string };
  /**
   * A name for this deployment, such as its namespace. Nodes with different scopes refuse each other, so a copy of the
   * data and credentials can't join the original. A running cluster can adopt a scope node by node.
   */
  readonly scope?: string;
}
