// Reads the postgres:// URL of a store, and explains why a connection to it fails. No result contains the password.

import { invalid, mayHavePassword } from '../../../core/base/check-options.ts';
import { messageOf } from '../../../core/base/errors.ts';

export interface PostgresUrl {
  /** Prisma's parameter, which `pg` ignores. */
  readonly schema: string | undefined;
  readonly location: string;
}

/** Parameters by which other drivers select data, and `pg` does not. */
const IGNORED =
  /^(current_?schema|default_?schema|schemas?|schema_?name|search_?path|dbname|database|db|role)$/i;
/** Parameters whose values may have an @. */
const WITH_AT = /^(user|password|options|application_name|host|ssl\w+)$/;
const ENCODE =
  'Write it as postgres://USER:PASSWORD@HOST:PORT/DATABASE, and percent-encode the password with encodeURIComponent()';
const UNTRUSTED =
  /^(SELF_SIGNED_CERT_IN_CHAIN|DEPTH_ZERO_SELF_SIGNED_CERT|UNABLE_TO_\w+|CERT_UNTRUSTED)$/;
const PRIVATE_CA =
  "If the provider has a private CA, download its certificate and add sslrootcert=/path/to/ca.pem. If it publishes none, as Heroku, sslmode=no-verify encrypts without checking the server's identity";

/**
 * Parses a PostgreSQL URL. Throws if a part of the URL would be misread or ignored, so that it might name other data than
 * its author means.
 */
export function parsePostgresUrl(text: string): PostgresUrl {
  // Like `pg`, accepts a user without a host, as for a Unix socket.
  const url = [text, text.replace('@/', '@localhost/')]
    .filter(one => URL.canParse(one))
    .map(one => new URL(one))[0];
  // A part of the password may stand where the host or the database should.
  if (url === undefined || !isWellFormed(url))
    throw invalid(`the URL of the store (KONTIKI_STORE) is malformed. ${ENCODE}.`);
  const ignored = [...url.searchParams.keys()].find(key => key !== 'schema' && IGNORED.test(key));
  if (ignored !== undefined)
    throw invalid(
      `the parameter ${ignored} of the store's URL (KONTIKI_STORE) has no effect, so environments that differ only in it would share their state and jobs. Remove it to keep the present state. For a state of its own, choose the database by the URL's path, or the schema by ?schema=NAME.`,
    );
  const [schema, ...more] = url.searchParams.getAll('schema');
  if (schema === '' || more.some(other => other !== schema))
    throw invalid(
      "the parameter schema of the store's URL (KONTIKI_STORE) is empty, or has several values. Give one name, or remove it. To keep the present state, remove an empty one, or keep the first.",
    );
  return {
    schema,
    location: `postgres://${url.host}${url.pathname}${schema === undefined ? '' : `?schema=${schema}`}`,
  };
}

function isWellFormed({ host, pathname, hash, searchParams }: URL): boolean {
  const isPlain = (name: string): boolean => !/[@=:]/.test(name);
  return (
    hash === '' &&
    !/%(40|3A|3D|20)|[=;&]/i.test(host) &&
    isPlain(pathname) &&
    [...searchParams].every(
      ([key, value]) => isPlain(key) && (WITH_AT.test(key) || !value.includes('@')),
    ) &&
    isPlain(searchParams.get('schema') ?? '')
  );
}

/** Replaces an error of `pool.connect()`. The result has no cause, because errors of `pg` can have the URL as a property. */
export function connectionError(error: unknown, { location }: PostgresUrl): Error {
  const code = String((error as { code?: unknown } | null)?.code ?? '');
  const message = messageOf(error);
  const remedy = remedyOf(code, message);
  // These messages quote the user, which is the password if the URL lacks a colon or a user name.
  const reason = code.startsWith('28') ? message.replace(/(user|role) "[^"]*"/g, '$1') : message;
  const shown = mayHavePassword(reason) ? `error ${code || 'without a code'}` : reason;
  return new Error(`can't connect to ${location}: ${shown}${remedy ? `. ${remedy}` : ''}`);
}

function remedyOf(code: string, message: string): string | null {
  if (UNTRUSTED.test(code)) return `Node does not trust the server's certificate. ${PRIVATE_CA}`;
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return "Use the host name that the server's certificate has, not an address or an alias";
  if (/does not support SSL/i.test(message))
    return 'Turn on TLS in the server, or set sslmode=disable in the URL if the network is private';
  if (/no encryption|SSL off|insecure|(SSL|TLS).* required|requires? (SSL|TLS)/i.test(message))
    return `If the server requires TLS, add sslmode=verify-full to the URL. ${PRIVATE_CA}`;
  if (code === 'ENOENT' && /, open '/.test(message))
    return "sslrootcert, sslcert and sslkey must be paths of files. In place of sslrootcert=system, use only sslmode=verify-full, which trusts Node's CAs";
  if (code === '28P01' || /password must be a string/.test(message))
    return `Check the user and the password of the URL. ${ENCODE}`;
  if (code === 'ENETUNREACH')
    return "If the host has only an IPv6 address and this platform has no IPv6, use the provider's URL for IPv4, often that of its pooler";
  return null;
}
