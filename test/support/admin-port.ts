// Signs in at an admin port of this user, as the commands do.

import {
  adminProof,
  CHALLENGE_HEADER,
  PROOF_HEADER,
} from '../../src/core/replica/system-admin-proof.ts';

/** The header for the next request to the port of `url`. */
export async function signInAt(url: string, signal?: AbortSignal): Promise<Record<string, string>> {
  const { origin, port } = new URL(url);
  const refusal = await fetch(`${origin}/_api/session`, { signal: signal ?? null });
  await refusal.arrayBuffer();
  const challenge = refusal.headers.get(CHALLENGE_HEADER) ?? '';
  return { [PROOF_HEADER]: adminProof(undefined, Number(port), challenge) };
}
