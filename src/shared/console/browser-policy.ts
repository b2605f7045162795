// Protects the console from other sites in a user's browser: response headers, and the check of a call's origin.

import { createHash } from 'node:crypto';
import { ApiError, type ConsoleRequest } from './source.ts';

const NOTHING_ALLOWED =
  "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

export function responseHeaders(
  type: string,
  policy: string = NOTHING_ALLOWED,
): Record<string, string> {
  return {
    'Content-Type': `${type}; charset=utf-8`,
    'Cache-Control': 'no-store',
    'Content-Security-Policy': policy,
    'Cross-Origin-Resource-Policy': 'same-origin',
    'Referrer-Policy': 'same-origin',
    'X-Content-Type-Options': 'nosniff',
    'X-Frame-Options': 'DENY',
  };
}

/** Returns a content security policy that allows only the page's inline script and style sheet. */
export function pagePolicy(page: string): string {
  const allowed = { script: "'none'", style: "'none'" };
  // One pass over both elements, because the script may contain the text `<style>`.
  for (const [, tag, content] of page.matchAll(/<(script|style)\b[^>]*>(.*?)<\/\1>/gs)) {
    // The HTML parser normalizes line ends before the browser computes the hash.
    const hash = createHash('sha256').update(content!.replace(/\r\n?/g, '\n')).digest('base64');
    allowed[tag as keyof typeof allowed] = `'sha256-${hash}'`;
  }
  return `${NOTHING_ALLOWED}; script-src ${allowed.script}; style-src ${allowed.style}; img-src data:; connect-src 'self'`;
}

/**
 * Refuses a call that a page of another origin has made. The header of a POST forces a CORS preflight, which the console
 * never approves. The origin is checked as well, because a service's own CORS middleware may approve it.
 */
export function refuseCrossSite(request: ConsoleRequest): void {
  const site = request.header('sec-fetch-site');
  if (site === undefined) checkOrigin(request);
  else if (site !== 'same-origin' && site !== 'none')
    throw new ApiError('FORBIDDEN', 'The console refuses requests from other sites.');
  if (request.method === 'POST' && request.header('x-kontiki-console') !== '1')
    throw new ApiError('FORBIDDEN', 'An action needs the header X-Kontiki-Console: 1.');
}

/**
 * Browsers send Sec-Fetch-Site only over HTTPS and to localhost. Programs send no Origin. X-Forwarded-Host is not
 * trusted, because a page can set it if the service's CORS middleware allows every header.
 */
function checkOrigin(request: ConsoleRequest): void {
  const origin = request.header('origin');
  if (origin === undefined) return;
  const hosts = ['host', ':authority'].flatMap(name => request.header(name)?.toLowerCase() ?? []);
  if (URL.canParse(origin) && hosts.some(host => isHostOf(new URL(origin), host))) return;
  throw new ApiError(
    'FORBIDDEN',
    `The console refuses requests from other sites: the page is at ${origin}, but the Host header is ${hosts[0] ?? 'missing'}. A proxy without TLS must pass on the browser's Host header with its port. In nginx, use "proxy_set_header Host $http_host;", because $host drops the port.`,
  );
}

/** The port counts, because another port of the same host may serve another application. */
function isHostOf(origin: URL, host: string): boolean {
  const port = origin.port || (origin.protocol === 'https:' ? 443 : 80);
  return host === origin.host || host === `${origin.hostname}:${port}`;
}
