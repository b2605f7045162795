import { describe, expect, test } from 'vitest';
import { INSTALLED, UNUSABLE } from '../../../src/core/engine/raft/snapshot.ts';
import { NO_NODE } from '../../../src/core/engine/raft/types.ts';
import { bytes, entry } from '../../support/core-cluster.ts';
import {
  at,
  follower,
  leader,
  logOfLength,
  metaAt,
  newLeader,
  type Options,
  Replica,
  STATE_LOST,
} from './replica.ts';

const chunk = (offset: number, index = 5, to = 2) =>
  ({
    kind: 'snapshotChunk',
    to,
    meta: metaAt(index),
    offset,
    data: bytes('four'),
    done: false,
  }) as const;
const written = (meta = metaAt(9), more = {}) =>
  ({ kind: 'snapshotWritten', from: 2, meta, next: 4, done: true, ok: true, ...more }) as const;
const ticksUntilRead = (r: Replica) =>
  r.ticksUntil(({ snapshotReads }) => snapshotReads.length > 0, 3);

/** A leader with entries 6 to 8, which has asked its driver for a snapshot for node 2. */
function sending(options?: Options) {
  const r = newLeader({ snapshot: metaAt(5), entries: [entry(6, 1), entry(7, 1)], ...options });
  r.acks(3);
  r.hear('appendRejected', 2, { rejected: 7 });
  return r;
}

function install(r: Replica, meta = metaAt(9)) {
  r.hear('snapshot', 2, { meta, done: true });
  return r.do(written(meta));
}

describe('a leader that sends a snapshot', () => {
  test.each([
    ['its request', () => {}],
    ['a chunk', (r: Replica) => [r.tick(4), r.do(chunk(0))]],
    ['the progress of a chunk', (r: Replica) => [r.tick(4), r.do({ kind: 'moving', peer: 2 })]],
  ])('reads again an election timeout after %s', (_, act) => {
    const r = sending();
    act(r);
    expect(ticksUntilRead(r)).toBe(10);
  });

  test('sends heartbeats that any log accepts', () => {
    expect(sending().tick().sent[0]).toMatchObject({ to: 2, prev: at(0, 0) });
  });

  test('drops chunks that nobody waits for', () => {
    expect(sending().do(chunk(0, 5, 3), chunk(0, 5, 9)).sent).toEqual([]);
    expect(follower().do(chunk(0)).sent).toEqual([]);
  });

  test('ignores late rejections, and replies about other snapshots', () => {
    const r = sending();
    for (const id of [2, 3]) r.hear('snapshotReply', id, { lastIndex: 5, next: INSTALLED });
    r.do(chunk(0));
    r.hear('snapshotReply', 2, { lastIndex: 4, next: INSTALLED });
    expect(r.hear('appendRejected', 2, { rejected: 7 }).snapshotReads).toEqual([]);
    expect(r.progress(2)).toMatchObject({ state: 'snapshot', matchIndex: 0 });
  });

  function halfway() {
    const r = sending();
    r.do(chunk(0));
    r.hear('snapshotReply', 2, { lastIndex: 5, next: 4 });
    return r;
  }

  test('never continues it with the bytes of another', () => {
    expect(halfway().do(chunk(4, 7))).toMatchObject({
      sent: [],
      snapshotReads: [{ meta: null, offset: 0 }],
    });
  });

  test.each([5, 7])('begins again when its driver does, with the snapshot at %d', index => {
    const r = halfway();
    expect(r.do(chunk(0, index)).sent).toMatchObject([{ offset: 0 }]);
    expect(r.tick(10, 3).snapshotReads).toMatchObject([{ meta: metaAt(index), offset: 0 }]);
  });

  test('continues with the entries after it once it is installed', () => {
    const r = halfway();
    expect(r.hear('snapshotReply', 2, { lastIndex: 5, next: INSTALLED }).sent).toMatchObject([
      { prev: at(5, 1), acknowledged: 5 },
    ]);
    expect(ticksUntilRead(r)).toBe(Infinity);
  });

  test('probes after it if the reply may be that of an earlier member with this id', () => {
    const r = leader({ snapshot: metaAt(5), entries: [entry(6, 1)] });
    r.change('addLearner 4');
    r.hear('appendRejected', 4, { rejected: r.progress(4).nextIndex - 1 });
    r.do(chunk(0, 5, 4));
    expect(r.hear('snapshotReply', 4, { lastIndex: 5, next: INSTALLED })).toMatchObject({
      sent: [{ to: 4, prev: at(5, 1), acknowledged: 0 }],
      snapshotReads: [],
    });
  });

  test('stops when a late acknowledgement shows that the log suffices', () => {
    const r = halfway();
    expect(r.hear('appendAccepted', 2, { match: 4 }).sent).toEqual([]);
    expect(r.hear('appendAccepted', 2, { match: 5 }).sent).toMatchObject([{ prev: at(5, 1) }]);
  });

  test('for a lost state sends one, also across a broken link, until it is installed', () => {
    const r = leader();
    const ask = () => r.hear('appendAccepted', 2, { lacksState: true }).snapshotReads.length;
    expect([ask(), ask()]).toEqual([1, 0]);
    expect(r.do({ kind: 'unreachable', peer: 2 }, chunk(0, 1)).sent).toMatchObject([
      { kind: 'snapshot' },
    ]);
    r.hear('snapshotReply', 2, { lastIndex: 1, next: INSTALLED });
    expect(ticksUntilRead(r)).toBe(Infinity);
  });

  test('needs a state of its own', () => {
    expect(
      newLeader(STATE_LOST).hear('appendAccepted', 2, { lacksState: true }).snapshotReads,
    ).toEqual([]);
  });
});

describe('a follower that gets a snapshot', () => {
  test('takes its sender as the leader, unless the term is over (IS1)', () => {
    const r = new Replica({ term: 2 });
    expect(r.hear('snapshot', 3, { term: 1 }).sent).toEqual([
      { kind: 'snapshotReply', from: 1, to: 3, term: 2, lastIndex: 9, next: 0, round: 0 },
    ]);
    expect(r.raft.leader).toBe(NO_NODE);
    r.hear('snapshot', 2);
    expect(r.raft.leader).toBe(2);
  });

  test('writes a repeated chunk once, and confirms no round when it is written', () => {
    const r = follower();
    for (const offset of [0, 4]) r.hear('snapshot', 2, { offset });
    expect(r.hear('snapshot', 2, { offset: 4 })).toMatchObject({
      snapshotWrites: [],
      sent: [{ next: 8 }],
    });
    expect(r.do(written(metaAt(9), { done: false })).sent).toMatchObject([{ round: 0 }]);
  });

  test.each([
    ['sender', 3, metaAt(9)],
    ['index', 2, metaAt(10)],
    ['term', 2, metaAt(9, 2)],
  ])('does not continue it with a chunk of another %s', (_, from, meta) => {
    const r = follower();
    r.hear('snapshot', 2);
    expect(r.hear('snapshot', from, { term: 2, meta, offset: 4 }).sent).toMatchObject([
      { next: 0 },
    ]);
  });

  test('ignores the end of a write for another one', () => {
    const r = follower();
    r.hear('snapshot', 2);
    expect(r.do(written(metaAt(8)), written(metaAt(9), { from: 3 }))).toMatchObject({
      sent: [],
      snapshot: null,
    });
  });

  test.each([
    ['it was damaged', (r: Replica) => r.do(written(metaAt(9), { ok: false }))],
    ['it was installed', (r: Replica) => r.do(written())],
    ['its own election', (r: Replica) => r.elect()],
  ])('forgets it after %s', (_, end) => {
    const r = follower();
    r.hear('snapshot', 2);
    end(r);
    expect(r.do(written())).toMatchObject({ sent: [], snapshot: null });
  });

  test('does not install it if the log has caught up meanwhile', () => {
    const r = follower({ entries: logOfLength(9) });
    r.hear('snapshot', 2);
    r.hear('append', 2, { leaderCommit: 9 });
    expect(r.do(written())).toMatchObject({ sent: [{ next: INSTALLED }], snapshot: null });
  });

  test('on request takes only one that reaches the wanted index', () => {
    const r = follower({ entries: logOfLength(9), commit: 9 });
    r.do({ kind: 'wantSnapshot', index: 9 });
    expect(r.hear('snapshot', 2, { meta: metaAt(8) }).sent).toMatchObject([{ next: UNUSABLE }]);
    expect(install(r).snapshot).toEqual(metaAt(9));
    expect(r.state.lacksState).toBe(false);
  });

  test.each([5, 6])(
    'for a lost state keeps its log and its writes in flight (commit %d)',
    leaderCommit => {
      const r = follower(STATE_LOST);
      r.isDiskSlow = true;
      r.hear('append', 2, { entries: [entry(6, 1)], leaderCommit });
      expect(install(r, metaAt(5))).toMatchObject({ snapshot: metaAt(5), entries: [] });
      expect(r.persist().committed).toHaveLength(leaderCommit - 5);
      r.persist();
      expect(r.state.stableIndex).toBe(6);
    },
  );

  test.each([
    [2, 2],
    [6, 4],
  ])(
    'acknowledges only what was committed (%d) and durable until it is stored',
    (leaderCommit, match) => {
      const r = follower({ entries: logOfLength(4) });
      r.isDiskSlow = true;
      r.hear('append', 2, { entries: [entry(5, 1), entry(6, 1)], leaderCommit });
      install(r);
      expect(r.hear('append', 2).messages).toMatchObject([{ match }]);
    },
  );
});

describe('a compaction at index 20', () => {
  /** Each counts as 32 bytes. */
  const entries = Array.from({ length: 20 }, (_, i) => entry(i + 1, 1));
  const compacted = (r: Replica, more = {}) => {
    r.do({ kind: 'snapshotTaken', meta: metaAt(20), ...more });
    return r.state.compacted.index;
  };

  test.each([
    [{}, {}, 0],
    [{ trailingBytesMax: 96 }, {}, 17],
    [{ trailingBytesMax: 95 }, {}, 18],
    [{}, { obsoleteIndex: 8 }, 8],
    [{}, { obsoleteIndex: 30 }, 20],
  ])('keeps the trailing entries within %j, except obsolete ones: %j', (limits, more, base) => {
    expect(compacted(follower({ entries, commit: 20, ...limits }), more)).toBe(base);
  });

  test('keeps all of a log that is shorter than its trailing entries', () => {
    expect(
      compacted(follower({ snapshot: metaAt(5), entries: entries.slice(5), commit: 20 })),
    ).toBe(5);
  });

  test('happens once', () => {
    const r = follower({ entries, commit: 20 });
    expect([compacted(r), compacted(r, { obsoleteIndex: 8 })]).toEqual([0, 0]);
  });

  test.each([
    [{}, 10, 8],
    [{}, 11, 20],
    [{ heldEntriesMax: 5 }, 1, 15],
    [{ heldBytesMax: 96 }, 1, 17],
    [{ heldBytesMax: 95 }, 1, 18],
  ])(
    'holds entries for a follower within %j, for an election timeout: %d ticks',
    (limits, ticks, base) => {
      const r = newLeader({ entries, trailingEntries: 0, ...limits });
      r.hear('appendAccepted', 2, { match: 8, lacksState: true });
      r.tick(ticks, 3);
      expect(compacted(r)).toBe(base);
    },
  );

  test('holds none for a follower that is already behind the log', () => {
    const r = newLeader({ snapshot: metaAt(5), entries: entries.slice(5), trailingEntries: 0 });
    r.acks(3);
    expect(compacted(r)).toBe(20);
  });

  test.each([
    [20, 0],
    [19, 1],
  ])(
    'needs a snapshot only if it passes the window of a follower, which ends at %d',
    (end, reads) => {
      const r = leader({
        entries: entries.slice(0, end - 2),
        appendEntriesMax: 1,
        inflightMessagesMax: 1,
        trailingEntries: 0,
        heldEntriesMax: 0,
      });
      r.propose(1, 1);
      r.acks(3);
      expect(r.do({ kind: 'snapshotTaken', meta: metaAt(20, 2) }).snapshotReads).toHaveLength(
        reads,
      );
    },
  );
});
