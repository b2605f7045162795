// The certificates that the other side of a connection has presented.

import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';

/** The other side's own certificate, then its issuers. Empty if it presented none. */
export function presentedCertificates(socket: TLSSocket, countMax: number): X509Certificate[] {
  const chain = new Set<DetailedPeerCertificate>();
  let next = socket.getPeerCertificate(true) as DetailedPeerCertificate | null | undefined;
  // A root is its own issuer.
  while (next?.raw !== undefined && !chain.has(next) && chain.size < countMax) {
    chain.add(next);
    next = next.issuerCertificate;
  }
  return [...chain].map(({ raw }) => new X509Certificate(raw));
}
