import { describe, expect, test } from 'vitest';
import { entry, logOf, voters } from '../../support/core-cluster.ts';
import {
  at,
  FIVE,
  follower,
  logOfLength,
  metaAt,
  type Options,
  Replica,
  STATE_LOST,
} from './replica.ts';

const slowFollower = (options?: Options) => Object.assign(follower(options), { isDiskSlow: true });

describe('§3.8: a follower with a slow disk', () => {
  test('answers a heartbeat and a repeated append at once, with what is durable', () => {
    const r = slowFollower();
    expect(r.hear('append', 2, { entries: [entry(2, 1), entry(3, 1)] }).afterPersist).toMatchObject(
      [{ match: 3 }],
    );
    expect(r.hear('append', 2).messages).toMatchObject([{ match: 1 }]);
    expect(r.hear('append', 2, { prev: at(0, 0), entries: logOf(1) }).messages).toMatchObject([
      { match: 1 },
    ]);
    expect(r.hear('append', 2, { prev: at(9, 1) }).messages).toMatchObject([
      { rejected: 9, round: 7 },
    ]);
  });

  test.each([at(1, 1), at(9, 1)])('answers a new term only when that is durable: %j', prev => {
    expect(slowFollower().hear('append', 3, { term: 2, prev }).afterPersist).toHaveLength(1);
  });

  test('applies a committed entry only when it is durable, and so is the term', () => {
    const r = slowFollower({ entries: logOf(1, 1) });
    expect(r.hear('append', 3, { term: 2, leaderCommit: 2 }).committed).toEqual([]);
    expect(r.hear('append', 3, { entries: [entry(3, 2)], leaderCommit: 3 }).committed).toEqual([]);
    expect(r.persist().committed).toMatchObject([{ index: 2 }]);
    expect(r.persist().committed).toMatchObject([{ index: 3 }]);
  });

  test('counts a write in flight only up to a later truncation', () => {
    const r = slowFollower({ term: 5 });
    r.hear('append', 2, { entries: [entry(2, 1)] });
    r.hear('append', 2, { entries: [entry(3, 2), entry(4, 3), entry(5, 4)] });
    r.hear('append', 3, { term: 6, prev: at(4, 3), entries: [entry(5, 6)] });
    const stable = [r.state.stableIndex];
    for (let i = 0; i < 3; i++) stable.push(r.persist() && r.state.stableIndex);
    expect(stable).toEqual([1, 2, 4, 5]);
  });
});

describe('the acknowledgements of one turn', () => {
  test.each([
    [
      'are merged',
      [
        [1, 2],
        [1, 3],
        [1, 3],
      ],
      [3],
    ],
    [
      'are not replaced by a lower one',
      [
        [1, 3],
        [1, 2],
        [1, 4],
      ],
      [3, 4],
    ],
    [
      'are not merged across terms',
      [
        [1, 2],
        [2, 3],
      ],
      [2, 3],
    ],
  ])('%s', (_, appends, matches) => {
    const r = follower();
    const inputs = appends.map(([term, last]) =>
      r.message('append', 2, { term: term!, entries: logOfLength(last!).slice(1) }),
    );
    expect(r.do(...inputs).sent).toMatchObject(matches.map(match => ({ match })));
  });
});

describe('an append', () => {
  test.each([
    ['nothing else', true, {}, 0],
    ['nothing else, without commitsTravelAlong', false, {}, 1],
    ['the same commit', true, { leaderCommit: 1 }, 1],
    ['another term', true, { term: 2 }, 1],
    ['another match', true, { prev: at(2, 1) }, 1],
  ])(
    'that tells a commit is answered unless the reply would be a repetition: %s',
    (_, commitsTravelAlong, fields, count) => {
      const r = follower({ entries: logOfLength(3), commitsTravelAlong });
      expect(r.hear('append', 2, { leaderCommit: 2, ...fields }).sent).toHaveLength(count);
    },
  );

  test('AE1: of an earlier term is refused with the end of the log, and confirms no round', () => {
    expect(follower({ term: 3 }).hear('append', 3, { term: 2 }).sent).toMatchObject([
      { hint: at(2, 0), round: 0 },
    ]);
  });

  test('that begins in the compacted log is answered with the commit index', () => {
    const r = follower({ snapshot: metaAt(5), entries: [entry(6, 1)] });
    expect(r.hear('append', 2, { prev: at(4, 1), acknowledged: 5 }).sent).toMatchObject([
      { match: 5 },
    ]);
  });

  test('AE4: that begins before the commit index still brings its new entries', () => {
    const log = logOf(1, 2, 3, 3);
    const r = follower({ entries: log.slice(0, 3), commit: 3 });
    expect(r.hear('append', 2, { prev: at(2, 2), entries: log.slice(2) }).entries).toEqual([
      log[3],
    ]);
  });

  test('AE2: that conflicts gets a hint that stays after the compacted log', () => {
    const r = follower({ snapshot: metaAt(5), entries: [entry(6, 1), entry(7, 1)], term: 2 });
    expect(r.hear('append', 2, { prev: at(7, 2) }).sent).toMatchObject([{ hint: at(6, 1) }]);
  });

  test('that counts more acknowledged entries than the log has halts the follower, wherever it begins', () => {
    expect(follower().hear('append', 2, { acknowledged: 2, prev: at(5, 1) }).halt).toMatchObject({
      kind: 'lostEntries',
    });
  });
});

describe('a restart', () => {
  test('refuses a log with a gap, and settings that can not work', () => {
    expect(() => new Replica({ entries: [entry(1, 1), entry(3, 1)] })).toThrow('consecutive');
    expect(() => new Replica({ heartbeatTicks: 10 })).toThrow('longer than heartbeats');
  });

  test('counts the snapshot and the applied entries as committed', () => {
    expect(new Replica(STATE_LOST).state.commitIndex).toBe(5);
    expect(new Replica({ entries: logOfLength(4), applied: 3 }).state).toMatchObject({
      commitIndex: 3,
      appliedIndex: 3,
    });
  });

  test('applies the committed entries before any input', () => {
    expect(new Replica().state.appliedIndex).toBe(1);
  });

  test('keeps the entries before its snapshot', () => {
    const entries = logOf(1, 2, 3, 4).slice(1);
    const r = new Replica({ snapshot: metaAt(4, 4), entries });
    expect([r.state.compacted, r.raft.entryAt(3)]).toEqual([at(2, 2), entries[1]]);
  });

  test.each([
    [2, FIVE, 3],
    [3, voters(1, 2, 3), 0],
  ])(
    'takes only a configuration after its snapshot at %d from the log',
    (index, config, configIndex) => {
      const entries = [...logOf(1, 1), { ...entry(3, 1, '', 'config'), config: FIVE }];
      expect(new Replica({ snapshot: metaAt(index), entries }).state).toMatchObject({
        config,
        configIndex,
      });
    },
  );
});
