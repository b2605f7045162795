// The roles that a salvage gives the members when the database is ahead of the last intact configuration entry.

import { expect, test } from 'vitest';
import { EMPTY_CONFIG, encodeAddressBook } from '../members/address-book.ts';
import { type Inspection, planSalvage } from './salvage.ts';

const recordOf = (id: number) => ({ address: `n${id}:2380`, birth: 10 + id });

/** `votes` is the pending role of node 3, if it has one. */
function book(ids: number[], votes?: boolean): Uint8Array {
  const members = new Map(ids.map(id => [id, recordOf(id)]));
  const wishes = new Map(votes === undefined ? [] : [[3, { ...recordOf(3), votes }]]);
  return encodeAddressBook({ cluster: 7, members, wishes });
}

test.each([
  ['votes if its promotion is done', book([1, 2, 3], true), book([1, 2, 3]), [1, 2, 3], []],
  [
    'waits for a pending promotion',
    book([1, 2, 3], true),
    book([1, 2, 3, 4], true),
    [1, 2, 4],
    [3],
  ],
  ['stays one if it was added as one', book([1, 2, 3], false), book([1, 2, 3]), [1, 2], [3]],
  ['gets no vote if it was removed', book([1, 2, 3], true), book([1, 2]), [1, 2], [3]],
])('a learner %s', async (_, inLog, inDatabase, voters, learners) => {
  const config = { ...EMPTY_CONFIG, voters: [1, 2], learners: [3] };
  const entries = [{ term: 1, index: 5, kind: 'config', config, data: inLog }];
  const inspection = {
    identity: { clusterId: 7, nodeId: 1, birth: 11 },
    log: { owner: null, records: [{ kind: 'entries', entries }, { kind: 'gap' }] },
    disk: { list: async () => [], describe: String },
    damage: ['the log is damaged'],
    recovered: null,
    snapshots: [],
    snapshotDamage: [],
  } as unknown as Inspection;
  const { membership } = await planSalvage({
    inspection,
    database: { applied: { term: 1, index: 9 }, book: inDatabase, damage: null },
    bookOf: () => Promise.reject(new Error('there is no snapshot')),
    ownId: () => 1,
  });
  expect(membership.config).toMatchObject({ voters, learners });
});
