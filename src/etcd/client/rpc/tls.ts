// Connections to https endpoints.

import { isIP, Socket } from 'node:net';
import {
  type ConnectionOptions,
  checkServerIdentity,
  connect,
  type SecureContextOptions,
} from 'node:tls';
import { normalizePem } from '../../../core/tls/pem.ts';
import { trustedAuthorities } from '../../../core/tls/trust.ts';
import type { ChannelOptions } from '../../grpc/options.ts';

/**
 * TLS credentials in PEM. The properties are read again for each connection, so you can rotate them (with getters, for
 * example) without creating a new client.
 */
export interface ClientTls {
  /** The root or intermediate CAs that may vouch for a server. Default: those that Node.js knows. */
  readonly ca?: SecureContextOptions['ca'];
  /** This client's certificate, for servers that require one. */
  readonly cert?: SecureContextOptions['cert'];
  /** The private key of `cert`. */
  readonly key?: SecureContextOptions['key'];
  /** The name in the server's certificate, when it is not the one in the endpoint. */
  readonly serverName?: string;
}

export function secureChannel(tls: ClientTls): ChannelOptions {
  return {
    connectEvent: 'secureConnect',
    connect({ host, port }) {
      const { ca, cert, key, serverName } = tls;
      try {
        return connect({
          host,
          port,
          cert: normalized(cert),
          key: normalized(key),
          ca: ca ? trustedAuthorities([ca].flat().map(normalizePem)) : undefined,
          ...expectedName(serverName ?? host),
          minVersion: 'TLSv1.2',
          ALPNProtocols: ['h2'],
        });
      } catch (error) {
        return new Socket().destroy(unusable(error));
      }
    },
  };
}

/** An IP address is only checked against the certificate, because Node refuses to send one as the server name (SNI). */
function expectedName(name: string): ConnectionOptions {
  if (isIP(name) === 0) return { servername: name };
  return { checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate) };
}

/** Normalizes a PEM text or an array of them, and leaves Node's other forms as they are. */
function normalized<T>(value: T): T {
  if (Array.isArray(value)) return value.map(normalized) as T;
  const isText = typeof value === 'string' || value instanceof Uint8Array;
  return isText ? (normalizePem(value) as T) : value;
}

/**
 * The error for unusable credentials. During a rotation they may briefly mismatch; the next connection rereads them.
 */
function unusable(error: unknown): Error {
  const { reason, message } = error as { readonly reason?: string; readonly message: string };
  return new Error(
    `the certificate, key or authority given here can't be used: ${reason ?? message}`,
  );
}
