import { expect, test } from 'vitest';
import { NO_DATA } from '../engine/raft/types.ts';
import { AddressBook, firstConfig, listsReplica } from './address-book.ts';

const member = (id: number) => ({ id, address: `host-${id}:1`, birth: 10 * id });

test.each(['an empty', 'an outdated'])(
  'the end of a joint configuration that reaches %s node during a restore takes the book of the snapshot',
  kind => {
    const book = new AddressBook(1);
    if (kind === 'an outdated') book.restore({ index: 1, ...firstConfig(77, [member(1)], 5) });
    const { config, data } = firstConfig(77, [1, 2].map(member), 6);
    book.append({ index: 21, config, data: new Uint8Array() });
    book.restore({ index: 20, config: { ...config, outgoing: [1] }, data });
    expect(book.newest).toMatchObject({ index: 21, cluster: 77, formats: 6, isGiven: false });
    expect(listsReplica(book.newest, 2, 20)).toBe(true);
  },
);

const two = firstConfig(77, [1, 2].map(member), 6);
const joint = { index: 20, config: { ...two.config, outgoing: [1] }, data: two.data };
const jointEnd = { index: 21, config: two.config, data: NO_DATA };

test.each([
  ['kept', 21],
  ['truncated', 20],
])('the end of a joint configuration waits for a lost book, and is %s', (_, lastIndex) => {
  const book = new AddressBook(1);
  book.markLost();
  book.append(jointEnd);
  expect(book.newest).toMatchObject({ index: 0, cluster: 0 });
  book.truncateAfter(lastIndex);
  book.restore(joint);
  expect(book.newest).toMatchObject({ index: lastIndex, cluster: 77 });
});

test('a snapshot from before a committed joint change leaves the added members in the book', () => {
  const book = new AddressBook(1);
  book.markLost();
  book.append(joint);
  book.append(jointEnd);
  book.commitTo(21);
  book.restore({ index: 1, ...firstConfig(77, [member(1)], 5) });
  expect(book.newest).toMatchObject({ index: 21, formats: 6 });
  expect(listsReplica(book.newest, 2, 20)).toBe(true);
});
