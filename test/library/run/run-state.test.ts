// The launchers' state on one real node: its retries, its refusals, and the deletion of rows that no longer count.

import { expect, test, vi } from 'vitest';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { seeded } from '../../../src/library/run/decisions/roster.ts';
import type { Part } from '../../../src/library/run/state/page-writer.ts';
import { kindOf, RunState, UnusableState } from '../../../src/library/run/state/run-state.ts';
import { NEVER, oneNode } from './folder/one-node.ts';

const page = (number: number, value: number) => [number, Buffer.alloc(512, value)] as const;
const sizeOf = (pageCount: number) => ({ pageSize: 512, pageCount });

async function* batchOf(...parts: Part[]): AsyncGenerator<Part> {
  yield* parts;
}

test.each([
  ['STORAGE_FAILED', 'unknown', false, true],
  ['STORAGE_FAILED', 'not-applied', false, false],
  ['NO_LEADER', 'not-applied', false, true],
  ['LOCK_LOST', 'not-applied', false, true],
  ['NO_LEADER', 'unknown', true, false],
])(
  '%s with the outcome %s, while it closes: %s, is retried: %s',
  async (code, outcome, isClosing, isRetried) => {
    const clock = { after: vi.fn((_: number, run: () => void) => run()) };
    const state = new RunState({ isClosing, inspector: { clock } } as never);
    const error = new KontikiError(code as never, outcome as never, 'failed.');
    expect(await state.beforeRetry(error).catch(one => one)).toBe(isRetried ? undefined : error);
    expect(clock.after).toHaveBeenCalledTimes(Number(isRetried));
    await expect(
      state.beforeRetry(Object.assign(new Error('other'), { code, outcome })),
    ).rejects.toThrow('other');
  },
);

test('a local read that fails counts as an outage', () => {
  const localRead = () => {
    throw new Error('out of service');
  };
  const state = new RunState({ localRead } as never);
  expect(() => state.pointer).toThrow('out of service');
  expect(state.outages).toBe(1);
});

test('rule data-kind: it opens only with the flag of its data, and only after a read through a majority', async () => {
  const { node, state, claim } = await oneNode();
  expect(kindOf(state.pointer)).toBe('none');
  await (await claim()).write(batchOf({ pages: [page(1, 1)], size: sizeOf(1) }));
  await expect(state.open(seeded('dir'), NEVER, true)).rejects.toThrow(UnusableState);
  expect([kindOf(state.pointer), state.roster.seed]).toEqual(['file', null]);
  for (const hasDir of [false, undefined]) await state.open(seeded(`${hasDir}`), NEVER, hasDir);
  using _ = vi.spyOn(node, 'read').mockRejectedValue(new Error('no majority'));
  await expect(state.open(seeded('late'), NEVER)).rejects.toThrow('no majority');
  await expect(state.change(seeded('late'), AbortSignal.abort(new Error('ended')))).rejects.toThrow(
    'ended',
  );
  expect(state.roster.seed).toBe('undefined');
});

test('a batch moves the pointer once, also if its transaction is repeated', async () => {
  const { state, claim } = await oneNode();
  const writer = await claim();
  const batches: number[] = [];
  const sizes: number[] = [];
  writer.onBatch = batch => batches.push(batch);
  writer.beforePart = bytes => sizes.push(bytes);
  const transaction = state.transaction.bind(state);
  using _ = vi.spyOn(state, 'transaction').mockImplementation(async (statements, signal) => {
    await transaction(statements, signal);
    return transaction(statements, signal);
  });
  const count = (roster: never) => seeded(`${Number(state.roster.seed) + 1}`)(roster);
  const parts = [{ pages: [page(1, 1), page(2, 1)] }, { pages: [page(3, 1)], size: sizeOf(3) }];
  expect([
    await writer.write(batchOf(...parts), count as never),
    await writer.write(batchOf()),
  ]).toEqual([true, false]);
  expect([batches, sizes, state.roster.seed, writer.isInDoubt]).toEqual([
    [1],
    [1024, 512],
    '1',
    false,
  ]);
  expect(writer.pointer).toMatchObject({ batch: 1, ...sizeOf(3), untidy: state.pointer.untidy });
});

test('rows that a staged batch replaces or a shorter file drops are deleted, and only those', async () => {
  const { state, claim, current } = await oneNode();
  const writer = await claim();
  const rowsAfter = async (...parts: Part[]) => {
    await writer.write(batchOf(...parts));
    const counts = [writer.isTidy, state.rowCount];
    while (!writer.isTidy) await writer.tidy();
    const values = [...current().chunk(1)].filter((_, i) => i % 512 === 0);
    return [...counts, state.rowCount, state.pointer.untidy, values.join()];
  };
  const all = [1, 2, 3].map(number => page(number, 1));
  expect(await rowsAfter({ pages: all, size: sizeOf(3) })).toEqual([true, 3, 3, 0, '1,1,1']);
  expect(await rowsAfter({ pages: [page(2, 2)], size: sizeOf(3) })).toEqual([
    true,
    3,
    3,
    0,
    '1,2,1',
  ]);
  const staged = [{ pages: [page(1, 3)] }, { pages: [page(3, 3)], size: sizeOf(3) }];
  expect(await rowsAfter(...staged)).toEqual([false, 5, 3, 0, '3,2,3']);
  expect(await rowsAfter({ pages: [], size: sizeOf(2) })).toEqual([false, 3, 2, 0, '3,2']);
  await writer.write(batchOf({ pages: [page(1, 9)] }));
  expect(state.rowCount).toBe(3);
  await writer.discard();
  expect([state.rowCount, current().chunk(1)[0]]).toEqual([2, 3]);
});
