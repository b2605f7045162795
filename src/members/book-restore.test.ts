import { expect, test } from 'vitest';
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
