// Trust in an intermediate CA whose root is not in the CA file.
//
// OpenSSL accepts a chain only if it ends in a self-signed certificate, or in one that is explicitly marked as
// trusted (`openssl x509 -addtrust`). Node's `allowPartialTrustChain` would trust every intermediate CA in the file.

import { X509Certificate } from 'node:crypto';
import { der, oid, Tag } from './der.ts';
import { pemBlocks, toPem } from './pem.ts';

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';
const ANY_USAGE = '2.5.29.37.0';

/** The certificates in normalized PEM, in their order. Skips blocks that can't be parsed. */
export function certificatesIn(pem: string): X509Certificate[] {
  return parseBlocks(pem, '(?:X509 |TRUSTED )?CERTIFICATE');
}

/**
 * The value for Node's `ca` option: these PEM texts, preceded by a marked copy of each intermediate CA whose
 * issuer is not among them. OpenSSL keeps the first copy of a certificate.
 *
 * OpenSSL checks neither the dates nor the usages of a marked certificate. So an intermediate CA is marked only
 * while it is valid, and only for the usages that it has.
 */
export function trustedAuthorities(pems: readonly string[]): string[] {
  // A certificate that is marked already keeps its own mark.
  const all = pems.flatMap(pem => parseBlocks(pem, 'CERTIFICATE'));
  const lacksIssuer = (cert: X509Certificate) =>
    cert.subject !== cert.issuer && !all.some(other => cert.checkIssued(other));
  const anchors = all.filter(cert => cert.ca && lacksIssuer(cert) && isValidNow(cert));
  return [...anchors.flatMap(markAsTrusted), ...pems];
}

/** The next time at which one of the certificates becomes valid or expires; Infinity if there is none. */
export function nextValidityChangeMs(certificates: readonly X509Certificate[]): number {
  const times = certificates.flatMap(cert => [cert.validFrom, cert.validTo].map(Date.parse));
  return Math.min(...times.filter(ms => ms > Date.now()));
}

export function isValidNow({ validFrom, validTo }: X509Certificate): boolean {
  return Date.parse(validFrom) <= Date.now() && Date.now() < Date.parse(validTo);
}

function markAsTrusted(cert: X509Certificate): string[] {
  // Node's `keyUsage` holds the extended key usages, and is undefined without that extension.
  const own = (cert.keyUsage as string[] | undefined) ?? [ANY_USAGE];
  const usages = [SERVER_AUTH, CLIENT_AUTH].filter(
    usage => own.includes(usage) || own.includes(ANY_USAGE),
  );
  if (usages.length === 0) return [];
  const trust = der(Tag.sequence, der(Tag.sequence, ...usages.map(oid)));
  return [toPem('TRUSTED CERTIFICATE', Buffer.concat([cert.raw, trust]))];
}

function parseBlocks(pem: string, label: string): X509Certificate[] {
  return pemBlocks(pem, label).flatMap(block => {
    try {
      return [new X509Certificate(toPem('TRUSTED CERTIFICATE', block))];
    } catch {
      return [];
    }
  });
}
