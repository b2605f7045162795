import { expect, test } from 'vitest';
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
