import { expect, test } from 'vitest';
import { NO_REQUESTS } from '../../../core/base/launcher-status.ts';
import { Reporter } from './reporter.ts';

function setUp() {
  const clock = { at: 0, now: () => clock.at, wall: () => 1000.5 + clock.at };
  const counts = { ...NO_REQUESTS };
  const pointer = { batch: 50 };
  const file = { lacksRoom: null as string | null, costliestPaths: () => ['costly'] };
  const seen = { failures: [] as object[], candidates: [2, 3], epoch: null as object | null };
  const node = { id: 1, name: 'n1', metrics: () => ({ lastSegmentTime: 0 }) };
  const gauges = { counts, waiting: 4, freeBytes: 77 };
  const reporter = new Reporter(
    { node, clock, gauges, state: { pointer }, site: { file } } as never,
    {
      facts: () => ({ failures: seen.failures }) as never,
      candidates: () => seen.candidates,
      unready: () => 'untried',
      epoch: () => seen.epoch as never,
    },
  );
  return { reporter, clock, counts, pointer, file, seen };
}

const heardFrom = (id: number, launcher: object | undefined, ageMs = 0) =>
  ({ status: { id, launcher }, ageMs }) as never;

test('the traffic is that of the last minute, and the totals are those since the start', () => {
  const { reporter, clock, counts, pointer } = setUp();
  const trafficAfter = (ms: number, batches: number) => {
    clock.at += ms;
    counts.requests += 10;
    pointer.batch += batches;
    reporter.read();
    const { traffic } = reporter.status;
    return [traffic.requests, traffic.batches];
  };
  counts.requests = 7;
  expect(reporter.status.traffic).toEqual({ ...counts, waiting: 4, batches: 0, paths: [] });
  expect([trafficAfter(0, 0), trafficAfter(999, 2), trafficAfter(1, 1)]).toEqual([
    [0, 0],
    [10, 0],
    [20, 3],
  ]);
  // A restore takes the batches back.
  expect([trafficAfter(58_000, -20), trafficAfter(1000, 5)]).toEqual([
    [30, 3],
    [20, 5],
  ]);
  expect(reporter.totals).toEqual({ ...counts, waiting: 4, starts: 0, failures: 0, batches: 8 });
});

test("the status has the epoch's progress, and costly paths only while it serves", () => {
  const { reporter, file, seen } = setUp();
  const plain = { unready: 'untried', freeBytes: 77, lacksRoom: false };
  expect(reporter.status).toMatchObject({ ...plain, start: null, servesSince: null });
  seen.epoch = { progress: 'waiting', servesSince: null, route: null };
  file.lacksRoom = 'full';
  expect(reporter.status).toMatchObject({
    lacksRoom: true,
    start: 'waiting',
    traffic: { paths: [] },
  });
  seen.epoch = { progress: null, servesSince: 9, route: {} };
  expect(reporter.status).toMatchObject({ servesSince: 9, traffic: { paths: ['costly'] } });
});

test("it repeats the outputs of the roster's failures, its own and those that it has heard", () => {
  const { reporter, clock, seen } = setUp();
  const linesOf = () => reporter.status.outputs.flatMap(({ lines }) => lines);
  const first = reporter.failed({ release: 'a', reason: 'why', exitCode: 1 }, ['first']);
  expect(first).toEqual({ release: 'a', reason: 'why', exitCode: 1, node: 'n1', at: 1000 });
  expect(linesOf()).toEqual([]);
  seen.failures = [first];
  clock.at += 5;
  seen.failures = [reporter.failed(first, ['second']), first, { node: 'n2', at: 1000 }];
  const outputs = [999, 1000].map(at => ({ node: 'n2', at, lines: [`n2 at ${at}`] }));
  reporter.heard([heardFrom(2, { outputs }), heardFrom(3, undefined)]);
  reporter.heard([]);
  expect([linesOf(), reporter.totals.failures]).toEqual([['second', 'first', 'n2 at 1000'], 2]);
});

test("rule disk-reserve: it knows its own disk, and a peer's while that has reported lately", () => {
  const { reporter } = setUp();
  const launcher = { freeBytes: 5, outputs: [] };
  reporter.heard([heardFrom(2, launcher, 29_999), heardFrom(3, launcher, 30_000)]);
  expect([1, 2, 3].map(id => reporter.diskOf(id)?.freeBytes)).toEqual([77, 5, undefined]);
});

test('a change of the leader is planned if it goes to the holder, or leaves a node that has stopped', () => {
  const { reporter } = setUp();
  const changes = [
    [3, 2],
    [1, 3],
    [2, 3],
    [2, 2],
  ] as const;
  expect(changes.map(([from, to]) => reporter.isPlanned(from, to))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});
