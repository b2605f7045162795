import { expect, test } from 'vitest';
import { ORIGIN } from '../../../core/engine/raft/types.ts';
import type { MachineCalls, Names } from './calls.ts';
import { MachineProxy } from './machine-proxy.ts';
import type { RpcChannel } from './rpc.ts';
import type { SnapshotStreams } from './snapshot-stream.ts';

const ONE = Uint8Array.of(1);
const TWO = Uint8Array.of(2);

/** A proxy whose machine answers `restore` with `inSnapshot`, and `reset` with no names. */
function proxyOf(inSnapshot: Names = new Map()) {
  const rpc = {
    call: async (name: string) => (name === 'restore' ? inSnapshot : new Map()),
    notify() {},
  } as unknown as RpcChannel<MachineCalls>;
  const streams = { openStream: () => 1 } as unknown as SnapshotStreams;
  const reported: unknown[] = [];
  const proxy = new MachineProxy(rpc, streams, (last, names) => reported.push([last, [...names]]));
  return { proxy, reported };
}

async function* noContent() {}

test('a name that a commit deletes is gone, so an ended session is not loaded again', () => {
  const { proxy } = proxyOf();
  proxy.commit({ index: 1, term: 1 }, new Map(Object.entries({ 's/2': TWO, 's/1': ONE, x: ONE })));
  expect([...proxy.bookkeeping('s/')]).toEqual([
    ['s/1', ONE],
    ['s/2', TWO],
  ]);
  proxy.commit({ index: 2, term: 1 }, new Map([['s/1', null]]));
  expect([...proxy.bookkeeping('s/')]).toEqual([['s/2', TWO]]);
});

// The thread builds its tables of locks and schedules from these reports.
test('each state that replaces the previous one is reported with its names', async () => {
  const { proxy, reported } = proxyOf(new Map([['new', TWO]]));
  const loaded = { index: 3, term: 1 };
  const received = { index: 9, term: 2 };
  proxy.begin(loaded, new Map([['old', ONE]]));
  await proxy.restore(received, noContent());
  expect([proxy.applied, [...proxy.bookkeeping('')]]).toEqual([received, [['new', TWO]]]);
  await proxy.reset();
  expect([proxy.applied, [...proxy.bookkeeping('')]]).toEqual([ORIGIN, []]);
  expect(reported).toEqual([
    [loaded, [['old', ONE]]],
    [received, [['new', TWO]]],
    [ORIGIN, []],
  ]);
});
