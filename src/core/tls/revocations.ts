// The revocation check, made after the handshake. Node's own check demands a list from every CA of the chain,
// up to a self-signed root, and reads only the first list of a file.

import type { X509Certificate } from 'node:crypto';
import { listingOf, type RevocationList } from './revocation-list.ts';

/** The length of the longest certificate chain that is accepted. */
export const CHAIN_LENGTH_MAX = 16;

export class Revocations {
  readonly #lists: readonly RevocationList[];
  readonly #authorities: readonly X509Certificate[];
  readonly #warn: (problem: string) => void;
  /** CAs without a list that were logged. */
  readonly #unlisted = new Set<string>();

  constructor(
    lists: readonly RevocationList[],
    authorities: readonly X509Certificate[],
    warn: (problem: string) => void,
  ) {
    this.#lists = lists;
    this.#authorities = authorities;
    this.#warn = warn;
  }

  /** Why the other side is refused, or null. `presented` begins with its own certificate. */
  refusal(presented: readonly X509Certificate[]): string | null {
    const chain = this.#verifiedChain(presented);
    if (!chain.some(cert => this.#authorities.some(({ raw }) => raw.equals(cert.raw)))) {
      return 'its certificate chain can not be followed to a trusted CA to check for revocations';
    }
    for (const [depth, cert] of chain.entries()) {
      const problem = this.#problemOf(cert, chain[depth + 1], depth === 0);
      if (problem !== null) return problem;
    }
    return null;
  }

  /** Checks each signature, or a forged copy of a revoked CA's certificate could stand in for the real one. */
  #verifiedChain(presented: readonly X509Certificate[]): X509Certificate[] {
    const candidates = [...this.#authorities, ...presented];
    const chain = presented.slice(0, 1);
    for (const cert of chain) {
      const issuer = candidates.find(one => cert.checkIssued(one) && cert.verify(one.publicKey));
      if (issuer === undefined || issuer.raw.equals(cert.raw)) break;
      if (chain.push(issuer) === CHAIN_LENGTH_MAX) break;
    }
    return chain;
  }

  /** `ca` is undefined at the end of the chain. */
  #problemOf(cert: X509Certificate, ca: X509Certificate | undefined, isLeaf: boolean) {
    const { issuer, serial } = listingOf(cert);
    const named = this.#lists.filter(list => list.issuer === issuer);
    const caName = oneLine(cert.issuer);
    if (named.length === 0) {
      if (isLeaf) this.#warnOfMissingList(caName);
      return null;
    }
    const lists = ca === undefined ? named : named.filter(list => list.isSignedBy(ca));
    if (lists.length === 0) return `the revocation list of ${caName} is not signed by that CA`;
    if (lists.some(list => list.has(serial))) {
      return isLeaf
        ? `its certificate is revoked (serial number ${cert.serialNumber})`
        : `the certificate of its CA ${oneLine(cert.subject)} is revoked`;
    }
    if (lists.some(list => Date.now() < list.expiresAtMs)) return null;
    return `the revocation list of ${caName} has expired: replace it with a current one`;
  }

  #warnOfMissingList(caName: string): void {
    if (this.#unlisted.has(caName)) return;
    this.#unlisted.add(caName);
    this.#warn(`has no revocation list of ${caName}, so no certificate of that CA is revoked`);
  }
}

/**
 * Formats a distinguished name as one quoted line. Node gives a distinguished name with one attribute per line and control
 * characters escaped.
 */
export function oneLine(name: string | undefined): string {
  return `"${(name ?? '').replaceAll('\n', ', ')}"`;
}
