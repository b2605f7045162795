import { expect, test } from 'vitest';
import { newMessage, taggedInPlace } from './headroom.ts';

test('a large message is tagged in its own memory, once', () => {
  const message = newMessage(20_000).fill(7);
  const tagged = taggedInPlace(1, message)!;
  expect(taggedInPlace(2, message)).toBeNull();
  expect(tagged.buffer).toBe(message.buffer);
  expect(tagged.join('')).toBe(`1${'7'.repeat(20_000)}`);
});

test('the byte before any other array is left alone', () => {
  expect(taggedInPlace(1, new Uint8Array(20_000).subarray(1))).toBeNull();
  expect(taggedInPlace(1, newMessage(20_000).subarray(1))).toBeNull();
  expect(taggedInPlace(1, newMessage(10))).toBeNull();
});
