// Blocks cross-origin requests from browsers. A browser sends a simple POST to any server without a preflight, and with
// the user's client certificate, so hiding the response is not enough: the request itself is rejected. Every such POST
// has an Origin header, even under DNS rebinding.

import type { HttpExchange } from '../../grpc/server/http-call.ts';
import type { HttpConfig } from '../config/config.ts';

/** Sets the CORS headers for an origin in --cors. Returns false for any other origin. */
export function admitOrigin(exchange: HttpExchange, { origins }: HttpConfig): boolean {
  const origin = exchange.metadata.get('origin');
  if (origin === undefined) return true;
  const allowed = origins.find(one => one === '*' || one === origin);
  if (allowed === undefined) return false;
  exchange.setHeader('Access-Control-Allow-Origin', allowed);
  exchange.setHeader('Access-Control-Allow-Methods', 'POST, GET, OPTIONS');
  exchange.setHeader('Access-Control-Allow-Headers', 'accept, content-type, authorization');
  exchange.setHeader('Vary', 'Origin');
  return true;
}

/**
 * Checks the Host header against --host-whitelist. With TLS the client has already checked it against the certificate.
 */
export function isKnownHost(exchange: HttpExchange, { hosts }: HttpConfig): boolean {
  if (exchange.connection.isSecure || hosts.length === 0 || hosts.includes('*')) return true;
  return hosts.includes(hostNameOf(exchange));
}

/** The host that the request names, in lower case and without port or brackets. */
export function hostNameOf({ metadata }: HttpExchange): string {
  const host = metadata.get(':authority') ?? metadata.get('host') ?? '';
  return host.toLowerCase().replace(/:\d+$|[[\]]/g, '');
}
