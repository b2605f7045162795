// Translates TLS handshake errors into messages that tell the operator what to check. OpenSSL's own messages name its
// internal functions.

const OTHER_AUTHORITY = 'its certificate is not signed by a CA that this side trusts';
const UNKNOWN_ISSUER =
  'its certificate is not signed by a CA that this side trusts, or it did not send an intermediate CA of its chain';
const OTHER_VERSION = 'the two sides have no TLS version in common';
const OTHER_SECRET =
  'it has another secret. To change a secret, first give all members both: docs/operate/security.md#members';
const NO_CIPHER =
  'the two sides have no common cipher. Does one use a secret, and the other a certificate? To switch, restart all members together: docs/operate/security.md#members';

/** Messages by error code, for problems that this side finds in the peer's certificate. */
const CODES: Readonly<Record<string, string>> = {
  UNABLE_TO_GET_ISSUER_CERT:
    'its certificate chain ends at a CA that is not trusted. Has an intermediate CA in the CA file expired?',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_ISSUER,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_ISSUER,
  SELF_SIGNED_CERT_IN_CHAIN: OTHER_AUTHORITY,
  DEPTH_ZERO_SELF_SIGNED_CERT: OTHER_AUTHORITY,
  CERT_HAS_EXPIRED: 'its certificate has expired, or that of one of its CAs',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet. Is a clock wrong?',
  INVALID_PURPOSE:
    'its certificate has the wrong key usage: servers need the usage serverAuth, clients clientAuth, and members both',
  CERT_SIGNATURE_FAILURE:
    'its certificate is signed by another CA that has the same name as the trusted one',
  CERT_REJECTED: 'the certificate of its CA does not allow this use: see its extended key usages',
  INVALID_CA: 'its certificate is signed by a certificate that is not a CA',
  PATH_LENGTH_EXCEEDED: 'its certificate chain is longer than one of its CAs allows',
  // Node has no code for the other results of OpenSSL's verification.
  UNSPECIFIED:
    'its certificate chain breaks a rule such as a name constraint or the minimum key size: "openssl verify" says which',
  ERR_TLS_HANDSHAKE_TIMEOUT: 'it did not finish the TLS handshake in time',
};

/** Messages by a fragment of OpenSSL's error text. An alert is a problem that the peer has found with this side. */
const MESSAGES: readonly (readonly [said: string, meant: string])[] = [
  ['psk identity not found', OTHER_SECRET],
  ['alert unknown psk identity', OTHER_SECRET],
  ['bad record mac', 'data was corrupted in transit, by a network fault or an attacker'],
  ['wrong version number', 'it does not speak TLS'],
  ['http request', 'it does not speak TLS'],
  [
    'before secure TLS connection',
    'it closed the connection during the TLS handshake. Is it running without a secret or certificates? Its log says why',
  ],
  ['packet length too long', 'it does not speak TLS'],
  ['peer did not return a certificate', 'it shows no certificate'],
  ['unsupported protocol', OTHER_VERSION],
  ['alert protocol version', OTHER_VERSION],
  ['no shared cipher', NO_CIPHER],
  ['alert handshake failure', NO_CIPHER],
  ['alert unknown ca', 'it does not trust the CA of the certificate of this side'],
  ['alert bad certificate', 'it does not accept the certificate of this side'],
  ['alert certificate expired', 'the certificate of this side has expired'],
  ['alert certificate revoked', 'the certificate of this side is revoked'],
  ['alert certificate required', 'it requires a certificate from this side'],
];

/** The error with which this side refuses the other one after the handshake. The message says why. */
export class TlsRefusal extends Error {}

/** The message for a TLS error; null if the error is unrelated to TLS, or is clear as it is. */
export function tlsProblem(error: unknown): string | null {
  if (error instanceof TlsRefusal) return error.message;
  const { code = '', message = '' } = (error ?? {}) as { code?: string; message?: string };
  const known = MESSAGES.find(([said]) => message.includes(said));
  return CODES[code] ?? known?.[1] ?? null;
}
