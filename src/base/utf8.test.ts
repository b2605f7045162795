import { expect, test } from 'vitest';
import { packedUtf8Of, utf8Of } from './utf8.ts';

const TEXTS = ['a', '\x7f', '\x80', 'aé', '€', '😀', '\ud800'].flatMap(part =>
  [0, 1, 64, 65, 1000, 1024, 1025].map(times => part.repeat(times)),
);

test.each([utf8Of, packedUtf8Of])(
  '%o gives the bytes of TextEncoder, and later calls leave them',
  encode => {
    const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
    expect(TEXTS.map(encode).map(hex)).toEqual(
      TEXTS.map(text => hex(new TextEncoder().encode(text))),
    );
  },
);

test('a hundred small commands take a few buffers', () => {
  const buffers = Array.from({ length: 100 }, () => packedUtf8Of('x'.repeat(256)).buffer);
  expect(new Set(buffers).size).toBeLessThanOrEqual(3);
});
