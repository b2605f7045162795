import { expect, test } from 'vitest';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { readReply, resultReply } from './reply.ts';

test.each([8, 200])(
  'a caller that changes its result of %i bytes leaves the reply intact',
  size => {
    const codec = {
      encode: (bytes: unknown) => bytes as Uint8Array,
      decode: (bytes: Uint8Array) => bytes,
    };
    const result = new Uint8Array(size).fill(1);
    const made = resultReply(result, codec);
    for (const reply of [made, Buffer.from(made)]) {
      (readReply(reply, codec) as Uint8Array).fill(2);
      expect(readReply(reply, codec)).toEqual(result);
    }
  },
);

test('a result is read as it was, also from a copy of its reply', () => {
  const numbers = [0, -0, 7, -7, 1.5, 1e21, 999_999_999_999_999, Number.MAX_SAFE_INTEGER, 2 ** 60];
  for (const result of [...numbers, undefined, null, true, '', '7', [7], 7n]) {
    const reply = resultReply(result, jsonCodec);
    for (const one of [reply, reply.slice()]) expect(readReply(one, jsonCodec)).toEqual(result);
  }
});
