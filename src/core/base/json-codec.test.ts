import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { IS_PROOF } from '../../../test/support/proof.ts';
import { jsonCodec } from './json-codec.ts';

const textOf = (value: unknown) => new TextDecoder().decode(jsonCodec.encode(value));
const copyOf = (value: unknown) => jsonCodec.decode(jsonCodec.encode(value));

describe('the JSON codec', () => {
  test('writes plain data as plain JSON', () => {
    const value = { op: 'set', list: [1, 'a', null, true, { b: -2.5 }], $a: 1, $b: 2 };
    expect(textOf(value)).toBe(JSON.stringify(value));
    expect(textOf(undefined)).toBe('');
    expect(copyOf(undefined)).toBe(undefined);
  });

  test('keeps what JSON loses', () => {
    const value = {
      users: new Map<unknown, unknown>([
        ['ann', { since: new Date(0), balance: 12n }],
        [7, new Set([undefined, Number.NaN, -0, Number.POSITIVE_INFINITY])],
      ]),
      gone: undefined,
      bytes: Uint8Array.of(0, 255, 128),
      never: new Date(Number.NaN),
      list: [1, undefined, [2n]],
    };
    expect(copyOf(value)).toStrictEqual(value);
    expect(textOf(value.users.get('ann'))).toBe(
      '{"since":{"$date":"1970-01-01T00:00:00.000Z"},"balance":{"$bigint":"12"}}',
    );
  });

  test('keeps any data, and gives the same bytes for its copy', async () => {
    const anything = fc.anything({
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withNullPrototype: true,
      key: fc.oneof(fc.string(), fc.constantFrom('$map', '$plain', '$date', '__proto__', 'toJSON')),
    });
    await fc.assert(
      fc.property(anything, value => {
        const copy = copyOf(value);
        expect(copy).toStrictEqual(value);
        expect(textOf(copy)).toBe(textOf(value));
      }),
      { numRuns: IS_PROOF ? 2000 : 300 },
    );
  });

  test.each([127, 128, 20_000])('%i bytes have the same text with and without Buffer', length => {
    const bytes = Uint8Array.from({ length: length + 5 }, (_, i) => 7 * i).subarray(5);
    const base64 = btoa(String.fromCharCode(...bytes));
    expect([textOf(bytes), copyOf(bytes)]).toStrictEqual([`{"$bytes":"${base64}"}`, bytes.slice()]);
  });

  test('a Buffer comes back as one, without what else its memory holds', () => {
    const copy = copyOf({ name: Buffer.from('ann') }) as { name: Buffer };
    expect(copy.name.toString()).toBe('ann');
    expect(textOf(Buffer.from('ann'))).toBe('{"$buffer":"YW5u"}');
    expect(textOf(new Uint8Array(100).subarray(3, 4))).toBe('{"$bytes":"AA=="}');
  });

  test('takes the objects of another realm', () => {
    const foreign: unknown = runInNewContext('({ a: new Map([[1, new Date(5)]]) })');
    expect(copyOf(foreign)).toStrictEqual({ a: new Map([[1, new Date(5)]]) });
  });

  test('refuses what it can not keep, by its place', () => {
    class Account {
      balance = 1;
    }
    const account = new Map([['ann', [new Account()]]]);
    const loop: Record<string, unknown> = {};
    loop['self'] = { loop };
    const deep = Array.from({ length: 600 }).reduce(inner => [inner], 1);
    const places: [unknown, string][] = [
      [{ account }, '.account.get("ann")[0] is an instance of the class Account'],
      [Promise.resolve(1), 'it is an instance of Promise'],
      [{ run: () => 1 }, '.run is a function'],
      [new Set([Symbol('x')]), '.values() is a symbol'],
      [[new Error('x')], '[0] is an instance of Error'],
      [new Map([[new Account(), 1]]), '.keys() is an instance of the class Account'],
      [loop, '.self.loop is a part of itself'],
      [deep, 'it is nested more than 500 deep'],
    ];
    for (const [value, message] of places) {
      expect(() => jsonCodec.encode(value)).toThrow(message);
    }
  });

  test.each([
    '{"$inc":{"count":1}}',
    '{"update":{"$set":{"name":"ann"}}}',
    '[{"$set":[1,2]},{"$ref":"#/a"}]',
    '{"$set":"abc"}',
    '{"$date":1700000000000}',
    '{"$number":"12"}',
    '{"$map":{"input":"$a"}}',
    '{"$plain":{"a":1}}',
  ])('reads %s, which the first release stored, as plain data', text => {
    expect(jsonCodec.decode(new TextEncoder().encode(text))).toEqual(JSON.parse(text));
  });
});
