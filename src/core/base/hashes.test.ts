import * as crypto from 'node:crypto';
import { expect, test } from 'vitest';
import { hexOf } from './bytes.ts';
import { PORTABLE_HASHES } from './hashes.ts';

const LONG = Uint8Array.from({ length: 300 }, (_, i) => i).subarray(3);

test.each(['', 'key', 'é😀\ud800', LONG])("the portable hashes agree with Node's (%#)", input => {
  const digests = ({ createHash, createHmac }: typeof PORTABLE_HASHES) =>
    [createHash('sha1'), createHash('sha256'), createHmac('sha256', input)].map(hash =>
      hexOf(hash.update(input).update('more').digest()),
    );
  expect(digests(PORTABLE_HASHES)).toEqual(digests(crypto));
});

test('the portable comparison notices a difference in any byte', () => {
  expect(PORTABLE_HASHES.timingSafeEqual(LONG, LONG.slice())).toBe(true);
  for (const [i, byte] of LONG.entries())
    expect(PORTABLE_HASHES.timingSafeEqual(LONG, LONG.with(i, byte ^ 1))).toBe(false);
});
