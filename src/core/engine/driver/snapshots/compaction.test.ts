// When a driver compacts its log, with which metadata, and what a failed snapshot does.

import { expect, test, vi } from 'vitest';
import { FakeDisk } from '../../../../../test/support/fake-store.ts';
import { JournalDisk, JournalMachine } from '../../../../../test/support/journal-machine.ts';
import { command, noop } from '../../../../../test/support/scripted-core.ts';
import { scriptedDriver, VOTERS } from '../../../../../test/support/scripted-driver.ts';
import { KontikiError } from '../../../base/errors.ts';
import { markData } from '../../raft/extensions/marks.ts';
import type { Entry } from '../../raft/types.ts';
import { diskFull, StorageError } from '../../storage/log-store.ts';
import { HalfAppliedError } from '../errors.ts';

const durable = (disk = new JournalDisk()) => new JournalMachine(disk);
const indexesOf = ({ compactions }: { compactions: { last: { index: number } }[] }) =>
  compactions.map(({ last }) => last.index);
const configAt = (index: number): Entry => ({
  ...noop(index),
  kind: 'config',
  config: { ...VOTERS, learners: [index] },
});
const markAt = (index: number, value: number): Entry => ({ ...noop(index), data: markData(value) });

test.each([true, false])(
  'the log is compacted after each snapshotCount entries, also across a restart (durable: %s)',
  async isDurable => {
    const disk = new FakeDisk();
    const journal = isDurable ? new JournalDisk() : null;
    const start = () =>
      scriptedDriver({ disk, machine: new JournalMachine(journal), limits: { snapshotCount: 3 } });
    const first = await start();
    for (let index = 1; index <= 8; index++) await first.commit(index);
    expect([indexesOf(first.store), [...disk.files.keys()]]).toEqual([
      [3, 6],
      isDurable ? [] : [6],
    ]);
    const second = await start();
    for (let index = 7; index <= 10; index++) await second.commit(index);
    expect(second.core.of('snapshotTaken')).toEqual([
      {
        kind: 'snapshotTaken',
        meta: { last: { term: 1, index: 9 }, config: VOTERS, configIndex: 0 },
      },
    ]);
  },
);

test.each([
  [true, [2, 4, 6, 8]],
  [false, [2]],
])(
  'the bytes of the log make a snapshot due, in memory only above those of the last (durable: %s)',
  async (isDurable, expected) => {
    const machine = isDurable ? durable() : new JournalMachine();
    const { store, say } = await scriptedDriver({ machine, limits: { snapshotBytes: 4 } });
    for (let index = 1; index <= 8; index++) {
      await say({ entries: [command(index, 'cc')] });
      await say({ committed: [command(index, 'cc')] });
    }
    expect(indexesOf(store)).toEqual(expected);
  },
);

test('a migration makes a snapshot due at once, and a machine that is not ready postpones it', async () => {
  let isReady = false;
  const machine = Object.assign(durable(), { obsoleteIndex: 1, isReadyForSnapshot: () => isReady });
  const { core, commit } = await scriptedDriver({ machine });
  await commit(1);
  isReady = true;
  await commit(2);
  await commit(3);
  machine.obsoleteIndex = 4;
  await commit(4);
  expect(
    core.of('snapshotTaken').map(({ meta, obsoleteIndex }) => [meta.last.index, obsoleteIndex]),
  ).toEqual([
    [2, 1],
    [4, 4],
  ]);
});

test('a compaction has the configuration and marks of the flushed index, also after a restart', async () => {
  const disk = new FakeDisk();
  const journal = new JournalDisk();
  const log = [
    markAt(1, 5),
    configAt(2),
    configAt(3),
    configAt(4),
    markAt(5, 6),
    configAt(6),
    configAt(7),
    noop(8),
  ];
  const first = await scriptedDriver({
    disk,
    machine: durable(journal),
    limits: { snapshotCount: 3 },
  });
  let flushed = () => {};
  first.machine.wait = () => new Promise(resolve => (flushed = resolve));
  await first.say({ entries: log, committed: log.slice(0, 3) });
  await first.say({ committed: log.slice(3, 6) });
  flushed();
  await first.clock.settle();
  first.machine.wait = null;
  await first.machine.flush();
  const second = await scriptedDriver({ disk, machine: durable(journal) });
  await second.driver.releaseLog();
  await second.say({ committed: log.slice(6) });
  await second.driver.releaseLog();
  const found = [...first.store.compactions, ...second.store.compactions];
  expect(
    found.map(({ last, config, configIndex, marks }) => [
      last.index,
      config.learners,
      configIndex,
      marks!.map(({ value }) => value),
    ]),
  ).toEqual([
    [3, [3], 3, [5]],
    [6, [6], 6, [5, 6]],
    [8, [7], 7, [5, 6]],
  ]);
  disk.snapshot = { ...disk.snapshot!, marks: [{ index: 5, term: 1, value: 7 }] };
  await expect(scriptedDriver({ disk, machine: durable(journal) })).rejects.toThrow(
    'different histories',
  );
});

test('an installed snapshot brings its configuration, and counts as the last one', async () => {
  const leader = await scriptedDriver({ limits: { snapshotCount: 3 } });
  await leader.say({ committed: [markAt(1, 5), configAt(2), noop(3)] });
  const [meta] = leader.store.compactions;
  const events = { restored: vi.fn(), applied: vi.fn() };
  const { store, say, commit } = await scriptedDriver({ events, limits: { snapshotCount: 3 } });
  store.disk.files.set(3, leader.store.disk.files.get(3)!);
  await say({ snapshot: meta! });
  await say({ committed: [noop(4)] });
  for (const index of [5, 6, 7]) await commit(index);
  expect(store.compactions).toEqual([{ ...meta, last: { term: 1, index: 6 } }]);
  expect(events.restored.mock.calls).toEqual([[meta]]);
  expect(events.applied.mock.calls.map(([, results]) => results.length)).toEqual([1, 1, 1]);
});

test.each([
  [null, [2, 3], [3]],
  [2, [2], [2, 3]],
])(
  'the last snapshot, which keeps the log after %s, ends applying',
  async (keepsLogAfter, compactions, files) => {
    const { store, driver, commit } = await scriptedDriver({ limits: { snapshotCount: 2 } });
    await commit(1, 2);
    await commit(3);
    await driver.takeLastSnapshot({ keepsLogAfter });
    await commit(4);
    const create = vi.spyOn(store, 'createSnapshot');
    await driver.takeLastSnapshot({ keepsLogAfter });
    expect([indexesOf(store), [...store.disk.files.keys()], create.mock.calls]).toEqual([
      compactions,
      files,
      [],
    ]);
  },
);

test.each([true, false])(
  'releaseLog() gives back the log of a durable machine only (durable: %s)',
  async isDurable => {
    const { store, driver, commit, machine } = await scriptedDriver({
      machine: isDurable ? durable() : new JournalMachine(),
    });
    const releaseCompacted = vi.fn(async () => {});
    Object.assign(store, { releaseCompacted });
    await commit(1, 2);
    await driver.releaseLog();
    await driver.releaseLog();
    expect([indexesOf(store), releaseCompacted.mock.calls.length]).toEqual(
      isDurable ? [[2], 2] : [[], 0],
    );
    vi.spyOn(machine, 'flush').mockRejectedValue(new StorageError('IO', 'EIO'));
    await driver.releaseLog();
    expect(driver.report().error).toMatchObject({ code: 'STORAGE_FAILED' });
  },
);

test.each([
  [diskFull('a'), /^warn the disk has no room/, 'running'],
  [
    new KontikiError('INVALID_STATE', 'not-applied', 'no codec.'),
    /^error .*no codec\. The node keeps running/,
    'running',
  ],
  [new StorageError('IO', 'EIO'), /^error .*EIO/, 'failed'],
])(
  'a snapshot that fails with error %# leaves no file, and is repeated after a pause or stops the node',
  async (error, line, state) => {
    const { clock, store, driver, commit, logged } = await scriptedDriver({
      limits: { snapshotCount: 1 },
    });
    const writer = {
      offset: 0,
      write: () => Promise.reject(error),
      finish: vi.fn(),
      abort: vi.fn(async () => {}),
    };
    vi.spyOn(store, 'createSnapshot').mockResolvedValueOnce(writer);
    await commit(1);
    clock.skip(999);
    await commit(2);
    expect([logged, driver.report().state, writer.abort.mock.calls.length]).toEqual([
      [expect.stringMatching(line)],
      state,
      1,
    ]);
    clock.skip(1);
    await commit(3);
    expect(indexesOf(store)).toEqual(state === 'running' ? [3] : []);
  },
);

test('a follower gets the existing file while it is of use, and the file goes when nobody reads it', async () => {
  let isStale = false;
  const machine = Object.assign(durable(), { isSnapshotStale: () => isStale });
  const { clock, core, store, say, commit } = await scriptedDriver({ machine });
  const sent = async () => {
    await say({ snapshotReads: [{ to: 2, meta: null, offset: 0, afresh: false }] });
    return core.of('snapshotChunk').at(-1)!.meta.last.index;
  };
  const filesAfter = async (ms: number) => {
    clock.skip(ms);
    await clock.advance(0);
    return [...store.disk.files.keys()];
  };
  await commit(1);
  await machine.flush();
  await filesAfter(100_000);
  expect(await sent()).toBe(1);
  await commit(2);
  expect(await sent()).toBe(1);
  isStale = true;
  expect(await sent()).toBe(2);
  expect(
    [await filesAfter(29_950), await filesAfter(50), await filesAfter(29_950)].map(files =>
      files.at(-1),
    ),
  ).toEqual([2, 2, 2]);
  expect([await filesAfter(50), machine.durable.index]).toEqual([[], 2]);
});

test('an entry that runs alone, and each configuration, is a batch of its own', async () => {
  const machine = Object.assign(durable(), { runsAlone: ({ index }: Entry) => index === 4 });
  const { core, say } = await scriptedDriver({ machine });
  await say({
    committed: [noop(1), noop(2), noop(3), noop(4), noop(5), configAt(6), noop(7), noop(8)],
  });
  expect(core.of('applied').map(({ index }) => index)).toEqual([3, 4, 5, 6, 8]);
});

test.each([
  ['is damaged', 2],
  ['is of another history', 2],
  ['is beyond the state', 9],
  ['ends before the log', 1],
])('a follower gets a new file if the newest %s', async (what, index) => {
  const { core, store, say } = await scriptedDriver({ machine: durable() });
  await say({ committed: [markAt(1, 5), noop(2)] });
  const marks = [{ index: 1, term: 1, value: what === 'is of another history' ? 6 : 5 }];
  const meta = { last: { term: 1, index }, config: VOTERS, configIndex: 0, marks };
  store.disk.files.set(index, { meta, bytes: Uint8Array.of(0) });
  const report = { ...core.report(), compacted: { term: 1, index: 2 } };
  core.report = () => report;
  const create = vi.spyOn(store, 'createSnapshot');
  await say({
    snapshotReads: [{ to: 2, meta, offset: 0, afresh: true }].filter(() => what === 'is damaged'),
  });
  await say({ snapshotReads: [{ to: 2, meta: null, offset: 0, afresh: false }] });
  const { meta: sent, data } = core.of('snapshotChunk').at(-1)!;
  expect([sent.last.index, data.length > 1, create.mock.calls.length]).toEqual([2, true, 1]);
});

test("no file is removed while a peer's arrives, and a transfer resumes where its file ends", async () => {
  const { core, store, say, commit } = await scriptedDriver({ limits: { snapshotCount: 1 } });
  const meta = { last: { term: 1, index: 9 }, config: VOTERS, configIndex: 0 };
  const receive = store.receiveSnapshot.bind(store);
  const withPart = async () => Object.assign(await receive(2, meta), { offset: 5 });
  const opened = vi.spyOn(store, 'receiveSnapshot');
  const nextAfter = async (from: number, offset: number) => {
    await say({ snapshotWrites: [{ from, meta, offset, data: Uint8Array.of(1), done: false }] });
    return core.of('snapshotWritten').at(-1)!.next;
  };
  opened.mockImplementationOnce(withPart);
  expect([await nextAfter(2, 3), await nextAfter(2, 5)]).toEqual([5, 6]);
  opened.mockImplementationOnce(withPart);
  expect([await nextAfter(3, 0), await nextAfter(3, 1), await nextAfter(2, 0)]).toEqual([1, 2, 1]);
  expect(opened.mock.calls.map(([from]) => from)).toEqual([2, 3, 3, 2]);
  await commit(1);
  await commit(2);
  expect([...store.disk.files.keys()]).toEqual([1, 2]);
});

test('a rebuild is followed by a snapshot after a thousand entries, and only once', async () => {
  const machine = new JournalMachine();
  const empty = machine.snapshot();
  Object.assign(machine, { reset: () => machine.restore(empty.last, empty.content()) });
  machine.onApply = () => {
    machine.onApply = () => {};
    throw new HalfAppliedError('MACHINE_FAILED', 'not-applied', 'a bug.');
  };
  const { store, commit } = await scriptedDriver({ machine });
  for (const [from, to] of [
    [1, 999],
    [1000, 1000],
    [1001, 2100],
  ])
    await commit(from!, to);
  expect(indexesOf(store)).toEqual([1000]);
});
