import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { WireError } from './bytes.ts';
import {
  agreeOnVersion,
  decodeHello,
  encodeHello,
  HELLO_BYTES,
  type Hello,
  helloBytes,
} from './handshake.ts';
import type { Introduction } from './introduction.ts';

const HELLO: Hello = {
  versionMin: 1,
  versionMax: 3,
  clusterId: 2 ** 53 - 1,
  nodeId: 7,
  expected: 0,
  purpose: 'snapshot',
  refusal: null,
  introduction: null,
};

const INTRODUCTION: Introduction = {
  cluster: 2 ** 53 - 1,
  birth: 77,
  run: 3,
  address: 'größe.example:2380',
  returns: true,
  isLed: true,
  index: 12,
  members: [
    { id: 1, address: '[::1]:1', birth: 0 },
    { id: 7, address: '', birth: 5 },
  ],
  origin: { birth: 9, index: 2 ** 40 },
  formats: HELLO.versionMin,
  reads: HELLO.versionMax,
};

const HISTORY = { commitIndex: 14, marks: [{ index: 2, term: 1, value: 2 ** 53 - 1 }] };

test('a hello comes back as it was, in a fixed number of bytes', () => {
  const refused: Hello = { ...HELLO, purpose: 'messages', refusal: 'cluster', expected: 5 };
  for (const hello of [HELLO, refused]) {
    expect(encodeHello(hello).length).toBe(HELLO_BYTES);
    expect(decodeHello(encodeHello(hello))).toEqual(hello);
  }
});

test.each([
  INTRODUCTION,
  { ...INTRODUCTION, origin: null },
  { ...INTRODUCTION, origin: null, peerIps: [{ id: 2, address: '10.0.0.2' }] },
  { ...INTRODUCTION, history: HISTORY },
  { ...INTRODUCTION, origin: null, scope: 'prod', history: HISTORY },
])('a hello says who its sender is and whom it knows', introduction => {
  const hello = { ...HELLO, introduction };
  const bytes = encodeHello(hello);
  expect(helloBytes(bytes.subarray(0, HELLO_BYTES))).toBe(bytes.length);
  expect(decodeHello(bytes)).toEqual(hello);
});

test.each([null, INTRODUCTION])(
  'a flipped bit anywhere in a hello is a WireError',
  introduction => {
    const bytes = encodeHello({ ...HELLO, introduction });
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      const damaged = bytes.slice();
      damaged[bit >> 3]! ^= 1 << (bit & 7);
      expect(() => decodeHello(damaged)).toThrow(WireError);
    }
  },
);

test('whatever is not a hello is a WireError', async () => {
  const http = new TextEncoder().encode(
    'GET / HTTP/1.1\r\nHost: localhost:2380\r\nAccept: */*\r\n'.slice(0, HELLO_BYTES),
  );
  expect(() => decodeHello(http)).toThrow('not a Kontiki peer');
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 50 }), bytes => {
      expect(() => decodeHello(bytes)).toThrow(WireError);
    }),
  );
});

test('two sides agree on the highest version that both speak', () => {
  const range = (versionMin: number, versionMax: number) => ({ versionMin, versionMax });
  expect(agreeOnVersion(range(3, 13), range(12, 15))).toBe(13);
  expect(agreeOnVersion(range(14, 15), range(3, 14))).toBe(14);
  expect(agreeOnVersion(range(12, 12), range(13, 13))).toBeNull();
  expect(agreeOnVersion(range(3, 11), range(3, 13))).toBeNull();
});

test('an address that is too long for a handshake is sent as unknown', () => {
  const members = [{ id: 1, address: `${'ä'.repeat(300)}:1`, birth: 0 }];
  const bytes = encodeHello({ ...HELLO, introduction: { ...INTRODUCTION, members } });
  expect(decodeHello(bytes).introduction?.members).toEqual([{ id: 1, address: '', birth: 0 }]);
});

test.each([
  { count: 5000, address: 'a:1' },
  { count: 1000, address: 'a'.repeat(512) },
])('a handshake carries the first of $count members', ({ count, address }) => {
  const members = Array.from({ length: count }, (_, i) => ({ id: i + 1, address, birth: 0 }));
  const bytes = encodeHello({ ...HELLO, introduction: { ...INTRODUCTION, members } });
  const sent = decodeHello(bytes).introduction!.members;
  expect(sent.length).toBeGreaterThan(400);
  expect(sent).toEqual(members.slice(0, sent.length));
});
