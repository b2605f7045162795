// The ways to protect peers and to authenticate clients, as flags and files.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Authority } from '../../support/certificates.ts';
import type { Door } from '../../support/json-calls.ts';

export const PEER_SECURITY = [
  'none',
  'secret',
  'certificates',
  'intermediate CA',
  'auto-TLS',
] as const;
export const CLIENT_AUTH = ['off', 'tokens', 'JWT', 'certificate name'] as const;
export type PeerSecurity = (typeof PEER_SECURITY)[number];
export type ClientAuth = (typeof CLIENT_AUTH)[number];

export interface PeerSetup {
  readonly scheme: 'http' | 'https';
  /** For `serve` and `recover`. */
  readonly flags: readonly string[];
}

export function peerSetup(kind: PeerSecurity, directory: string): PeerSetup {
  if (kind === 'none') return { scheme: 'http', flags: [] };
  if (kind === 'auto-TLS') return { scheme: 'https', flags: ['--peer-auto-tls'] };
  if (kind === 'secret') {
    const file = join(directory, 'peer-secret');
    writeFileSync(file, 'a secret of thirty-two characters\n');
    return { scheme: 'http', flags: ['--peer-secret-file', file] };
  }
  const root = new Authority(directory, 'peer-root');
  const issuer = kind === 'certificates' ? root : root.intermediate('peer-issuer');
  const { certFile, keyFile } = issuer.issue('peer', ['127.0.0.1']);
  const own = ['--peer-cert-file', certFile, '--peer-key-file', keyFile];
  return {
    scheme: 'https',
    flags: [...own, '--peer-trusted-ca-file', issuer.certFile],
  };
}

export interface ClientSetup {
  readonly serverFlags: readonly string[];
  /** The flags with which a command runs as root. */
  readonly rootFlags: readonly string[];
  /** Root's certificate, where that is its credential. */
  readonly tls?: Door['tls'];
}

export function clientSetup(kind: ClientAuth, directory: string): ClientSetup {
  if (kind === 'off') return { serverFlags: [], rootFlags: [] };
  const cheap = ['--bcrypt-cost', '4'];
  const rootFlags = ['--user', 'root:secret'];
  if (kind === 'tokens') return { serverFlags: cheap, rootFlags };
  if (kind === 'JWT') {
    const key = join(directory, 'jwt-key');
    writeFileSync(key, 'a key of at least thirty-two characters');
    const jwt = `--auth-token=jwt,sign-method=HS256,priv-key=${key}`;
    return { serverFlags: [...cheap, jwt], rootFlags };
  }
  const ca = new Authority(directory, 'client-ca');
  const server = ca.issue('server', ['127.0.0.1']);
  const root = ca.issue('root');
  const own = ['--cert-file', server.certFile, '--key-file', server.keyFile];
  return {
    serverFlags: [...cheap, ...own, '--trusted-ca-file', ca.certFile, '--client-cert-auth'],
    rootFlags: ['--cacert', ca.certFile, '--cert', root.certFile, '--key', root.keyFile],
    tls: {
      ca: readFileSync(ca.certFile),
      cert: readFileSync(root.certFile),
      key: readFileSync(root.keyFile),
    },
  };
}
