// The proof by which a command signs in at an admin port. The secret is never sent. The proof names the port and a
// challenge that expires, so a process that listens in the node's place can use it nowhere.

import { invalid } from '../base/check-options.ts';
import { findPrivateSecrets, isProof, keepPrivateSecrets, proofOf } from '../tls/private-secret.ts';
import { TlsFileError } from '../tls/reloadable.ts';
import { parseSecrets, secretsIn } from '../tls/secrets.ts';
import type { MemberProof } from './peer-options.ts';

export { CHALLENGE_HEADER, PROOF_HEADER, TOKEN_PATH } from './admin-names.ts';
export { isProof, proofOf };

export const ADMIN_HOST = '127.0.0.1';

/** The keys that a node accepts. Throws INVALID_OPTION if it has none. */
export function adminKeys(secret: MemberProof['secret']): () => Buffer[] {
  const given = keysOf(secret);
  const keys = (): Buffer[] => {
    try {
      return [...given(), ...keepPrivateSecrets()];
    } catch (error) {
      if (secret === undefined) throw error;
      return given();
    }
  };
  keys();
  return keys;
}

/** The value of PROOF_HEADER. Throws INVALID_OPTION if `secret` can't be used. */
export function adminProof(secret: MemberProof['secret'], port: number, challenge: string): string {
  const keys = [...keysOf(secret)(), ...findPrivateSecrets()];
  const proofs = keys.map(key => proofOf(key, adminStatement(port, challenge)).toString('hex'));
  return [challenge, ...proofs].join(' ');
}

/** The text that a proof for the admin port covers. The hook of the chart for applications has a copy of it. */
export function adminStatement(port: number, challenge: string): string {
  return `kontiki admin ${ADMIN_HOST}:${port} ${challenge}`;
}

function keysOf(secret: MemberProof['secret']): () => Buffer[] {
  if (secret === undefined) return () => [];
  // The node's transport logs the warnings about its secret.
  const ignore = (): void => {};
  try {
    const secrets =
      typeof secret === 'string'
        ? { current: parseSecrets(Buffer.from(secret), 'KONTIKI_SECRET', ignore) }
        : secretsIn(secret.file, ignore);
    return () => secrets.current.map(({ key }) => key);
  } catch (error) {
    throw error instanceof TlsFileError ? invalid(`${error.message}.`) : error;
  }
}
