// Checks within CI's test files that only `npm run proof` makes. Its part `extended` runs those files.

export const IS_PROOF = process.env['KONTIKI_PROOF'] === '1';

/** For assertions that a busy machine can break: a bound on real time, or that real processes held no election. */
export function onQuietMachine(check: () => void): void {
  if (IS_PROOF) check();
}
