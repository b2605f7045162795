// A certificate that vouches for itself, for servers that nobody gave one. Node can check certificates but
// not write them, and the libraries that can bring a dozen packages and change global objects: for the one
// kind that is needed here, a page of DER is less to trust.

import {
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isIP, isIPv6 } from 'node:net';
import { join } from 'node:path';
import { der, field, oid, Tag, time } from './der.ts';

const YEAR_MS = 365 * 24 * 3600 * 1000;
/** A certificate that ends within this time is made again. */
const RENEWED_MS = 7 * 24 * 3600 * 1000;
/** Clocks of clients may be behind. */
const CLOCK_SKEW_MS = 3600 * 1000;

export interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** The pair in this directory; made when there is none that names these hosts and is valid for long. */
export function selfSignedFiles(
  dir: string,
  hosts: readonly string[],
  years: number,
): CertificateFiles {
  const files = { certFile: join(dir, 'cert.pem'), keyFile: join(dir, 'key.pem') };
  if (isUsable(files, hosts)) return files;
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  const { cert, key } = selfSigned(hosts, years);
  replace(files.keyFile, key);
  replace(files.certFile, cert);
  return files;
}

export function selfSigned(hosts: readonly string[], years: number): { cert: string; key: string } {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'der' });
  const from = Date.now() - CLOCK_SKEW_MS;
  const validity = [time(new Date(from)), time(new Date(from + years * YEAR_MS))];
  const name = der(
    Tag.sequence,
    der(Tag.set, der(Tag.sequence, oid('2.5.4.10'), der(Tag.utf8, Buffer.from('kontiki')))),
  );
  const algorithm = der(Tag.sequence, oid('1.2.840.10045.4.3.2')); // ECDSA with SHA-256
  const content = der(
    Tag.sequence,
    field(0, der(Tag.integer, Buffer.from([2]))), // version 3
    der(Tag.integer, Buffer.from([1]), randomBytes(15)),
    algorithm,
    name,
    der(Tag.sequence, ...validity),
    name,
    publicKey,
    field(3, der(Tag.sequence, usages(), alternativeNames(hosts))),
  );
  const signature = sign('sha256', content, privateKey);
  const whole = der(Tag.sequence, content, algorithm, der(Tag.bits, Buffer.from([0]), signature));
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
  return { cert: new X509Certificate(whole).toString(), key };
}

function extension(id: string, ...content: readonly Uint8Array[]): Buffer {
  return der(Tag.sequence, oid(id), der(Tag.bytes, der(Tag.sequence, ...content)));
}

/** For both ends of a connection. */
function usages(): Buffer {
  return extension('2.5.29.37', oid('1.3.6.1.5.5.7.3.1'), oid('1.3.6.1.5.5.7.3.2'));
}

function alternativeNames(hosts: readonly string[]): Buffer {
  const names = [...new Set(hosts)].map(host => {
    return isIP(host) === 0 ? der(0x82, Buffer.from(host)) : der(0x87, addressBytes(host));
  });
  return extension('2.5.29.17', ...names);
}

function addressBytes(address: string): Buffer {
  if (!isIPv6(address)) return Buffer.from(address.split('.').map(Number));
  // A URL has it in lower case, without an IPv4 part; `::` stands for the groups that are missing.
  const [head = '', tail] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const groups = (text: string) => (text === '' ? [] : text.split(':'));
  const [before, after] = [groups(head), groups(tail ?? '')];
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0');
  const hex = [...before, ...zeros, ...after].map(group => group.padStart(4, '0')).join('');
  return Buffer.from(hex, 'hex');
}

function isUsable({ certFile, keyFile }: CertificateFiles, hosts: readonly string[]): boolean {
  try {
    readFileSync(keyFile);
    const cert = new X509Certificate(readFileSync(certFile));
    const names = (host: string) => (isIP(host) === 0 ? cert.checkHost(host) : cert.checkIP(host));
    const endsInMs = Date.parse(cert.validTo) - Date.now();
    return endsInMs > RENEWED_MS && hosts.every(host => names(host) !== undefined);
  } catch {
    return false; // there is none, or none that can be read
  }
}

/** Never a part of a file, whenever the process ends. */
function replace(file: string, text: string): void {
  writeFileSync(`${file}.new`, text, { mode: 0o600 });
  renameSync(`${file}.new`, file);
}
