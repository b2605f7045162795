import { describe, expect, test } from 'vitest';
import { emptyTxnRequest } from '../api/txn-codec.ts';
import {
  deleteRequest,
  filled,
  keyRange,
  op,
  prefixRange,
  putRequest,
  when,
} from './operations.ts';

const range = (prefix: number[]) => {
  const { key, rangeEnd } = prefixRange(Uint8Array.from(prefix));
  return [[...key], [...rangeEnd]];
};

describe('ranges', () => {
  test('a prefix ends where its last raisable byte is one higher', () => {
    expect(range([1, 2])).toEqual([
      [1, 2],
      [1, 3],
    ]);
    expect(range([1, 0xff, 0xff])).toEqual([[1, 0xff, 0xff], [2]]);
  });

  test('a prefix of 0xff bytes, or an empty one, has an open end', () => {
    expect(range([0xff, 0xff])).toEqual([[0xff, 0xff], [0]]);
    expect(range([])).toEqual([[0], [0]]);
  });

  test('a prefix given as bytes is not changed', () => {
    const prefix = Uint8Array.of(5);
    prefixRange(prefix);
    expect([...prefix]).toEqual([5]);
  });

  test('a range without an end is open', () => {
    expect([...keyRange('a').rangeEnd]).toEqual([0]);
    expect(keyRange('a', 'c').rangeEnd).toEqual(new TextEncoder().encode('c'));
  });
});

describe('transactions', () => {
  test('conditions name their target, relation and operand', () => {
    expect(when.modRevision('k', '=', 5)).toEqual({
      key: new TextEncoder().encode('k'),
      rangeEnd: new Uint8Array(0),
      result: 0,
      target: 2,
      targetUnion: { kind: 'modRevision', modRevision: 5 },
    });
    expect(when.version('k', '>', 1)).toMatchObject({ result: 1, target: 0 });
    expect(when.createRevision('k', '<', 1)).toMatchObject({ result: 2, target: 1 });
    expect(when.value('k', '!=', 'v')).toMatchObject({ result: 3, target: 3 });
    expect(when.lease('k', '=', 7n)).toMatchObject({ target: 4, targetUnion: { lease: 7n } });
  });

  test('operations take one key or a range', () => {
    expect(op.delete(prefixRange('a'), { prevKv: true })).toMatchObject({
      kind: 'deleteRange',
      deleteRange: { rangeEnd: new TextEncoder().encode('b'), prevKv: true },
    });
    expect(op.get('a', { limit: 3 })).toMatchObject({ kind: 'range', range: { limit: 3 } });
    expect(op.put('a', 'b')).toMatchObject({ kind: 'put', put: { lease: 0n } });
  });
});

describe('plain JavaScript', () => {
  test('a value that is neither text nor bytes is refused, never stored as nothing', () => {
    for (const value of [42, null, undefined, [1], { a: 1 }, true]) {
      expect(() => putRequest('retries', value as never)).toThrow(TypeError);
      expect(() => when.value('retries', '=', value as never)).toThrow(TypeError);
    }
    expect(() => putRequest('retries', 42 as never)).toThrow('the value must be a string');
  });

  test('a range of text is what its text says, and never all keys by mistake', () => {
    const { key, rangeEnd } = deleteRequest({ key: 'a', rangeEnd: 'b' });
    expect([key, rangeEnd]).toEqual([Uint8Array.of(97), Uint8Array.of(98)]);
    for (const keys of [{ key: 'a' }, { key: 1, rangeEnd: 2 }, { prefix: 'a' }, 5, undefined]) {
      expect(() => deleteRequest(keys as never)).toThrow(TypeError);
    }
  });

  test('options that no request has, and relations that do not exist, are named', () => {
    expect(() => op.get('a', { limt: 3 } as never)).toThrow('there is no option limt');
    expect(() => op.get('a', { limit: '3' } as never)).toThrow('limit must be a number');
    const one = op.put('a', 'b') as never;
    expect(() => filled(emptyTxnRequest(), { success: one })).toThrow('success must be a list');
    expect(() => when.version('a', '>=' as never, 1)).toThrow('not >=');
    expect(op.get('a', { limit: undefined } as never)).toMatchObject({ range: { limit: 0 } });
  });
});
