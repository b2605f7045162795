// The key in the link of `kontiki console`. A token ends with the node's process, and the key gets a new one from the next.
// The page only proves that it has the key, because another program may listen on the port while the node is down.

import { CHALLENGE_HEADER, LINK_HEADER, TOKEN_PATH } from '../../src/core/replica/admin-names.ts';
import { recall, remember } from '../page/memory.ts';

const HMAC = { name: 'HMAC', hash: 'SHA-256' };
const TIMEOUT_MS = 5000;

let linkKey = recall('link', 'sessionStorage') ?? '';

export function setLinkKey(value: string): void {
  linkKey = value;
  remember('link', value, 'sessionStorage');
}

/** Null unless this is the refusal of an admin port, and the port accepts the key. */
export async function renewedToken(consoleUrl: string, refusal: Response): Promise<string | null> {
  const challenge = refusal.headers.get(CHALLENGE_HEADER);
  const [expiry, secret] = linkKey.split('.');
  if (challenge === null || secret === undefined) return null;
  const encoder = new TextEncoder();
  const key = await crypto.subtle.importKey('raw', encoder.encode(secret), HMAC, false, ['sign']);
  const proof = new Uint8Array(await crypto.subtle.sign(HMAC, key, encoder.encode(challenge)));
  const hex = Array.from(proof, byte => byte.toString(16).padStart(2, '0')).join('');
  const headers = { [LINK_HEADER]: `${challenge} ${expiry} ${hex}` };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(`${consoleUrl}/${TOKEN_PATH}`, { headers, signal });
  return response.ok ? (await response.json()).token : null;
}
