import { describe, expect, test } from 'vitest';
import { NO_DATA, NO_NODE } from '../../../src/core/engine/raft/types.ts';
import { bytes, entry, logOf, voters } from '../../support/core-cluster.ts';
import {
  at,
  changeOf,
  FIVE,
  follower,
  leader,
  logOfLength,
  metaAt,
  newLeader,
  Replica,
} from './replica.ts';

const refusalOf = (r: Replica, text: string, more = {}) =>
  r.change(text, more).receipts[0]!.refusal;

describe.each([
  [
    'an entry',
    { kind: 'found', config: FIVE, data: NO_DATA },
    { entries: [{ ...entry(1, 1, '', 'config'), config: FIVE }] },
  ],
  ['a snapshot', { kind: 'foundFrom', meta: metaAt(9, 1, FIVE) }, { snapshot: metaAt(9, 1, FIVE) }],
] as const)('a bootstrap from %s', (_, input, stored) => {
  test.each([0, 4])('begins an empty log in term 1, and keeps a later term: %d', term => {
    const r = new Replica({ entries: [], config: voters(), term });
    expect(r.do(input)).toMatchObject(stored);
    expect(r.state).toMatchObject({ currentTerm: term || 1, leader: NO_NODE, config: FIVE });
  });

  test('does nothing once a leader has sent its log', () => {
    expect(follower().do(input)).toMatchObject({ entries: [], snapshot: null });
  });
});

describe('a change', () => {
  test('is forwarded to the leader, and refused without one', () => {
    const change = changeOf('addLearner 4');
    expect(follower().change('addLearner 4').sent).toEqual([
      { kind: 'forwardChange', from: 1, to: 2, term: 1, ...change },
    ]);
    expect(leader().hear('forwardChange', 2, change).sent[0]).toMatchObject({
      batch: 7,
      first: at(3, 2),
    });
    expect(new Replica().change('addLearner 4').receipts).toEqual([
      { batch: 7, first: null, refusal: 'noLeader' },
    ]);
  });

  test.each([
    '',
    'addVoter 4, addLearner 4',
    'addLearner 7',
    'addVoter 4.5',
    `addVoter ${2 ** 53}`,
  ])('is invalid: "%s"', text => {
    expect(refusalOf(leader({ config: { ...voters(1, 2, 3), learners: [7] } }), text)).toBe(
      'invalidChange',
    );
  });

  test('may have only data, the expected configuration, or the largest id', () => {
    expect(refusalOf(leader(), '', { data: bytes('x') })).toBeNull();
    expect(refusalOf(leader(), `addLearner ${2 ** 53 - 1}`, { expectedConfigIndex: 0 })).toBeNull();
  });

  test('is refused during a transfer of leadership', () => {
    const r = leader();
    r.do({ kind: 'transfer', to: 2 });
    expect(refusalOf(r, 'addLearner 4')).toBe('transferring');
  });

  test('makes the leader probe a new member at the end of its log', () => {
    const r = leader({ config: voters(1, 5, 3) });
    r.change('addLearner 7');
    expect(r.state.progress).toMatchObject([
      { id: 3, learner: false },
      { id: 5 },
      { id: 7, learner: true, nextIndex: 4 },
    ]);
  });

  test.each([
    ['addVoter 2', voters(1, 2, 3, 5)],
    ['remove 3', voters(1, 5)],
    [
      'addLearner 3, addVoter 9, addLearner 6',
      { voters: [1, 5, 9], outgoing: [1, 3, 5], learners: [6], learnersNext: [3] },
    ],
  ])('§4.3: is joint only for several voters: %s', (text, config) => {
    expect(leader({ config: voters(1, 3, 5) }).change(text).entries).toMatchObject([{ config }]);
  });

  test('§4.3: leaves its joint configuration only when that is committed', () => {
    const r = leader();
    r.propose(1);
    r.change('addVoter 4, remove 3');
    expect(r.hear('appendAccepted', 2, { match: 3 }).entries).toEqual([]);
    expect(r.acks(2).entries).toMatchObject([{ config: voters(1, 2, 4) }]);
  });

  test("§4.3: of an earlier leader is finished only after a commit in the new leader's term", () => {
    const config = { ...voters(1, 2), outgoing: [1, 3] };
    const r = newLeader({ config, entries: logOf(1, 1), commitLimit: () => 2 });
    expect(r.acks(2, 3)).toMatchObject({ committed: [{ index: 2 }], entries: [] });
  });

  test.each([false, true])(
    '§4.2.2: that removes the leader ends its term at the commit, after its reads (no successor: %s)',
    lacksState => {
      const r = leader({ config: voters(1, 2) });
      r.propose(1);
      r.change('remove 1');
      r.hear('appendAccepted', 2, { match: 3 });
      r.read();
      expect(r.hear('appendAccepted', 2, { lacksState }).reads).toEqual([{ read: 7, index: 3 }]);
      expect(r.state).toMatchObject({ role: 'follower', leader: NO_NODE });
    },
  );

  test('that is not committed can still be truncated after a compaction', () => {
    const entries = [entry(1, 1), { ...entry(2, 1, '', 'config'), config: FIVE }];
    const r = follower({ entries, trailingEntries: 0 });
    r.do({ kind: 'snapshotTaken', meta: metaAt(1) });
    r.hear('append', 3, { term: 2, prev: at(1, 1), entries: [entry(2, 2)] });
    expect(r.state.config).toEqual(voters(1, 2, 3));
  });
});

describe('§4.2.1: a learner', () => {
  function withLearner(promoteLagMax: number) {
    const r = newLeader({
      config: { ...voters(1, 2, 3), learners: [7] },
      entries: logOfLength(9),
      promoteLagMax,
    });
    r.acks(2);
    return r;
  }

  test('that has never answered is not promoted, but can be removed', () => {
    const r = withLearner(100);
    expect([refusalOf(r, 'addVoter 7'), refusalOf(r, 'remove 7')]).toEqual(['learnerBehind', null]);
  });

  test.each([
    [7, 10, null],
    [6, 1, 'learnerBehind'],
    [10, 11, 'learnerBehind'],
  ])(
    'may lack promoteLagMax entries, and be silent for an election timeout: match %d, %d ticks',
    (match, ticks, refusal) => {
      const r = withLearner(3);
      r.hear('appendAccepted', 7, { match });
      r.tick(ticks, 2);
      expect(refusalOf(r, 'addVoter 7')).toBe(refusal);
    },
  );

  test.each([
    [20, null],
    [19, 'learnerBehind'],
  ])('under steady writes may lack those of an election timeout: match %d', (match, refusal) => {
    const r = withLearner(0);
    for (let i = 0; i < 20; i++) {
      r.propose(1);
      r.tick(1, 2);
    }
    r.hear('appendAccepted', 7, { match });
    expect(refusalOf(r, 'addVoter 7')).toBe(refusal);
  });
});
