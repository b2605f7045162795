import { expect, test } from 'vitest';
import { Slab } from './slab.ts';

test('arrays of any size are zeroed and never overlap', () => {
  const slab = new Slab(1024);
  const arrays = Array.from({ length: 200 }, (_, length) => {
    const bytes = slab.take(length);
    expect(bytes).toEqual(new Uint8Array(length));
    return bytes.fill(length);
  });
  for (const [i, bytes] of arrays.entries()) expect(bytes).toEqual(new Uint8Array(i).fill(i));
});

test('only small arrays share a buffer', () => {
  const slab = new Slab(1024);
  expect(new Set(Array.from({ length: 32 }, () => slab.take(64).buffer)).size).toBe(2);
  expect(slab.take(65).buffer.byteLength).toBe(65);
});

test('a copy does not change with its sources', () => {
  const source = Uint8Array.of(1, 2);
  const copy = new Slab().copyOf(source, source);
  source.fill(0);
  expect([...copy]).toEqual([1, 2, 1, 2]);
});
