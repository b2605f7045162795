import { describe, expect, test } from 'vitest';
import type { Configuration, NodeId } from '../engine/raft/types.ts';
import { derivedBirth, derivedCluster } from '../engine/wire/derived-identity.ts';
import { FORMATS_MIN } from '../engine/wire/message.ts';
import {
  AddressBook,
  encodeAddressBook,
  isStateOfOtherCluster,
  listsReplica,
  type MemberRecord,
} from './address-book.ts';

import { type LeaderView, nextChange } from './next-change.ts';

const NO_DATA = new Uint8Array(0);
const NOBODY_SEEN: Omit<LeaderView, 'currentRecord'> = {
  newcomers: new Map(),
  isConnected: () => true,
  isGone: () => false,
  followDeclared: () => null,
  formats: 0,
};

function voters(...ids: NodeId[]): Configuration {
  return { voters: ids, outgoing: [], learners: [], learnersNext: [] };
}

function residence(id: NodeId, address = `host-${id}:1`): [NodeId, MemberRecord] {
  return [id, { address, birth: 100 + id }];
}

/** Founded by 1, 2 and 3. */
function founded(): AddressBook {
  const book = new AddressBook();
  const members = new Map([1, 2, 3].map(id => residence(id)));
  book.append({
    index: 1,
    config: voters(1, 2, 3),
    data: encodeAddressBook({ cluster: 7, members }),
  });
  return book;
}

test('a configuration names the residences of its members, and a change carries the rest along', () => {
  const book = founded();
  const data = encodeAddressBook(book.newest, new Map([residence(4), residence(2, 'elsewhere:1')]));
  book.append({ index: 5, config: voters(1, 2, 3, 4), data });
  expect(book.newest.cluster).toBe(7);
  expect([...book.newest.members]).toEqual([
    residence(1),
    residence(2, 'elsewhere:1'),
    residence(3),
    residence(4),
  ]);
  expect(listsReplica(book.newest, 4, 104)).toBe(true);
  expect(listsReplica(book.newest, 4, 105)).toBe(false);
});

test('a member on its way out is still to be found until the joint configuration is left', () => {
  const book = founded();
  const data = encodeAddressBook(book.newest, new Map([[3, null]]));
  book.append({ index: 5, config: { ...voters(1, 2), outgoing: [1, 2, 3] }, data });
  expect(book.newest.members.get(3)).toEqual(residence(3)[1]);
  book.append({ index: 6, config: voters(1, 2), data: NO_DATA });
  expect([...book.newest.members.keys()]).toEqual([1, 2]);
});

test('a node that restores a joint configuration knows who is on the way out, whose vote still counts', () => {
  const book = founded();
  const config = { ...voters(1, 2), outgoing: [1, 2, 3] };
  const stored = encodeAddressBook(book.newest, new Map([[3, null]]));
  const restored = new AddressBook();
  restored.restore({ index: 5, config, data: stored });
  expect(listsReplica(restored.committed, 3, 103)).toBe(true);
  restored.append({ index: 6, config: voters(1, 2), data: NO_DATA });
  expect(listsReplica(restored.newest, 3, 103)).toBe(false);
});

test('an entry takes the place of those that were never committed, and of no other', () => {
  const book = founded();
  book.commitTo(1);
  book.append({ index: 5, config: voters(1, 2), data: NO_DATA });
  book.append({ index: 6, config: voters(1), data: NO_DATA });
  expect(book.committed.config.voters).toEqual([1, 2, 3]);
  book.append({ index: 5, config: voters(1, 3), data: NO_DATA });
  expect(book.newest.config.voters).toEqual([1, 3]);
  book.truncateAfter(4);
  expect(book.newest.config.voters).toEqual([1, 2, 3]);
  book.truncateAfter(0);
  expect(book.newest.index).toBe(1);
});

test('data that is no address book is passed over', () => {
  const book = founded();
  const wrong = ['{', '7', 'null', '{"cluster":1,"members":[[1]]}', '{"cluster":"x","members":[]}'];
  for (const [i, text] of wrong.entries()) {
    const data = new TextEncoder().encode(text);
    book.append({ index: 2 + i, config: voters(1, 2, 3), data });
    expect([...book.newest.members.values()]).toHaveLength(3);
    expect(book.newest.cluster).toBe(7);
  }
});

test('a snapshot takes the place of what is before it, and leaves what the log has after it', () => {
  const book = founded();
  const data = encodeAddressBook(book.newest, new Map([residence(4)]));
  book.append({ index: 9, config: voters(1, 2, 3, 4), data });
  const members = new Map([1, 2].map(id => residence(id)));
  book.restore({
    index: 5,
    config: voters(1, 2),
    data: encodeAddressBook({ cluster: 7, members }),
  });
  expect(book.committed.config.voters).toEqual([1, 2]);
  expect(listsReplica(book.newest, 4, 104)).toBe(true);
});

test('a state is known to be of another cluster than the log beside it', () => {
  const written = (cluster: number, ids: NodeId[], index: number) => {
    const data = encodeAddressBook({ cluster, members: new Map(ids.map(id => residence(id))) });
    return { index, config: voters(...ids), data };
  };
  const founding = written(7, [1, 2, 3], 1);
  const left = { index: 3, config: voters(1, 2), data: NO_DATA };
  const goesOnAlone = written(9, [1], 8);
  // The log has what the state is of; later configurations are not in it yet.
  expect(isStateOfOtherCluster([written(7, [1, 2, 3], 0), founding, left, goesOnAlone], 5)).toBe(
    false,
  );
  expect(isStateOfOtherCluster([written(8, [1, 2, 3], 0), founding, left, goesOnAlone], 5)).toBe(
    true,
  );
  expect(isStateOfOtherCluster([written(9, [1], 0), founding, goesOnAlone], 8)).toBe(false);
  // The log is compacted: what is left of it is the list of voters.
  expect(isStateOfOtherCluster([{ ...written(7, [1, 2, 3], 4) }], 9)).toBe(false);
  expect(isStateOfOtherCluster([{ ...written(8, [4, 5, 6], 4), config: voters(1, 2, 3) }], 9)).toBe(
    true,
  );
  // A lost state has no book.
  expect(isStateOfOtherCluster([{ ...founding, data: NO_DATA }, founding], 0)).toBe(false);
});

describe('a cluster of the first release, whose entries know addresses and no replicas', () => {
  const former = (addresses: object) => new TextEncoder().encode(JSON.stringify(addresses));

  test('gets one identity, and its replicas one birth each, on every member', () => {
    const one = new AddressBook(5);
    const other = new AddressBook(5);
    one.restore({ index: 0, config: voters(1, 2, 3), data: NO_DATA });
    other.restore({ index: 0, config: voters(1, 2), data: NO_DATA });
    other.append({ index: 9, config: voters(1, 2, 3), data: former({ 3: 'c:1' }) });
    expect(one.newest).toMatchObject({ cluster: derivedCluster(5), isGiven: true });
    expect(other.newest.cluster).toBe(one.newest.cluster);
    expect(other.newest.members.get(3)).toEqual({ address: 'c:1', birth: derivedBirth(5, 3) });
    for (const id of [1, 2, 3])
      expect(listsReplica(one.newest, id, derivedBirth(5, id))).toBe(true);
    expect(new Set([5, 6].map(derivedCluster)).size).toBe(2);
  });

  test('has them in its log from the next configuration on', () => {
    const book = new AddressBook(5);
    book.restore({ index: 7, config: voters(1, 2), data: former({ 1: 'a:1', 2: 'b:1' }) });
    const view = { ...NOBODY_SEEN, currentRecord: (_: NodeId, known: MemberRecord) => known };
    const step = nextChange(book.newest, view);
    expect(step).toMatchObject({ changes: [] });
    book.append({
      index: 8,
      config: voters(1, 2),
      data: encodeAddressBook(book.newest, step!.members),
    });
    expect(book.newest).toMatchObject({ cluster: derivedCluster(5), isGiven: false });
    expect(nextChange(book.newest, view)).toMatchObject({ changes: [], formats: FORMATS_MIN });
    expect(nextChange({ ...book.newest, formats: FORMATS_MIN }, view)).toBe(null);
  });
});
