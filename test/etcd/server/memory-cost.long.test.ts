// What keeps a server's process small, counted in bytes and modules. No clock decides.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const LIST_MODULES = `process.on('SIGUSR2', () => console.log(process.moduleLoadList.join(), 'listed'))`;
const GC_TUNING = new URL('../../../src/cli/serve/gc-tuning.ts', import.meta.url);

/** Creates objects that live long enough to make the young generation grow, and collects garbage once. */
const FILL_HEAP = `
  import { getHeapSpaceStatistics } from 'node:v8';
  import { tuneCollector } from '${GC_TUNING}';
  tuneCollector();
  const objects = Array(200_000);
  for (let i = 0; i < 3 * objects.length; i++) {
    objects[i % objects.length] = Array(10).fill(i);
    if (i % 1000 === 0) await new Promise(setImmediate);
  }
  console.log('young', getHeapSpaceStatistics().find(space => space.space_name === 'new_space').space_size);
  gc();
`;

/** Drops 500 MB of buffers, which take almost nothing of the heap. */
const DROP_BUFFERS = `
  import { tuneCollector } from '${GC_TUNING}';
  tuneCollector();
  gc();
  for (let i = 0; i < 5000; i++) new Uint8Array(100_000);
`;

// The heap's real size depends on how fast V8's threads mark, so this reads the factor that V8 reports.
test('the next full collection is due when the heap has grown by half, and the young generation stays small', async () => {
  const flags = ['--expose-gc', '--trace-gc-verbose', '--input-type=module', '-e', FILL_HEAP];
  const { stdout } = await promisify(execFile)(process.execPath, flags);
  const factors = [...stdout.matchAll(/\[HeapController\] factor (\S+)/g)];
  expect(factors.at(-1)![1]).toBe('1.5');
  expect(Number(/young (\d+)/.exec(stdout)![1])).toBeLessThan(20 * 2 ** 20);
}, 60_000);

test('dead buffers are freed by collections of the young generation', async () => {
  // Incremental marking suspends these collections for as long as V8's threads take.
  const flags = ['--expose-gc', '--trace-gc', '--no-incremental-marking', '--input-type=module'];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [
    ...flags,
    '-e',
    DROP_BUFFERS,
  ]);
  expect(stderr).not.toMatch(/flag/);
  expect(stdout.match(/Scavenge.*external memory pressure/g)?.length).toBeGreaterThanOrEqual(5);
}, 60_000);

test("a server that has answered gRPC and HTTP has not loaded Node's fetch client", async () => {
  const nodeFlags = () => ['--import', `data:text/javascript,${LIST_MODULES}`];
  await using cluster = await ProcessCluster.start({ size: 1, nodeFlags });
  const member = cluster.member(0);
  await using client = new EtcdClient({ endpoints: cluster.endpoints });
  await client.put('key', 'value');
  for (const path of ['health', 'metrics'])
    await (await fetch(`http://${member.endpoint}/${path}`)).text();
  process.kill(member.pid, 'SIGUSR2');
  await until('the modules are listed', () => member.output().includes('listed') || null, 20_000);
  expect(member.output()).toContain('NativeModule http,');
  expect(member.output()).not.toContain('undici');
}, 60_000);
