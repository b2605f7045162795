// The loads of drizzle.mjs that the benchmarks run.

/** The title, the call, and the callers in each process. */
export const DRIZZLE_ROWS = [
  ['Drizzle, 1 caller', 'transfers', [1]],
  ['Drizzle, 64 callers on one node', 'transfers', [64]],
  ['Drizzle, 1 caller on each node', 'transfers', [1, 1, 1]],
  ['Drizzle, 64 callers on three nodes', 'transfers', [22, 21, 21]],
  ['Drizzle, point reads, 64 callers on one node', 'reads', [64]],
  ['Drizzle, point reads, 64 callers on three nodes', 'reads', [22, 21, 21]],
] as const;
