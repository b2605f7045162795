// A smoke test of the library on real sockets and files, for platforms that cannot run the test suite.
// Copy it into a project that has the package installed, and run it with Node.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createNode, fileStorage, localInstances, tcpTransport } from 'kontiki';

const IDS = [1, 2, 3];
const folder = mkdtempSync(join(tmpdir(), 'kontiki smoke-'));
const closeAll = nodes => Promise.all(nodes.map(node => node.close()));

async function freeAddresses() {
  const servers = IDS.map(() => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map(server => once(server, 'listening')));
  const entries = servers.map((server, i) => [IDS[i], `127.0.0.1:${server.address().port}`]);
  await Promise.all(servers.map(server => once(server.close(), 'close')));
  return Object.fromEntries(entries);
}

async function startCluster(optionsOf) {
  const create = id => createNode({ ...optionsOf(id), transport: tcpTransport() });
  const nodes = await Promise.all(IDS.map(create));
  await Promise.all(nodes.map(node => node.ready));
  return nodes;
}

const peers = await freeAddresses();
const durable = id => ({ id, peers, storage: fileStorage(join(folder, `data-${id}`)) });

const nodes = await startCluster(durable);
await nodes[0].map('settings').set('colour', 'blue');
const before = await nodes[1].lock('report');
await before.release();
await closeAll(nodes);

const restarted = await startCluster(durable);
assert.equal(await restarted[2].map('settings').get('colour'), 'blue');
const after = await restarted[0].lock('report');
assert.ok(after.token > before.token);
await after.release();
await closeAll(restarted);
process.stdout.write('ok: maps and fencing tokens survive a restart\n');

const instances = await startCluster(() => ({ instances: localInstances(join(folder, 'peers')) }));
await new Promise(resolve => {
  for (const node of instances)
    node.schedule('tick', { cron: '* * * * * *', drainMs: 5000 }, () => resolve());
});
await closeAll(instances);
process.stdout.write('ok: instances run a cron job\n');

rmSync(folder, { recursive: true, maxRetries: 5 });
