import { describe, expect, test } from 'vitest';
import { entry, logOf, voters } from '../../support/core-cluster.ts';
import { at, command, follower, leader, logOfLength, newLeader, Replica } from './replica.ts';

/** With its overhead, such a command counts as 40 bytes. */
const SMALL = 8;
const commands = (count: number) => Array<number>(count).fill(SMALL);

/** The appends to node 2, each as the index of its `prev` and its number of entries. */
function appendsOf({ sent }: ReturnType<Replica['do']>) {
  return sent
    .flatMap(m => (m.kind === 'append' && m.to === 2 ? `${m.prev.index}+${m.entries.length}` : []))
    .join(' ');
}

describe('a leader', () => {
  test.each([
    [{ appendEntriesMax: 2 }, '2+2 4+2 6+1'],
    [{ appendBytesMax: 120 }, '2+3 5+2'],
    [{ appendBytesMax: 119 }, '2+2 4+2 6+1'],
    [{ appendEntriesMax: 1, inflightBytesMax: 80 }, '2+1 3+1'],
    [{ appendEntriesMax: 1, inflightBytesMax: 81 }, '2+1 3+1 4+1'],
  ])('fills its appends up to %j', (limits, appends) => {
    expect(appendsOf(leader(limits).propose(...commands(5)))).toBe(appends);
  });

  test('sends one more append for each that is acknowledged, also in a window that never empties', () => {
    const r = leader({ config: voters(1, 2), appendEntriesMax: 1, inflightMessagesMax: 3 });
    r.propose(...commands(270));
    for (let match = 3; match < 265; match++)
      expect(appendsOf(r.hear('appendAccepted', 2, { match }))).toBe(`${match + 2}+1`);
    expect(r.progress(2)).toMatchObject({
      inflightMessages: 3,
      inflightBytes: 120,
      ticksSinceContact: 0,
    });
  });

  test('fills the windows of both followers in one Ready', () => {
    const { raft } = leader({ appendEntriesMax: 1 });
    raft.step({ kind: 'propose', batch: 1, proposals: commands(3).map(command) });
    expect(raft.ready()!.messages).toHaveLength(6);
  });

  test('names the last entry that it has sent in a heartbeat', () => {
    const r = leader({ appendEntriesMax: 1, inflightMessagesMax: 1 });
    r.propose(...commands(4));
    expect(appendsOf(r.tick())).toBe('3+0');
  });

  test('sends only heartbeats to a follower that has been silent for more than an election timeout', () => {
    const r = leader();
    expect(r.ticksUntil(() => appendsOf(r.propose(1)) === '', 3)).toBe(11);
  });

  test('probes from the match with an empty window after a broken link', () => {
    const r = leader({ appendEntriesMax: 1 });
    r.propose(...commands(3));
    r.hear('appendAccepted', 2, { match: 3 });
    expect(appendsOf(r.do({ kind: 'unreachable', peer: 2 }))).toBe('3+1');
    expect(r.progress(2)).toMatchObject({ inflightMessages: 0, inflightBytes: 0 });
  });

  test('keeps the position of a probe after a broken link, and after an older acknowledgement', () => {
    const r = newLeader({ entries: logOfLength(5) });
    expect(r.progress(2)).toMatchObject({ inflightMessages: 0, inflightBytes: 0 });
    expect(appendsOf(r.do({ kind: 'unreachable', peer: 2 }))).toBe('');
    expect(appendsOf(r.hear('appendAccepted', 2, { match: 1 }))).toBe('5+1');
  });

  test('opens its term with a no-op that belongs to no session', () => {
    expect(new Replica().elect().entries).toEqual([entry(2, 2)]);
  });
});

describe('Lead3: a rejection', () => {
  test.each([
    ['the end of a short log', at(3, 0), '2+7'],
    ["the leader's last entry of the follower's term", at(1, 1), '2+7'],
    ['the same, if that term has one entry', at(3, 2), '3+6'],
    ['the entry before a term that the leader lacks', at(5, 4), '4+5'],
    ['an earlier entry, whatever the hint says', at(20, 0), '7+2'],
  ])('continues after %s', (_, hint, appends) => {
    const r = newLeader({ entries: logOf(1, 1, 2, 3, 3, 3, 5, 5) });
    expect(appendsOf(r.hear('appendRejected', 2, { rejected: 8, hint }))).toBe(appends);
  });

  test('of an earlier probe, or of an entry that has since matched, is ignored', () => {
    const r = newLeader({ entries: logOfLength(5) });
    expect(r.hear('appendRejected', 2, { rejected: 4 }).sent).toEqual([]);
    r.acks(2);
    r.propose(1);
    expect(r.hear('appendRejected', 2, { rejected: 6 }).sent).toEqual([]);
  });

  test('within the window goes back, but not behind the match', () => {
    const r = leader({ appendEntriesMax: 1 });
    r.propose(...commands(3));
    expect(appendsOf(r.hear('appendRejected', 2, { rejected: 3 }))).toBe('2+1');
  });
});

describe('the commit', () => {
  test('stays within the limit of the host, and within the quorum', () => {
    let limit = 0;
    const asked = new Set<number>();
    const commitLimit = (index: number) => asked.add(index) && limit;
    const r = newLeader({ commitLimit });
    r.propose(...commands(4));
    const commits = [0, 3, 9].map(next => {
      limit = next;
      r.hear('appendAccepted', 2, { match: 4 });
      return r.state.commitIndex;
    });
    expect([commits, [...asked]]).toEqual([[1, 3, 4], [4]]);
  });

  test.each([
    [3, 4],
    [4, 3],
  ])('§4.3: is the lower one of both halves, %d and %d', (incoming, outgoing) => {
    const r = leader({ config: voters(1, 4) });
    r.propose(1, 1);
    r.change('addVoter 2, remove 4');
    r.hear('appendAccepted', 2, { match: incoming });
    r.hear('appendAccepted', 4, { match: outgoing });
    expect(r.state.commitIndex).toBe(3);
  });

  test('is told at once only as far as a caller on the follower waits for it', () => {
    const r = leader({ commitsTravelAlong: true, entryBytesMax: 10 });
    const commit = (match: number) => appendsOf(r.hear('appendAccepted', 3, { match }));
    r.hear('forward', 2, { batch: 1, proposals: [command(1)] });
    r.hear('readIndex', 2, { read: 1 });
    r.propose(1, 1);
    r.hear('forward', 2, { batch: 2, proposals: [command(11)] });
    expect([commit(3), commit(4)]).toEqual(['5+0', '']);
    expect(appendsOf(r.hear('readIndex', 2, { read: 2 }))).toBe('5+0');
    expect(commit(5)).toBe('');
  });

  test('is owed only to followers that replicate, from the first one on', () => {
    const r = newLeader({ commitsTravelAlong: true, entries: [] });
    r.acks(2);
    expect(r.raft.untoldCommit).toBe(1);
    r.do({ kind: 'tellCommit', index: 1 });
    expect(r.raft.untoldCommit).toBe(0);
  });

  test('is stored with the next entries, and only if it has changed', () => {
    const r = leader();
    expect(r.propose(1).hardState).toMatchObject({ commitIndex: 2 });
    expect(r.propose(1).hardState).toBeNull();
  });
});

describe('a proposal', () => {
  const refusalOf = (r: Replica, ...sizes: number[]) => r.propose(...sizes).receipts[0]!.refusal;

  test('may be as large as entryBytesMax', () => {
    const r = leader({ entryBytesMax: 10 });
    expect([refusalOf(r, 1, 11), refusalOf(r, 10)]).toEqual(['tooLarge', null]);
  });

  test('may fill uncommittedBytesMax, and exceed it only alone', () => {
    const r = leader({ uncommittedBytesMax: 100 });
    expect(refusalOf(r, 500)).toBeNull();
    r.acks(2);
    r.propose(SMALL);
    expect([refusalOf(r, 30, 31), refusalOf(r, 30, 30)]).toEqual(['overloaded', null]);
  });

  test('that is forwarded gets a receipt, also for a node that is no member', () => {
    const forward = (r: Replica) =>
      r.hear('forward', 9, { batch: 7, proposals: [command(1)] }).sent[0];
    expect(forward(leader())).toMatchObject({ to: 9, batch: 7, first: at(3, 2), refusal: null });
    expect(forward(follower())).toMatchObject({ to: 9, batch: 7, refusal: 'notLeader' });
  });

  test('that an overloaded leader refuses has no position, and the follower keeps that leader', () => {
    const r = follower();
    const { receipts } = r.hear('forwardReceipt', 2, {
      batch: 7,
      first: at(0, 0),
      refusal: 'overloaded',
    });
    expect([receipts, r.raft.leader]).toEqual([
      [{ batch: 7, first: null, refusal: 'overloaded' }],
      2,
    ]);
  });
});

test("a follower forwards a proposal in its leader's term", () => {
  const r = follower();
  expect(r.propose(1).sent).toMatchObject([{ kind: 'forward', to: 2, term: r.state.currentTerm }]);
});
