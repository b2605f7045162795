// The drivers' option extendHold, and what it means for the transactions of other nodes.

import { expect, test } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { LoneWriter, outcomeOf } from './lone-writer.ts';

/** Starts a transaction that adds a row before and after each pause. */
function importing(w: LoneWriter, pausesMs: readonly number[]): Promise<unknown> {
  const running = w.writer.run(
    async scope => {
      for (const ms of pausesMs) {
        await scope.use(draft => draft.added.push('a'));
        await pause(w.clock, ms);
      }
      return 'committed';
    },
    { extendHold: true },
  );
  return running.catch(error => error.message);
}

const announced = (w: LoneWriter) => new Set(w.commands.map(command => Object(command).holdMs));

test('a transaction with extendHold may take almost a minute', async () => {
  const w = new LoneWriter();
  const result = importing(w, Array(12).fill(4900));
  await w.clock.advance(60_000);
  expect(await result).toBe('committed');
  expect(w.rows).toHaveLength(12);
  expect(announced(w), 'the holds that it announces').toEqual(new Set([undefined, 5000]));
  expect(w.table.lock.holdMs, 'the hold after its commit').toBe(0);
});

test('a short transaction with extendHold announces no hold', async () => {
  const w = new LoneWriter();
  expect(await w.done(importing(w, [3900]))).toBe('committed');
  expect(announced(w)).toEqual(new Set([undefined]));
});

test.each([
  [[3000, 3000, 5100], 'more than 5000 ms without a statement'],
  [Array(16).fill(4000), 'more than 60000 ms'],
])('a transaction with extendHold is rolled back after the pauses %j', async (pausesMs, text) => {
  const w = new LoneWriter();
  const result = importing(w, pausesMs);
  await w.clock.advance(70_000);
  expect(await result).toContain(text);
  expect(w.rows).toEqual([]);
});

test('holdMs takes precedence over extendHold', async () => {
  const w = new LoneWriter();
  const result = w.add('a', 6000, { holdMs: 10_000, extendHold: true });
  expect([await w.done(result), w.rows]).toEqual(['', ['a']]);
});

/** Node 2 renews its hold for this long, and then commits. */
async function renewElsewhere(w: LoneWriter, holdMs: number, forMs: number): Promise<void> {
  for (let ms = 0; ms < forMs; ms += 500) {
    await w.clock.advance(500);
    w.other('commit', { next: 'keep', holdMs });
  }
  w.other('commit', { next: 'free' });
  await w.clock.advance(100);
}

test.each([
  ['a default timeout outlasts an extended hold', 5000, 59_000, undefined, ''],
  ['a default timeout grows by a minute at most', 5000, 70_000, undefined, 'LOCK_HELD not-applied'],
  ['a given timeout does not grow', 5000, 7000, 6000, 'LOCK_HELD not-applied'],
  ['a default timeout does not grow for holdMs', 60_000, 7000, undefined, 'LOCK_HELD not-applied'],
])('%s', async (_, holdMs, forMs, timeoutMs, outcome) => {
  const w = new LoneWriter();
  w.heldElsewhere(holdMs);
  const result = w.add('a', 0, timeoutMs === undefined ? {} : { timeoutMs });
  await renewElsewhere(w, holdMs, forMs);
  expect(await result).toBe(outcome);
});

test('a node that freezes with an extended hold blocks the others for 6.5 seconds', async () => {
  const w = new LoneWriter();
  w.heldElsewhere(5000);
  const result = w.add('a');
  const ms = await w.msOf(result);
  expect(await result).toBe('');
  expect(Math.round(ms / 500) * 500).toBe(6500);
});

test('a default timeout does not grow while the cluster has no leader', async () => {
  const w = new LoneWriter();
  w.heldElsewhere(5000);
  w.cluster.hasLeader = false;
  const result = outcomeOf(w.writer.run(() => {}));
  expect(await w.msOf(result)).toBeLessThan(6100);
  expect(await result).toBe('NO_LEADER not-applied');
});

test('a batch that fills its time with quick transactions commits once', async () => {
  const w = new LoneWriter();
  await w.done(Promise.all([...'abc'].map(row => w.add(row, 7))));
  expect(w.sent).toEqual(['acquire', 'pass a b c']);
});
