// Figure 6: a leader's log of eight entries over four followers that hold the first 5, 8, 2 and 7 of
// them. Entries up to 7 are committed, for those are what a majority holds.

import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import type { Entry } from '../../../src/core/engine/raft/types.ts';
import { CoreCluster, entry, voters } from '../../support/core-cluster.ts';

const LEADER = 1;
/** The cells as printed: the term above, the command below. */
const CELLS = ['1 x←3', '1 y←1', '1 y←9', '2 x←2', '3 x←0', '3 y←7', '3 x←5', '3 x←4'];
/** How many of them each follower holds, from the top. */
const HELD = new Map([
  [2, 5],
  [3, 8],
  [4, 2],
  [5, 7],
]);
const OLD_TERMS = 4;
const printed = { preVote: false, checkQuorum: false, noop: false };

function entryOf(cell: string, at: number): Entry {
  const [term = '', command = ''] = cell.split(' ');
  return entry(at + 1, Number(term), command);
}

function cellsOf(c: CoreCluster, id: number): string[] {
  const { entries } = c.node(id).stored;
  return entries.map(({ term, data }) => `${term} ${new TextDecoder().decode(data)}`);
}

/** Term 3 has just begun: its leader holds what the older terms left, a follower at most that. */
function termThree(): CoreCluster {
  const c = new CoreCluster([], printed);
  const hardState = { currentTerm: 2, votedFor: 0, commitIndex: 0 };
  for (const id of [LEADER, ...HELD.keys()]) {
    const entries = CELLS.slice(0, Math.min(OLD_TERMS, HELD.get(id) ?? OLD_TERMS)).map(entryOf);
    c.add(id, voters(1, 2, 3, 4, 5), { hardState, entries });
  }
  c.campaign(LEADER);
  c.deliverAll(m => m.kind === 'voteRequest' || m.kind === 'voteReply');
  return c;
}

/** The leader takes the entries of term 3 one by one; each follower hears it for as long as printed. */
function figure(upTo = CELLS.length): CoreCluster {
  const c = termThree();
  for (let index = OLD_TERMS + 1; index <= upTo; index++) {
    for (const [id, held] of HELD) if (held < index) c.cut(LEADER, id);
    c.propose(LEADER, CELLS[index - 1]!.split(' ')[1]!);
    c.deliverAll();
  }
  return c;
}

function nextIndexOf(c: CoreCluster, id: number): number {
  return c.report(LEADER).progress.find(p => p.id === id)!.nextIndex;
}

describe('Figure 6', () => {
  test('each cell holds a command and the term in which the leader took it', () => {
    const c = figure();
    assert.deepEqual(cellsOf(c, LEADER), CELLS);
    assert.deepEqual(c.terms(LEADER), [1, 1, 1, 2, 3, 3, 3, 3]);
    for (const [id, held] of HELD) assert.deepEqual(cellsOf(c, id), CELLS.slice(0, held));
  });

  test('entries up to 7 are committed, and entry 8, which two of five hold, is not', () => {
    const c = figure();
    assert.equal(c.report(LEADER).commitIndex, 7);
    assert.deepEqual(
      c.node(LEADER).applied.map(({ index }) => index),
      [1, 2, 3, 4, 5, 6, 7],
    );
  });

  test.each([5, 6, 7])('entry %i is committed as soon as a majority holds it', index => {
    assert.equal(figure(index - 1).report(LEADER).commitIndex, index === 5 ? 0 : index - 1);
    assert.equal(figure(index).report(LEADER).commitIndex, index);
  });

  test('what the leader knows of each follower is how far their logs agree', () => {
    const c = figure();
    const matches = new Map(c.report(LEADER).progress.map(p => [p.id, p.matchIndex]));
    // Follower 4 was never heard in this term, so the leader knows nothing of its two entries.
    for (const [id, held] of HELD) assert.equal(matches.get(id), id === 4 ? 0 : held);
  });

  test('a refusal takes nextIndex of the shortest log back to 3, an answer then on to 9', () => {
    const c = figure();
    assert.equal(nextIndexOf(c, 4), 5);
    c.heal();
    c.tick(LEADER);
    c.deliverAll(m => m.to === 4 && m.kind === 'append');
    c.deliver(c.take(m => m.from === 4)[0]!);
    assert.equal(nextIndexOf(c, 4), 3);
    c.deliverAll();
    assert.equal(nextIndexOf(c, 4), 9);
  });

  test.each([...HELD.keys()])('follower %i comes to hold and commit all eight', id => {
    const c = figure();
    c.heal();
    c.run(3);
    assert.equal(nextIndexOf(c, id), 9);
    assert.deepEqual(cellsOf(c, id), CELLS);
    assert.equal(c.report(id).commitIndex, 8);
  });
});
