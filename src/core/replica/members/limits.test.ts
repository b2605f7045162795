import { expect, test } from 'vitest';
import { AddressBook } from '../../members/address-book.ts';
import { peerList } from '../settings.ts';
import { checkAdditions } from './limits.ts';

const member = { address: 'a'.repeat(512), birth: 0, votes: false };
const pageWith = (count: number) => ({
  ...new AddressBook().newest,
  wishes: new Map(Array.from({ length: count }, (_, i) => [i + 1, member])),
});

test('a cluster takes no more members than a handshake carries, and can still shrink', () => {
  expect(() => checkAdditions(pageWith(400), [[1000, member]])).not.toThrow();
  expect(() => checkAdditions(pageWith(500), [[1000, member]])).toThrow(/can take no more/);
  expect(() => checkAdditions(pageWith(500), [[1, null]])).not.toThrow();
});

test.each(['ä'.repeat(257), 7])('an address is a string of at most 512 bytes', address => {
  expect(() => peerList({ 1: address as string }, 1)).toThrow(/at most 512 bytes/);
});
