// What passwords.ts and its worker thread both know.

/** bcrypt ignores the rest of a longer password. */
export const PASSWORD_BYTES_MAX = 72;

/** Hashes a password at a cost, or compares it with a hash. */
export type PasswordJob = { readonly password: string } & (
  | { readonly cost: number }
  | { readonly hash: string }
);
