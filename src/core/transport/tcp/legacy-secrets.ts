// Rolling upgrades of clusters whose secret file has a comment line.
//
// Earlier releases read every line of the file as a secret and dialed with the first, even if that was "# Ansible
// managed". Such a line is easy to guess, so it is accepted only while a peer that this node dialed needs it:
// the peer runs such a release, or the comment is the only line that the two files share.

import type { Socket } from 'node:net';
import type { Secrets, SharedKey } from '../../tls/secrets.ts';

/** The PSK identity hint by which a listener says that it ignores `#` lines in its secret file (0.4 and later). */
export const SKIPS_COMMENTS = 'kontiki-2';

/** A peer still needs the legacy keys for this long after its last connection. Then its need is tested again. */
const GRACE_MS = 60_000;
/** Beyond this number the address that was first dialed longest ago is forgotten. */
const ADDRESSES_MAX = 1024;
const UNKNOWN_SECRET = 'ERR_SSL_TLSV1_ALERT_UNKNOWN_PSK_IDENTITY';

class Peer {
  /** Open connections that show a need for the legacy keys. */
  open = 0;
  neededAtMs = Number.NEGATIVE_INFINITY;
  /** When the peer last rejected this node's secret. */
  rejectedAtMs = Number.NEGATIVE_INFINITY;
  /** The identity of the secret that the peer has proven to know. */
  proven: string | null = null;
  isLogged = false;
}

export interface SecretDial {
  /** The key for the listener that sent this hint. */
  keyFor(hint: string | null): SharedKey;
  /** Learns from the outcome of the handshake. */
  watch(socket: Socket): void;
}

export class LegacySecrets {
  readonly #secrets: () => Secrets;
  readonly #warn: (problem: string) => void;
  readonly #peers = new Map<string, Peer>();

  constructor(secrets: () => Secrets, warn: (problem: string) => void) {
    this.#secrets = secrets;
    this.#warn = warn;
  }

  /** The keys that an incoming connection may use now. */
  accepted(): readonly SharedKey[] {
    const { keys, legacyKeys } = this.#secrets();
    const needs = ({ open, neededAtMs }: Peer) => open > 0 || isRecent(neededAtMs);
    return [...this.#peers.values()].some(needs) ? [...keys, ...legacyKeys] : keys;
  }

  /** @param hasCluster False before this node has joined a cluster: a new cluster never forms on a comment. */
  dial(address: string, hasCluster: boolean): SecretDial {
    const { keys, legacyKeys } = this.#secrets();
    const secret = keys[0]!;
    const legacy = legacyKeys[0];
    if (legacy === undefined) return { keyFor: () => secret, watch() {} };
    const peer = this.#peerAt(address);
    const key = isRecent(peer.rejectedAtMs) ? legacy : secret;
    let isOld = false;
    const connected = (socket: Socket) => {
      if (key === secret) peer.proven = secret.identity;
      if (key === secret && !isOld) peer.neededAtMs = Number.NEGATIVE_INFINITY;
      else this.#needs(peer, socket);
      if (key === legacy) this.#logFallback(peer, address);
    };
    const rejected = () => {
      // A peer that has known the secret is not given the chance to downgrade the link.
      const fallsBack = key === secret && peer.proven !== secret.identity && (hasCluster || isOld);
      peer.rejectedAtMs = fallsBack ? performance.now() : Number.NEGATIVE_INFINITY;
      if (fallsBack) peer.neededAtMs = performance.now();
    };
    return {
      keyFor(hint) {
        isOld = hint !== SKIPS_COMMENTS;
        return key;
      },
      watch(socket) {
        socket.once('secureConnect', () => connected(socket));
        socket.once('error', ({ code }: NodeJS.ErrnoException) => {
          if (code === UNKNOWN_SECRET) rejected();
        });
      },
    };
  }

  #needs(peer: Peer, socket: Socket): void {
    peer.open += 1;
    socket.once('close', () => {
      peer.open -= 1;
      peer.neededAtMs = performance.now();
    });
  }

  #logFallback(peer: Peer, address: string): void {
    if (peer.isLogged) return;
    peer.isLogged = true;
    this.#warn(
      `${address} does not know this member's secret, so the link is protected only by a comment line of the secret file, which is easy to guess. Give all members the same secret`,
    );
  }

  #peerAt(address: string): Peer {
    const peer = this.#peers.get(address) ?? new Peer();
    this.#peers.set(address, peer);
    if (this.#peers.size > ADDRESSES_MAX) this.#peers.delete(this.#peers.keys().next().value!);
    return peer;
  }
}

function isRecent(atMs: number): boolean {
  return performance.now() - atMs < GRACE_MS;
}
