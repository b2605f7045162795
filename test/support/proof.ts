// Checks within CI's test files that only `npm run proof` makes. It runs each file that imports this one.

export const IS_PROOF = process.env['KONTIKI_PROOF'] === '1';

/** For assertions that a busy machine can break: a bound on real time, or that real processes held no election. */
export function onQuietMachine(check: () => void): void {
  if (IS_PROOF) check();
}

/** All variants of a test in the proof, and those that `isInCi` selects otherwise. */
export function sampledInCi<T>(
  variants: readonly T[],
  isInCi: (variant: T, index: number) => boolean,
): readonly T[] {
  return IS_PROOF ? variants : variants.filter(isInCi);
}

/** For the releases of a series: all in the proof, and the oldest and the newest otherwise. */
export function endsInCi<T>(series: readonly T[]): readonly T[] {
  return sampledInCi(series, (_, i) => i === 0 || i === series.length - 1);
}

/** The range of seeds that KONTIKI_SEED names, or else that of this kind of run. */
export function seedRange(ranges: { readonly ci: string; readonly proof: string }): string {
  return process.env['KONTIKI_SEED'] ?? (IS_PROOF ? ranges.proof : ranges.ci);
}
