import { expect, test, vi } from 'vitest';
import { packedUtf8Of, textOfUtf8, utf8Of } from './utf8.ts';

const TEXTS = ['a', '\x7f', '\x80', 'aé', '€', '😀', '\ud800'].flatMap(part =>
  [0, 1, 64, 65, 1000, 1024, 1025].map(times => part.repeat(times)),
);

test.each([utf8Of, packedUtf8Of])(
  '%o gives the bytes of TextEncoder, and later calls leave them',
  encode => {
    const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
    expect(TEXTS.map(text => encode(text)).map(hex)).toEqual(
      TEXTS.map(text => hex(new TextEncoder().encode(text))),
    );
  },
);

test('a prefix comes before the text', () => {
  for (const text of [...TEXTS, 'a'.repeat(63)])
    expect(utf8Of(text, '\0')).toEqual(new TextEncoder().encode(`\0${text}`));
});

test('bytes are decoded as by TextDecoder, which short ASCII never reaches', () => {
  const valid = [...TEXTS, '\ufeffa', '\0'].map(text => utf8Of(text));
  for (const bytes of [...valid, Uint8Array.of(0x61, 0xff)])
    expect(textOfUtf8(bytes)).toBe(new TextDecoder().decode(bytes));
  for (const text of [...TEXTS, `\ufeff${'a'.repeat(20)}`, 'a'.repeat(20)]) {
    const view = utf8Of(text, '\0').subarray(1);
    expect(textOfUtf8(view)).toBe(new TextDecoder().decode(view));
  }
  const decode = vi.spyOn(TextDecoder.prototype, 'decode');
  expect(textOfUtf8(utf8Of('{"ok":true}'))).toBe('{"ok":true}');
  expect(decode).not.toHaveBeenCalled();
  decode.mockRestore();
});

test('a hundred small commands take a few buffers', () => {
  const buffers = Array.from({ length: 100 }, () => packedUtf8Of('x'.repeat(256)).buffer);
  expect(new Set(buffers).size).toBeLessThanOrEqual(3);
});
