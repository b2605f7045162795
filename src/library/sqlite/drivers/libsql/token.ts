// Checks the token of a request in libSQL's protocol.

import { createHash, timingSafeEqual } from 'node:crypto';

/** Whether an Authorization header has the bearer token. The time of the comparison says nothing about the token. */
export function hasToken(authorization: unknown, token: string): boolean {
  const hashOf = (text: string) => createHash('sha256').update(text).digest();
  const given = /^Bearer (.+)$/i.exec(String(authorization))?.[1] ?? '';
  return timingSafeEqual(hashOf(given), hashOf(token));
}
