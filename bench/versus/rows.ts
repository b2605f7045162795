// What one round measures on a fresh cluster, in this order.

import { setTimeout as pause } from 'node:timers/promises';
import type { Contender, Load } from './contender.ts';
import type { Figures } from './table.ts';

type Row = (cluster: Contender, largeBytes: number) => Promise<Figures>;

const MARGIN_MS = 300;
const ONE: Load = { kind: 'put', clients: 1 };

export const ROWS: Record<string, Row> = {
  cold: c => rate(c, 'puts a second, 1 client, first five seconds', { ...ONE, seconds: 5 }),
  fill: c => c.run({ kind: 'fill', clients: 128, seconds: 900 }).then(() => ({})),
  puts: async c => ({
    ...(await rate(c, 'puts a second, 64 clients', { kind: 'put', clients: 64 })),
    ...(await rate(c, 'puts a second, 1,000 clients', { kind: 'put', clients: 1000 })),
  }),
  one: c => rate(c, 'puts a second, 1 client', ONE),
  txns: c => rate(c, 'transactions a second, 64 clients', { kind: 'txn', clients: 64 }),
  gets: c => rate(c, 'gets a second, 256 clients', { kind: 'get', clients: 256 }),
  async ranges(c) {
    const result = await c.run({ kind: 'range', clients: 16 });
    return {
      'ranges of 100 keys a second, 16 clients': { ...result, value: result.rate },
      'their 99th percentile, ms': less(result.p99Ms),
    };
  },
  memory: async c => ({ 'memory of the leader, MB': less(await c.leaderMegabytes()) }),
  large: async (c, bytes) => ({
    ...(await rate(c, `puts of ${bytes / 1000} kB a second, 1 client`, large(1, bytes))),
    ...(await rate(c, `puts of ${bytes / 1000} kB a second, 16 clients`, large(16, bytes))),
  }),
  bursts: async c => ({
    'a put beside 16 lists of 10,000 keys, median ms': await beside(c, {
      kind: 'list',
      clients: 16,
    }),
    'a put beside 16 puts of 1 MB, median ms': await beside(c, large(16, 1_000_000)),
  }),
  failover: async c => ({
    'SIGKILL of the leader to the next write, ms': less(await c.failOver()),
    ...(await rate(c, 'puts a second, 1 client, right after that', ONE)),
  }),
};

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

function less(value: number): Figures[string] {
  return { value, isLessBetter: true };
}
