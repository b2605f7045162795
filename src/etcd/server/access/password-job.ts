// The interfaces between passwords.ts, its hasher and the worker thread.

import type { Host } from '../../../core/base/host.ts';

/** The bytes of a password that count. bcrypt ignores the rest of a longer password. */
export const PASSWORD_BYTES_MAX = 72;

/** Hashes a password at a cost, or compares it with a hash. */
export type PasswordJob = { readonly password: string } & (
  | { readonly cost: number }
  | { readonly hash: string }
);

export interface PasswordHost extends Host {
  passwordHasher(): PasswordHasher;
}

/** Computes bcrypt hashes. Calls must not overlap. */
export interface PasswordHasher {
  hash(password: string, cost: number): Promise<string>;
  verify(password: string, hash: string): Promise<boolean>;
  close(): void;
}
