import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { ReadOutcome } from '../../../../test/support/driver-cluster.ts';
import { ReadRounds } from './reads.ts';

const limits = {
  requestTimeoutMs: 5000,
  pendingMax: 10,
  retryMs: 500,
  groupMs: 10,
  firstNumber: 1,
};

describe('ReadRounds', () => {
  test('serves a read by a slow answer although the question was repeated meanwhile', () => {
    const reads = new ReadRounds(limits);
    const read = new ReadOutcome();
    reads.add(read, 0);
    const first = reads.nextRequest(0);
    const second = reads.nextRequest(500);
    assert.ok(second > first);
    reads.answer({ read: first, index: 1 }, 510);
    reads.appliedTo(1);
    assert.ok(read.done);
    assert.equal(read.error, null);
  });

  test('never serves a read by a question that was asked before it came', () => {
    const reads = new ReadRounds(limits);
    const early = new ReadOutcome();
    const late = new ReadOutcome();
    reads.add(early, 0);
    const first = reads.nextRequest(0);
    reads.add(late, 100);
    const second = reads.nextRequest(500);
    reads.answer({ read: first, index: 1 }, 510);
    reads.appliedTo(9);
    assert.deepEqual([early.done, late.done], [true, false]);
    reads.answer({ read: second, index: 2 }, 520);
    reads.appliedTo(9);
    assert.ok(late.done);
  });

  test('takes no second answer to a question', () => {
    const reads = new ReadRounds(limits);
    const read = new ReadOutcome();
    reads.add(read, 0);
    const first = reads.nextRequest(0);
    reads.answer({ read: first, index: null }, 10);
    reads.answer({ read: first, index: 1 }, 20);
    reads.appliedTo(1);
    assert.equal(read.done, false);
  });

  test('repeats an unanswered question after retryMs, and a refused one after groupMs', () => {
    const reads = new ReadRounds(limits);
    reads.add(new ReadOutcome(), 1000);
    assert.deepEqual(
      [1000, 1499, 1500, 1999].map(now => reads.nextRequest(now)),
      [1, 0, 2, 0],
    );
    assert.equal(reads.answer({ read: 1, index: null }, 1600), false);
    assert.equal(reads.nextRequest(1610), 0, 'the newer question is still open');
    assert.equal(reads.answer({ read: 2, index: null }, 1700), false);
    assert.deepEqual(
      [1709, 1710].map(now => reads.nextRequest(now)),
      [0, 3],
    );
    reads.answer({ read: 3, index: null }, 1800);
    reads.askAgain();
    assert.deepEqual(
      [1800, 1800].map(now => reads.nextRequest(now)),
      [4, 0],
    );
    assert.equal(reads.answer({ read: 4, index: 7 }, 1801), true);
    assert.equal(reads.nextRequest(9000), 0);
  });

  test('ends each read at its own timeout, says why, and asks at once for the next', () => {
    const reads = new ReadRounds(limits);
    const all = [0, 9, 10, 10].map((now, i) => {
      const read = new ReadOutcome();
      reads.add(read, now, i === 3 ? 50 : 100);
      return read;
    });
    const first = reads.nextRequest(10);
    const doneAt = (now: number) => {
      reads.expire(now, () => null);
      return all.map(read => read.answers).join('');
    };
    assert.deepEqual([59, 60, 99, 100].map(doneAt), ['0000', '0001', '0001', '1101']);
    assert.match(all[0]!.error!.message, /could not confirm/);
    reads.answer({ read: first, index: 0 }, 105);
    assert.equal(doneAt(110), '1111');
    assert.match(all[2]!.error!.message, /not applied index 0/);
    reads.add(new ReadOutcome(), 200, 10);
    reads.nextRequest(200);
    doneAt(210);
    reads.add(new ReadOutcome(), 211);
    assert.deepEqual([reads.nextRequest(211), reads.count], [3, 1]);
  });
});
