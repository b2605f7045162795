// Instances with `waitForAddress: false`, which exist before discovery lists them.

import { expect, test } from 'vitest';
import {
  createNode,
  MemoryNetwork,
  memoryTransport,
  readiness,
} from '../../../src/library/entry/index.ts';

const PATIENT = { timeout: 30_000 };
const FOREIGN = '192.0.2.207:7000';
const OWN = '127.0.0.1:7000';

function open(
  instances: () => string[] | Promise<string[]>,
  network = new MemoryNetwork({ schedule: setImmediate }),
) {
  const transport = memoryTransport(network);
  const logger = { error() {} };
  return createNode({ instances, transport, logger, foundersMin: 1, waitForAddress: false });
}

test('an unlisted instance names the obstacle, and completes its early calls once it is listed', async () => {
  let listed = [FOREIGN];
  await using node = await open(() => listed);
  const signal = readiness(node);
  const ran = new Promise(done => node.schedule('job', { cron: '* * * * * *' }, done));
  const write = node.propose(undefined as never, { timeoutMs: 1 }).catch(error => error.outcome);
  const set = node.map('m').set('k', 1, { timeoutMs: 30_000 });
  const read = node.read(() => 'read', { timeoutMs: 30_000 });
  await expect.poll(() => node.health().problem, PATIENT).toContain('clusterIP: None');
  expect([node.health().isLive, signal.isReady, await write]).toEqual([true, false, 'not-applied']);
  listed = [OWN];
  await Promise.all([set, ran]);
  expect([await read, await signal.whenReady]).toEqual(['read', true]);
  expect(node.instances.map(({ address }) => address)).toEqual([OWN]);
}, 60_000);

test('an instance with an address of its own points to a Service that is not headless', async () => {
  const transport = memoryTransport(new MemoryNetwork({ schedule: setImmediate }));
  await using node = await createNode({ instances: () => [FOREIGN], address: OWN, transport });
  await expect.poll(() => node.health().problem, PATIENT).toContain(`(${FOREIGN})`);
  expect(node.health().problem).toContain('clusterIP: None');
}, 60_000);

test('reads and writes of a map say why the instance has no cluster', async () => {
  await using node = await open(() => [FOREIGN]);
  await expect.poll(() => node.health().problem, PATIENT).toContain(FOREIGN);
  const map = node.map('m');
  const options = { timeoutMs: 1 };
  const message = expect.stringContaining(FOREIGN);
  const error = { code: 'NO_LEADER', outcome: 'not-applied', message };
  await expect(map.get('k', options)).rejects.toMatchObject(error);
  await expect(map.set('k', 1, options)).rejects.toMatchObject(error);
  await expect(map.delete('k', options)).rejects.toMatchObject(error);
}, 60_000);

test('an unlisted instance closes without waiting for a look-up', async () => {
  const node = await open(() => new Promise(() => {}));
  const signal = readiness(node);
  await node.close();
  expect(await signal.whenReady).toBe(false);
  await expect(node.ready).rejects.toMatchObject({ code: 'STOPPED' });
});

test('an instance fails if its address turns out to be taken', async () => {
  const network = new MemoryNetwork({ schedule: setImmediate });
  const first = { instances: [OWN], transport: memoryTransport(network) };
  await using _taken = await createNode(first);
  const node = await open(() => [OWN], network);
  await expect(node.closed).rejects.toMatchObject({ code: 'TRANSPORT_FAILED' });
  expect(node.health().isLive).toBe(false);
});
