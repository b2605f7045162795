// Certificates, keys and revocation lists from files, ready for connections.

import { constants, createPrivateKey, type X509Certificate } from 'node:crypto';
import {
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls';
import { nameRefusal } from './allowed-names.ts';
import { normalizePem } from './pem.ts';
import { presentedCertificates } from './presented.ts';
import { Reloadable, TlsFileError } from './reloadable.ts';
import { parseRevocationLists } from './revocation-list.ts';
import { CHAIN_LENGTH_MAX, oneLine, Revocations } from './revocations.ts';
import type { AllowedNames, TlsFiles, TlsLimits } from './settings.ts';
import { certificatesIn, isValidNow, nextValidityChangeMs, trustedAuthorities } from './trust.ts';

export interface Credentials {
  readonly options: SecureContextOptions;
  /** The secure context created from `options`. */
  readonly context: SecureContext;
  /** At this time a CA becomes valid or expires, which changes `options`. */
  readonly staleAtMs: number;
  /** Checks revocations and allowed names once OpenSSL has verified the chain. Returns why it refuses, or null. */
  refusal(socket: TLSSocket): string | null;
}

type Warn = (problem: string) => void;

/** `warn` gets the problems that an operator should fix. Throws a TlsFileError. */
export function credentialsIn(
  files: TlsFiles,
  limits: TlsLimits,
  warn: Warn,
): Reloadable<Credentials> {
  const { certFile, keyFile, caFile, crlFile } = files;
  const make = (content: readonly Buffer[]): Credentials => {
    const [cert, key, ca] = content.slice(0, 3).map(normalizePem) as [string, string, string];
    const [own] = readCertificates(certFile, cert);
    const authorities = caFile === undefined ? [] : readCertificates(caFile, ca);
    const revocations =
      crlFile === undefined ? null : readRevocations(crlFile, content[3]!, authorities, warn);
    const options = {
      ...limits,
      cert,
      key,
      ...(caFile !== undefined && { ca: trustedAuthorities([ca]) }),
      // A resumed session skips the check of expiry, and has lost the chain that the revocation check needs.
      ...((caFile ?? crlFile) !== undefined && { secureOptions: constants.SSL_OP_NO_TICKET }),
    };
    checkKey(files, own!, key);
    const context = attempt(`${certFile} can't be used`, () => createSecureContext(options));
    if (Date.parse(own!.validTo) < Date.now())
      warn(`${certFile} is not valid since ${own!.validTo}`);
    for (const { subject, validFrom, validTo } of authorities.filter(one => !isValidNow(one))) {
      warn(`the CA ${oneLine(subject)} in ${caFile} is valid only from ${validFrom} to ${validTo}`);
    }
    const refusal = (socket: TLSSocket) => refusalOf(socket, files, revocations);
    return { options, context, staleAtMs: nextValidityChangeMs(authorities), refusal };
  };
  const isStale = ({ staleAtMs }: Credentials) => Date.now() >= staleAtMs;
  return new Reloadable([certFile, keyFile, caFile, crlFile], make, warn, isStale);
}

function refusalOf(socket: TLSSocket, allowed: AllowedNames, revocations: Revocations | null) {
  if (!revocations && !allowed.allowedCommonNames && !allowed.allowedHostnames) return null;
  try {
    const presented = presentedCertificates(socket, revocations ? CHAIN_LENGTH_MAX : 1);
    if (presented[0] === undefined) return 'it shows no certificate';
    return nameRefusal(presented[0], allowed) ?? revocations?.refusal(presented) ?? null;
  } catch (error) {
    return `its certificate can't be checked: ${(error as Error).message}`;
  }
}

/** Throws if the file has no certificate. OpenSSL would accept such a CA file, and then reject every peer. */
function readCertificates(file: string, pem: string): X509Certificate[] {
  const certificates = certificatesIn(pem);
  if (certificates.length === 0) throw new TlsFileError(`${file} holds no certificate in PEM`);
  return certificates;
}

function readRevocations(
  file: string,
  content: Buffer,
  authorities: readonly X509Certificate[],
  warn: Warn,
): Revocations {
  const lists = attempt(`${file} holds no revocation list`, () => parseRevocationLists(content));
  return new Revocations(lists, authorities, problem => warn(`${file} ${problem}`));
}

function checkKey({ certFile, keyFile }: TlsFiles, cert: X509Certificate, pem: string): void {
  const key = attempt(`${keyFile} holds no private key in PEM without a passphrase`, () =>
    createPrivateKey({ key: pem, passphrase: '' }),
  );
  if (cert.checkPrivateKey(key)) return;
  throw new TlsFileError(`the key in ${keyFile} does not belong to the certificate in ${certFile}`);
}

function attempt<T>(problem: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw new TlsFileError(`${problem} (${(error as Error).message})`);
  }
}
