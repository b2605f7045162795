// Keeps the pages of foreign sites out. A browser sends a page's POST to any server without asking first, with
// the user's client certificate too, so it is not enough to hide the answer: the request itself is refused.
// Every such POST has an Origin, also when the page's name has been made to resolve to this server.

import type { HttpExchange } from '../../grpc/server/http-call.ts';
import type { HttpConfig } from '../config/config.ts';

/** Sets the headers of CORS for an origin of --cors. False for a request of any other page. */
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

/** With TLS the client has checked the name against the server's certificate. */
export function isKnownHost(
  { connection, metadata }: HttpExchange,
  { hosts }: HttpConfig,
): boolean {
  if (connection.isSecure || hosts.length === 0 || hosts.includes('*')) return true;
  const host = metadata.get(':authority') ?? metadata.get('host') ?? '';
  return hosts.includes(host.toLowerCase().replace(/:\d+$|[[\]]/g, ''));
}
