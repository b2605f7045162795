// The server converts bytes without Buffer, but members of earlier releases apply the same commands with it.

import { isUtf8 } from 'node:buffer';
import { expect, test } from 'vitest';
import { base64UrlOf, bytesOfBase64, PORTABLE_BASE64 } from '../../../src/core/base/base64.ts';
import { hexOf, textOf } from '../../../src/core/base/bytes.ts';
import { utf8Of } from '../../../src/core/base/utf8.ts';
import { decodeText } from '../../../src/core/tls/text-files.ts';
import { decodeBase64, encodeBase64 } from '../../../src/etcd/grpc/metadata.ts';
import { keyField } from '../../../src/etcd/server/audit/audit-log.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';

function samples(parts: readonly string[]): string[] {
  const random = new Prng(1);
  return Array.from({ length: 500 }, () =>
    Array.from({ length: random.below(random.pick([5, 80])) }, () => random.pick(parts)).join(''),
  );
}

const BYTES = samples(
  '00 41 80 c0 c3 c3a4 e282 eda080 efbbbf efbfbd f09f f09f9491 f490 d8 dc ff'.split(' '),
).map(hex => Buffer.from(hex, 'hex'));
const TEXTS = samples([...'Az9+/-_= \n\0äŁ\ufeff', '\ud800', '\udc00']);

test('text becomes the same bytes, with lone surrogates and malformed base64', () => {
  for (const text of TEXTS) {
    expect(hexOf(utf8Of(text))).toBe(Buffer.from(text).toString('hex'));
    expect(hexOf(bytesOfBase64(text))).toBe(Buffer.from(text, 'base64').toString('hex'));
  }
});

test('bytes become the same text, with byte-order marks and invalid UTF-8', () => {
  for (const bytes of BYTES) {
    const text = bytes.toString();
    const base64 = bytes.toString('base64');
    expect(textOf(bytes)).toBe(text);
    expect(keyField('key', bytes)).toEqual(isUtf8(bytes) ? { key: text } : { keyBase64: base64 });
    expect([PORTABLE_BASE64.base64Of(bytes), encodeBase64(bytes), base64UrlOf(bytes)]).toEqual([
      base64,
      base64,
      bytes.toString('base64url'),
    ]);
  }
});

test('base64 of any length is decoded alike', () => {
  for (const text of samples([...'Az9+/']).flatMap(digits => [digits, `${digits}=`])) {
    const expected = Buffer.from(text, 'base64').toString('hex');
    expect(hexOf(decodeBase64(text)!)).toBe(expected);
    expect(
      hexOf(PORTABLE_BASE64.bytesOfBase64(`\n${text.replace('+', '-').replace('/', '_')}`)),
    ).toBe(expected);
  }
});

test('a secret in UTF-16 is read alike, with lone surrogates and an odd length', () => {
  for (const text of TEXTS) {
    const little = Buffer.from(`\ufeff${text}`, 'utf16le');
    for (const bytes of [
      little,
      Buffer.from(little).swap16(),
      Buffer.concat([little, Buffer.of(65)]),
    ])
      expect(decodeText(bytes)).toBe(text.toWellFormed().replaceAll('\ufeff', ''));
  }
});
