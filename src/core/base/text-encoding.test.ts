import { expect, test } from 'vitest';
import { decodeText } from './text-encoding.ts';

const TEXT = '{"key": "café"}\r\n';

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16 LE', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['UTF-16 BE', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
])('%s is decoded', (_, bytes) => {
  expect(decodeText(bytes, { fatal: true })).toBe(TEXT);
});

test('Latin-1 is refused', () => {
  expect(() => decodeText(Buffer.from(TEXT, 'latin1'), { fatal: true })).toThrow(TypeError);
});
