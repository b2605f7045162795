// The rows that one round measures on a fresh cluster, in this order.

import { setTimeout as pause } from 'node:timers/promises';
import type { Contender, Load } from './contender.ts';
import { type Figures, less } from './table.ts';

type Row = (cluster: Contender, largeBytes: number) => Promise<Figures>;

const MARGIN_MS = 300;
const IDLE_SECONDS = 12;
const ONE: Load = { kind: 'put', clients: 1 };
/** Ten thousand calls, the fewest that have a 99.99th percentile. */
const FIXED_RATE: Load = { kind: 'put', clients: 256, rate: 2000, seconds: 5 };
const FAN_OUT: Load = { kind: 'fanOut', clients: 1000, rate: 20, prefix: 'watched' };
const BATCHED = { prefix: 'batched' };
/** Seven times the cache of ranges. */
const UNCACHED = { prefix: 'uncached', keys: 200_000 };
const OBJECTS = { prefix: 'objects', keys: 4000, valueBytes: 5000 };

export const ROWS: Record<string, Row> = {
  cold: c => rate(c, 'puts a second, 1 client, first five seconds', { ...ONE, seconds: 5 }),
  fill: c => fill(c, { clients: 128 }).then(() => ({})),
  puts: async c => ({
    ...(await rate(c, 'puts a second, 64 clients', { kind: 'put', clients: 64 })),
    ...(await rate(c, 'puts a second, 1,000 clients', { kind: 'put', clients: 1000 })),
  }),
  async one(c) {
    const result = await c.run({ ...ONE, seconds: 5 });
    return {
      'puts a second, 1 client': { ...result, value: result.rate },
      'the slowest of them in 5 s, ms': less(result.maxMs),
    };
  },
  txns: c => rate(c, 'transactions a second, 64 clients', { kind: 'txn', clients: 64 }),
  gets: c => rate(c, 'gets a second, 256 clients', { kind: 'get', clients: 256 }),
  async ranges(c) {
    const result = await c.run({ kind: 'range', clients: 16 });
    await fill(c, { ...BATCHED, batchSize: 100 });
    const batched: Load = { ...BATCHED, kind: 'range', clients: 16 };
    return {
      'ranges of 100 keys a second, 16 clients': { ...result, value: result.rate },
      'their 99th percentile, ms': less(result.p99Ms),
      ...(await rate(c, 'ranges a second, keys written 100 at a time', batched)),
    };
  },
  async memory(c) {
    const loaded = await c.leaderMemory();
    await pause(1000 * IDLE_SECONDS);
    const idle = await c.leaderMemory();
    return {
      'resident memory of the leader after that, MB': less(loaded.anonymous + loaded.mapped),
      [`resident memory ${IDLE_SECONDS} s later, MB`]: less(idle.anonymous + idle.mapped),
      'of that anonymous, MB': less(idle.anonymous),
      'of that mapped files, MB': less(idle.mapped),
    };
  },
  async latency(c) {
    const result = await c.run(FIXED_RATE);
    return {
      '2,000 puts a second, median ms': less(result.p50Ms),
      '2,000 puts a second, 99th percentile': less(result.p99Ms),
      '2,000 puts a second, 99.9th percentile': less(result.p999Ms),
      '2,000 puts a second, 99.99th percentile': less(result.p9999Ms),
    };
  },
  async watches(c) {
    const result = await c.run(FAN_OUT);
    const warm = await c.run(FAN_OUT);
    return {
      'a put to 1,000 watchers, median ms': less(result.p50Ms),
      'a put to 1,000 watchers, 99th percentile': less(result.p99Ms),
      'a put to 1,000 watchers, second run, median ms': less(warm.p50Ms),
      'a put to 1,000 watchers, second run, 99th percentile': less(warm.p99Ms),
    };
  },
  async kubernetes(c) {
    await fill(c, { ...OBJECTS, batchSize: 10 });
    const ranges = await c.run({ ...OBJECTS, kind: 'range', clients: 16 });
    await c.dropHistory();
    const mix = await c.run({ ...OBJECTS, kind: 'kubernetes', clients: 32, seconds: 3 });
    return {
      'ranges of 100 values of 5 kB a second': { ...ranges, value: ranges.rate },
      'Kubernetes mix, operations a second': { ...mix, value: mix.rate },
      'Kubernetes mix, 99th percentile, ms': less(mix.p99Ms),
    };
  },
  async uncached(c) {
    await fill(c, { ...UNCACHED, batchSize: 100 });
    const load: Load = { ...UNCACHED, kind: 'range', clients: 16 };
    return rate(c, 'ranges a second, 200,000 keys written 100 at a time', load);
  },
  large: async (c, bytes) => ({
    ...(await rate(c, `puts of ${bytes / 1000} kB a second, 1 client`, large(1, bytes))),
    ...(await rate(c, `puts of ${bytes / 1000} kB a second, 16 clients`, large(16, bytes))),
  }),
  bursts: async c => ({
    'a put during 16 lists of 10,000 keys, median ms': await beside(c, {
      kind: 'list',
      clients: 16,
    }),
    'a put during 16 puts of 1 MB, median ms': await beside(c, large(16, 1_000_000)),
  }),
  failover: async c => ({
    'SIGKILL of the leader to the next write, ms': less(await c.failOver()),
    ...(await rate(c, 'puts a second, 1 client, right after a failover', ONE)),
  }),
  // This is last, because it turns authentication on.
  accounts: async c => ({
    ...(await rate(c, 'grants to one role a second', { kind: 'grant', clients: 16, keys: 1000 })),
    'the first sign-in, ms': less((await c.run({ kind: 'firstSignIn', clients: 1 })).maxMs),
  }),
};

function fill(cluster: Contender, load: Partial<Load>): Promise<unknown> {
  return cluster.run({ kind: 'fill', clients: 4, seconds: 900, ...load });
}

async function rate(cluster: Contender, title: string, load: Load): Promise<Figures> {
  const result = await cluster.run(load);
  return { [title]: { ...result, value: result.rate } };
}

/** The burst begins earlier and ends later: a few quiet moments hold so many puts that they would be the median. */
async function beside(cluster: Contender, burst: Load): Promise<Figures[string]> {
  const [, small] = await Promise.all([
    cluster.run({ ...burst, seconds: cluster.seconds + (2 * MARGIN_MS) / 1000 }),
    pause(MARGIN_MS).then(() => cluster.run(ONE)),
  ]);
  return less(small.p50Ms);
}

function large(clients: number, valueBytes: number): Load {
  return { kind: 'put', clients, valueBytes, prefix: 'large' };
}
