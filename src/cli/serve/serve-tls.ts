// Parses the TLS flags. A combination that would be less secure than one of its flags implies is a usage error, not a
// warning.

import type { MemberProof } from '../../core/replica/peer-options.ts';
import type { AllowedNames, TlsFiles, TlsLimits } from '../../core/tls/settings.ts';
import { ciphersOf, versionOf } from '../../core/tls/suites.ts';
import { isSecure, type ServerConfig, type TlsConfig } from '../../etcd/server/config/config.ts';
import { usageError } from '../terminal/report.ts';
import { integerOf, isOn, listOf } from './go-flags.ts';
import type { Given } from './serve-flags.ts';

/** Returns the client TLS settings, or null if TLS is not configured. Throws a CliError. */
export function clientTls(given: Given): TlsConfig | null {
  const files = clientFiles(given);
  const limits = tlsLimits(given);
  if (files === null && !isOn(given, 'auto-tls')) return null;
  const years = given.get('self-signed-cert-validity');
  const selfSignedYears = years === undefined ? 1 : integerOf(years);
  if (selfSignedYears < 1 || selfSignedYears > 100) {
    throw usageError(`${years!.source}: a certificate is valid for 1 to 100 years.`);
  }
  return { files, selfSignedYears, ...limits };
}

function clientFiles(given: Given): TlsFiles | null {
  const certFile = fileOf(given, 'cert-file');
  const keyFile = fileOf(given, 'key-file');
  const caFile = fileOf(given, 'trusted-ca-file');
  const crlFile = fileOf(given, 'client-crl-file');
  if (isOn(given, 'client-cert-auth') && caFile === undefined) {
    throw usageError(
      '--client-cert-auth needs --trusted-ca-file: without it client certificates cannot be verified.',
    );
  }
  if (crlFile !== undefined && caFile === undefined) {
    throw usageError('--client-crl-file needs --trusted-ca-file, whose certificates it revokes.');
  }
  const allowedHostnames = namesOf(given, 'client-cert-allowed-hostname');
  if (allowedHostnames !== undefined && caFile === undefined) {
    throw usageError(
      '--client-cert-allowed-hostname needs --trusted-ca-file: without it clients send no certificate.',
    );
  }
  if (certFile !== undefined && keyFile !== undefined)
    return { certFile, keyFile, caFile, crlFile, ...(allowedHostnames && { allowedHostnames }) };
  if (certFile === undefined && keyFile === undefined && caFile === undefined) return null;
  const [flag] = ['cert-file', 'key-file', 'trusted-ca-file'].filter(name => fileOf(given, name));
  throw usageError(`--${flag}: TLS for clients needs both --cert-file and --key-file.`);
}

/**
 * The TLS settings for --peer-auto-tls. Returns null if --peer-auto-tls is off. As in etcd, explicit peer credential files
 * take precedence.
 */
export function peerAutoTls(given: Given): TlsLimits | null {
  const files = ['secret', 'cert', 'key', 'trusted-ca', 'crl'].map(kind =>
    fileOf(given, `peer-${kind}-file`),
  );
  return isOn(given, 'peer-auto-tls') && !files.some(Boolean) ? tlsLimits(given) : null;
}

/** The way in which members authenticate each other, from the flags. Throws a CliError. */
export function memberProof(given: Given): MemberProof {
  const scope = given.get('peer-scope')?.text;
  return { ...peerCredentials(given), ...(scope && { scope }) };
}

function peerCredentials(given: Given): MemberProof {
  const allowed = allowedPeerNames(given);
  if (peerAutoTls(given) !== null) return {};
  const secretFile = fileOf(given, 'peer-secret-file');
  const flags = ['peer-cert-file', 'peer-key-file', 'peer-trusted-ca-file'] as const;
  const [certFile, keyFile, caFile] = flags.map(name => fileOf(given, name));
  const crlFile = fileOf(given, 'peer-crl-file');
  const isWanted = isOn(given, 'peer-client-cert-auth') || crlFile !== undefined;
  const limits = tlsLimits(given);
  if (certFile === undefined && keyFile === undefined && caFile === undefined && !isWanted) {
    if (secretFile === undefined) return {};
    if (limits.minVersion !== 'TLSv1.3') return { secret: { file: secretFile } };
    throw usageError('--peer-secret-file works with TLS 1.2, which --tls-min-version excludes.');
  }
  if (secretFile !== undefined) {
    throw usageError('--peer-secret-file and --peer-cert-file exclude each other.');
  }
  if (certFile !== undefined && keyFile !== undefined && caFile !== undefined) {
    return { tls: { certFile, keyFile, caFile, crlFile, ...allowed, ...limits } };
  }
  const missing = flags.filter(name => fileOf(given, name) === undefined);
  throw usageError(`TLS between members needs --${missing.join(' and --')}, too.`);
}

function allowedPeerNames(given: Given): AllowedNames {
  const allowedCommonNames = namesOf(given, 'peer-cert-allowed-cn');
  const allowedHostnames = namesOf(given, 'peer-cert-allowed-hostname');
  if (allowedCommonNames && allowedHostnames) {
    throw usageError('--peer-cert-allowed-cn and --peer-cert-allowed-hostname exclude each other.');
  }
  if ((allowedCommonNames || allowedHostnames) && fileOf(given, 'peer-cert-file') === undefined) {
    const flag = allowedCommonNames ? 'peer-cert-allowed-cn' : 'peer-cert-allowed-hostname';
    throw usageError(`--${flag} needs --peer-cert-file: only a CA can vouch for a name.`);
  }
  return {
    ...(allowedCommonNames && { allowedCommonNames }),
    ...(allowedHostnames && { allowedHostnames }),
  };
}

/** Undefined for a flag that is missing or empty. */
function namesOf(given: Given, flag: string): readonly string[] | undefined {
  const value = given.get(flag);
  const names = value === undefined ? [] : listOf(value);
  return names.length === 0 ? undefined : names;
}

function tlsLimits(given: Given): TlsLimits {
  const [suites, min, max] = ['cipher-suites', 'tls-min-version', 'tls-max-version'].map(name => {
    const value = given.get(name);
    return value === undefined || value.text === '' ? undefined : value;
  });
  const checked = <T>(source: string, run: () => T): T => {
    try {
      return run();
    } catch (error) {
      throw usageError(`${source}: ${(error as Error).message}.`);
    }
  };
  const minVersion = min && checked(min.source, () => versionOf(min.text));
  const maxVersion = max && checked(max.source, () => versionOf(max.text));
  if (minVersion === 'TLSv1.3' && maxVersion === 'TLSv1.2') {
    throw usageError('--tls-min-version is newer than --tls-max-version.');
  }
  if (minVersion === 'TLSv1.3' && suites !== undefined) {
    throw usageError(`${suites.source} is for TLS 1.2, and --tls-min-version excludes that.`);
  }
  return {
    minVersion: minVersion ?? 'TLSv1.2',
    ...(maxVersion && { maxVersion }),
    ...(suites && { ciphers: checked(suites.source, () => ciphersOf(listOf(suites))) }),
  };
}

/** Returns warnings for TLS settings that are valid but probably unintended. */
export function tlsWarnings({ listenClientUrls, clientTls }: ServerConfig, given: Given): string[] {
  const plain = listenClientUrls.find(url => !isSecure(url));
  const warnings: string[] = [];
  if (clientTls?.files?.caFile !== undefined && plain !== undefined) {
    warnings.push(
      `no client certificate is required at ${plain}: anyone who can reach it is served`,
    );
  }
  if (clientTls?.files && isOn(given, 'auto-tls')) {
    warnings.push('--auto-tls has no effect here: --cert-file is given');
  }
  if (isOn(given, 'peer-auto-tls') && peerAutoTls(given) === null) {
    warnings.push('--peer-auto-tls has no effect here: members have certificates or a secret');
  }
  return warnings;
}

function fileOf(given: Given, name: string): string | undefined {
  return given.get(name)?.text || undefined;
}
