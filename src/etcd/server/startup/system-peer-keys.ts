// --peer-auto-tls: this replica's key, and the keys by which it knows the others (docs/adr/0025).
//
//     member/peer-key.pem    the key, with a self-signed certificate
//     member/known-peers     a line for each member that was met: its id, and the SHA-256 of its certificate

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../../../core/base/durable-files.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import {
  type KeyClaim,
  keyedSockets,
  type SocketLayer,
} from '../../../core/replica/system-transport.ts';
import { selfSigned } from '../../../core/tls/self-signed.ts';
import type { TlsLimits } from '../../../core/tls/settings.ts';
import { ConfigError } from '../config/config.ts';
import type { KnownPeers } from './known-peers.ts';

/** Members check only a certificate's hash, so its expiry does not matter. */
const VALID_YEARS = 20;
const LINE = /^(\d{1,16}) ((?:[0-9A-F]{2}:){31}[0-9A-F]{2})$/;

export class PeerKeys {
  readonly fingerprint: string;
  readonly #pem: string;
  readonly #knownFile: string;
  #known: ReadonlyMap<number, string>;

  /** The directory is locked by this process. Throws a ConfigError. */
  constructor(directory: string) {
    this.#pem = usable(join(directory, 'peer-key.pem'), ownKey);
    this.fingerprint = new X509Certificate(this.#pem).fingerprint256;
    this.#knownFile = join(directory, 'known-peers');
    this.#known = usable(this.#knownFile, readKnown);
  }

  sockets(
    limits: TlsLimits,
    cluster: KnownPeers,
    onProblem: (problem: string) => void,
  ): SocketLayer {
    return keyedSockets(
      { pem: this.#pem, limits },
      claim => this.verify(claim, cluster),
      onProblem,
    );
  }

  /** Verifies a peer's key. Returns the reason for rejecting it, or null to accept it. */
  verify(claim: KeyClaim, cluster: KnownPeers): string | null {
    const known = cluster.keyOf(claim.nodeId) ?? this.#known.get(claim.nodeId);
    if (known === claim.key) return null;
    const name = cluster.nameOf(claim.nodeId);
    if (known !== undefined) {
      return `claims to be ${name}, but its key differs from the recorded key of ${name}. If that member has lost its disk: member remove, then member add`;
    }
    if (!cluster.isExpected(claim))
      return `claims to be ${name}, which is not a member and has not been added`;
    return this.#remember(claim);
  }

  /** Persists the key before the peer is accepted, so that a restart can't allow a second first contact. */
  #remember({ nodeId, key }: KeyClaim): string | null {
    const known = new Map(this.#known).set(nodeId, key);
    try {
      writeDurably(
        systemHost,
        this.#knownFile,
        [...known].map(pair => `${pair.join(' ')}\n`).join(''),
      );
    } catch (error) {
      return `its key can't be saved: ${(error as Error).message}`;
    }
    this.#known = known;
    return null;
  }
}

/** Transport options for a process that only queries members. It presents a throwaway key and verifies none. */
export function queryOnlyLinks(limits: TlsLimits | null): { sockets?: SocketLayer } {
  if (limits === null) return {};
  return {
    sockets: keyedSockets(
      { pem: newKey(), limits },
      () => null,
      () => {},
    ),
  };
}

function newKey(): string {
  const { key, cert } = selfSigned(['kontiki-member'], VALID_YEARS);
  return key + cert;
}

function ownKey(file: string): string {
  if (!existsSync(file)) writeDurably(systemHost, file, newKey());
  const pem = readFileSync(file, 'utf8');
  if (new X509Certificate(pem).checkPrivateKey(createPrivateKey(pem))) return pem;
  throw new Error('the key does not belong to the certificate');
}

function readKnown(file: string): Map<number, string> {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').trim().split(/\r?\n/) : [];
  return new Map(
    lines.map((line, i) => {
      const [, id, key] = LINE.exec(line) ?? [];
      if (key === undefined) throw new Error(`line ${i + 1} is damaged`);
      return [Number(id), key];
    }),
  );
}

function usable<T>(file: string, read: (file: string) => T): T {
  try {
    return read(file);
  } catch (error) {
    throw new ConfigError(
      `--peer-auto-tls: can't use ${file} (${(error as Error).message}). Fix the file, or remove this member and add it again`,
    );
  }
}
