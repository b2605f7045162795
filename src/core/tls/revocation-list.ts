// One certificate revocation list (RFC 5280, section 5), and the parser for a file of them.

import { constants, verify, type X509Certificate } from 'node:crypto';
import { Tag } from './der.ts';
import { type DerValue, readName, readSequence, readTime, readValues } from './der-reader.ts';
import { normalizePem, pemBlocks } from './pem.ts';

/** Null is for Ed25519 and Ed448, which take no separate digest. */
const DIGESTS = ['sha256', 'sha384', 'sha512', 'sha224', 'sha1', null];
const PADDINGS = [{}, { padding: constants.RSA_PKCS1_PSS_PADDING }];

export class RevocationList {
  /** The issuer's distinguished name, normalized by readName(). */
  readonly issuer: string;
  readonly expiresAtMs: number;
  readonly #serials: ReadonlySet<string>;
  readonly #signed: Buffer;
  readonly #signature: Buffer;
  /** Cached results of isSignedBy(), keyed by the fingerprint of the CA's certificate. */
  readonly #verified = new Map<string, boolean>();

  /** Throws if the value is not a revocation list. */
  constructor(list: DerValue | undefined) {
    const [body, , signature] = readSequence(list);
    const fields = readSequence(body);
    const hasVersion = fields[0]?.tag === Tag.integer;
    const [, issuer, thisUpdate, ...optional] = fields.slice(hasVersion ? 1 : 0);
    if (readTime(thisUpdate) === null || signature?.tag !== Tag.bits) {
      throw new Error('it has another structure');
    }
    const entries = optional.filter(({ tag }) => tag === Tag.sequence).flatMap(readSequence);
    this.issuer = readName(issuer);
    this.expiresAtMs = readTime(optional[0]) ?? Number.POSITIVE_INFINITY;
    this.#serials = new Set(entries.map(entry => serialOf(readSequence(entry)[0])));
    this.#signed = body!.encoded;
    this.#signature = signature.content.subarray(1);
  }

  has(serial: string): boolean {
    return this.#serials.has(serial);
  }

  isSignedBy({ fingerprint256, publicKey: key }: X509Certificate): boolean {
    const verifies = (digest: string | null, padding: object) => {
      try {
        return verify(digest, this.#signed, { key, ...padding }, this.#signature);
      } catch {
        return false; // this type of key does not go with the digest or the padding
      }
    };
    const isSigned =
      this.#verified.get(fingerprint256) ??
      PADDINGS.some(padding => DIGESTS.some(digest => verifies(digest, padding)));
    this.#verified.set(fingerprint256, isSigned);
    return isSigned;
  }
}

/** Parses one or more lists in PEM or DER. Throws if there is none, or if one is damaged. */
export function parseRevocationLists(file: Buffer): RevocationList[] {
  const pem = normalizePem(file);
  const begun = pem.split('-----BEGIN X509 CRL-----').length - 1;
  const blocks = begun === 0 && file[0] === Tag.sequence ? [file] : pemBlocks(pem, 'X509 CRL');
  if (blocks.length < begun) throw new Error('a PEM block is cut short');
  const lists = blocks.flatMap(readValues).map(value => new RevocationList(value));
  if (lists.length === 0) throw new Error('it is neither PEM with "X509 CRL" nor DER');
  return lists;
}

/** The issuer and serial number under which a list would name this certificate. */
export function listingOf(cert: X509Certificate): { issuer: string; serial: string } {
  const fields = readSequence(readSequence(readValues(cert.raw)[0])[0]);
  const hasVersion = fields[0]?.tag !== Tag.integer;
  const [serial, , issuer] = fields.slice(hasVersion ? 1 : 0);
  return { issuer: readName(issuer), serial: serialOf(serial) };
}

function serialOf(value: DerValue | undefined): string {
  if (value?.tag !== Tag.integer) throw new Error('a serial number is missing');
  return value.content.toString('hex');
}
