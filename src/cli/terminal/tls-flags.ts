// The TLS flags and environment variables of client commands, as in etcdctl.

import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { shellWord } from '../../core/base/shell-word.ts';
import { normalizePem } from '../../core/tls/pem.ts';
import type { ClientTls } from '../../etcd/client/rpc/tls.ts';
import type { Environment } from './context.ts';
import { usageError } from './report.ts';

const NAMES = ['cacert', 'cert', 'key'] as const;
type Name = (typeof NAMES)[number];

export type TlsFlags = { readonly [name in Name]?: string };

export const fileFlag = (brief: string) =>
  ({ kind: 'parsed', parse: String, optional: true, placeholder: 'FILE', brief }) as const;

export const tlsFlags = {
  cacert: fileFlag('CA certificate for https endpoints [or KONTIKI_CACERT]'),
  cert: fileFlag('Certificate of this client [or KONTIKI_CERT]'),
  key: fileFlag('Private key for --cert [or KONTIKI_KEY]'),
} as const;

/** The client's TLS credentials, from the flags and variables. Returns undefined if no TLS option is set. Throws a CliError. */
export function tlsOf(flags: TlsFlags, env: Environment): ClientTls | undefined {
  const files = NAMES.map(name => {
    const variables = [`KONTIKI_${name.toUpperCase()}`, `ETCDCTL_${name.toUpperCase()}`];
    const variable = variables.find(one => env[one]);
    return {
      source: flags[name] ? `--${name}` : variable,
      path: flags[name] || env[variable ?? ''],
    };
  });
  if (files.every(({ path }) => !path)) return undefined;
  const [ca, cert, key] = files.map(({ source, path }) => (path ? read(source!, path) : undefined));
  if ((cert === undefined) !== (key === undefined))
    throw usageError('--cert and --key go together.');
  const tls = { ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) };
  checkUse(
    tls,
    files
      .map(({ path }) => path)
      .filter(path => path)
      .join(', '),
  );
  return tls;
}

function checkUse(tls: ClientTls, paths: string): void {
  try {
    createSecureContext(tls);
  } catch (error) {
    const { reason, message } = error as { readonly reason?: string; readonly message: string };
    throw usageError(`${paths}: ${reason ?? message}.`, [
      '--key FILE     is the key that belongs to --cert, without a passphrase',
    ]);
  }
}

/** Formats the TLS flags for use in suggested commands. */
export function formatTlsFlags(flags: TlsFlags): string {
  return NAMES.map(name => (flags[name] ? ` --${name} ${shellWord(flags[name])}` : '')).join('');
}

function read(source: string, path: string): Buffer {
  try {
    const content = Buffer.from(normalizePem(readFileSync(path)));
    if (content.includes('-----BEGIN')) return content;
  } catch (error) {
    throw usageError(`${source}: can't read ${path}: ${(error as Error).message}.`);
  }
  throw usageError(`${source}: ${path} is not in PEM.`);
}
