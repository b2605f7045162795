// Creates a self-signed certificate for a server that was given none. Node can verify certificates but not create them,
// and the libraries that can add a dozen dependencies and patch global objects. For the one kind needed here, a page of
// DER encoding is the smaller risk.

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
/** A certificate that expires within this time is replaced. */
const RENEWED_MS = 7 * 24 * 3600 * 1000;
/** Clocks of clients may be behind. */
const CLOCK_SKEW_MS = 3600 * 1000;

export interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** The certificate and key in this directory. Creates them if they are missing, lack a host, or expire soon. */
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
  // Of several trusted certificates with one name, OpenSSL tries only the first. So each gets an organizational unit of its own.
  const unit = randomBytes(8).toString('hex');
  const name = der(Tag.sequence, attribute('2.5.4.10', 'kontiki'), attribute('2.5.4.11', unit));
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

function attribute(id: string, text: string): Buffer {
  return der(Tag.set, der(Tag.sequence, oid(id), der(Tag.utf8, Buffer.from(text))));
}

function extension(id: string, ...content: readonly Uint8Array[]): Buffer {
  return der(Tag.sequence, oid(id), der(Tag.bytes, der(Tag.sequence, ...content)));
}

/** The extended key usages serverAuth and clientAuth. */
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
  // The URL parser normalizes the address to hex groups, without an IPv4 part. `::` stands for groups of zeros.
  const [head = '', tail] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const groups = (text: string) => (text === '' ? [] : text.split(':'));
  const before = groups(head);
  const after = groups(tail ?? '');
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

/** Replaces the file atomically, so that a crash never leaves a partial one. */
function replace(file: string, text: string): void {
  writeFileSync(`${file}.new`, text, { mode: 0o600 });
  renameSync(`${file}.new`, file);
}
