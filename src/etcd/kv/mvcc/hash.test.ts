import { expect, test } from 'vitest';
import { hashBytes } from './hash.ts';

// Snapshots store the hash, and members of different releases compare it.
test('long values have the hashes of release 0.12, at any offset', () => {
  const bytes = Uint8Array.from({ length: 30_000 }, (_, i) => (i * i) % 251);
  let hash = 0;
  for (const length of [127, 128, 129, 1024, 8191, 8192, 8193, 8196, 16_384, 20_003])
    for (const from of [0, 1, 2, 3]) hash = hashBytes(bytes.subarray(from, from + length), hash);
  expect(hash).toBe(-1299309355);
});
