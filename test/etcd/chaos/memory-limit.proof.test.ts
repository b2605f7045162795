// Members in a small container. The limit is only reported to them, not enforced: the test watches their anonymous
// memory, which is what the kernel can't reclaim before it kills a container.

import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { prefixRange } from '../../../src/etcd/client/operations.ts';
import { pause, until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const MIB = 1024 * 1024;
const LIMIT_MIB = 512;
/** What Node makes of that limit. */
const NODE_FLAGS = [
  '--max-old-space-size=256',
  `--import=data:text/javascript,process.constrainedMemory=()=>${LIMIT_MIB * MIB}`,
];
const WRITERS = 200;
/** A member sheds load that it has no memory for, so clients try again. */
const ATTEMPTS = 30;
/** The follower may need two snapshots of up to 400 MB each. */
const CATCH_UP_MS = 400_000;
const VALUE = new Uint8Array(400_000).fill(7);

/** Zero for a process that is exiting, whose status has no memory fields. */
function anonymousMib(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(/RssAnon:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024;
}

async function retried(call: () => Promise<unknown>, attempts = ATTEMPTS): Promise<void> {
  try {
    await call();
  } catch (error) {
    if (attempts === 1) throw error;
    await pause(500);
    await retried(call, attempts - 1);
  }
}

test('large writes, reads and a paused follower keep every member within its limit', async () => {
  await using cluster = await ProcessCluster.start({ nodeFlags: () => NODE_FLAGS });
  const peaks = [0, 0, 0];
  const sampler = setInterval(() => {
    for (const [i, member] of cluster.members.entries())
      if (member.isRunning) peaks[i] = Math.max(peaks[i]!, anonymousMib(member.pid));
  }, 20);
  onTestFinished(() => clearInterval(sampler));
  const leader = await cluster.leader();
  await using client = new EtcdClient({
    endpoints: [cluster.endpoints[leader]!],
    deadlineMs: 30_000,
  });
  const write = (rounds: number) =>
    Promise.all(
      Array.from({ length: WRITERS }, async (_, writer) => {
        for (let i = 0; i < rounds; i++)
          await retried(() => client.put(`${writer % 20}/${writer}`, VALUE));
      }),
    );

  await cluster.explain(async () => {
    await write(2);
    const follower = cluster.member((leader + 1) % 3);
    follower.pause();
    await write(2);
    follower.resume();
    const reads = Array.from({ length: 100 }, (_, i) =>
      retried(() => client.range(prefixRange(`${i % 20}/`))),
    );
    await Promise.all([write(1), ...reads]);
    await client.put('last', 'v');
    await using local = new EtcdClient({ endpoints: [follower.endpoint] });
    await until(
      'the follower has caught up',
      () => local.get('last').then(Boolean, () => false),
      CATCH_UP_MS,
    );
  });
  clearInterval(sampler);
  console.log(`peaks of anonymous memory: ${peaks.map(Math.round).join(', ')} MiB`);
  expect(Math.min(...peaks)).toBeGreaterThan(0);
  expect(Math.max(...peaks)).toBeLessThan(LIMIT_MIB);
}, 600_000);
