// Calls that stay open while permissions change.

import { expect, test, vi } from 'vitest';
import { addUser, ask, b64, type Door, follow, must, signedIn } from '../../support/json-calls.ts';
import { ProcessCluster } from '../../support/processes.ts';

vi.setConfig({ testTimeout: 60_000 });

const PATIENT = { timeout: 10_000, interval: 100 };
const SERVER = { size: 1, flags: ['--bcrypt-cost=4'] };
const APP = { key: b64('app/'), range_end: b64('app0') };
const name = b64('app/lock');

async function places(door: Door): Promise<number> {
  return Number((await must(door, 'kv/range', APP)).count ?? 0);
}

async function doorsOf(cluster: ProcessCluster): Promise<Record<'open' | 'root' | 'app', Door>> {
  const open: Door = { way: 'gRPC', endpoint: cluster.endpoints[0]! };
  await addUser(open, 'root');
  await addUser(open, 'app', { permType: 'READWRITE', ...APP });
  await must(open, 'auth/enable');
  return { open, root: await signedIn(open, 'root'), app: await signedIn(open, 'app') };
}

test.each(['gives up', 'is refused'])(
  'a caller with an old password that %s leaves the line of a lock',
  async how => {
    await using cluster = await ProcessCluster.start(SERVER);
    const { root, app } = await doorsOf(cluster);
    const { key } = await must(root, 'lock/lock', { name });
    using waiter = follow(app, 'lock/lock', { name });
    await expect.poll(() => places(root), PATIENT).toBe(2);
    await must(root, 'auth/user/changepw', { name: 'app', password: 'new' });
    if (how === 'gives up') waiter[Symbol.dispose]();
    await must(root, 'lock/unlock', { key });
    if (how === 'is refused') expect((await waiter.next()).message).toContain('invalid auth token');
    await expect.poll(() => places(root), PATIENT).toBe(0);
  },
);

test('a token that has ended keeps no watch open when permissions begin again', async () => {
  await using cluster = await ProcessCluster.start(SERVER);
  const { open, root, app } = await doorsOf(cluster);
  await must(app, 'kv/range', APP);
  await must(root, 'auth/user/changepw', { name: 'app', password: 'new' });
  await must(root, 'auth/disable');
  using watch = follow(app, 'watch', { create_request: APP });
  expect(await watch.next()).toMatchObject({ created: true });
  await must(open, 'auth/enable');
  await must(await signedIn(open, 'root'), 'kv/put', { key: b64('app/secret') });
  expect(await ask(app, 'kv/range', APP)).toMatchObject({ code: 16 });
  expect(await watch.next()).toMatchObject({ canceled: true });
});

test('a refused call does not remove the place that a call with the new password shares', async () => {
  await using cluster = await ProcessCluster.start(SERVER);
  const { open, root, app } = await doorsOf(cluster);
  const { key } = await must(root, 'lock/lock', { name });
  const { ID: lease } = await must(app, 'lease/grant', { TTL: 600 });
  using old = follow(app, 'lock/lock', { name, lease });
  await expect.poll(() => places(root), PATIENT).toBe(2);
  await must(root, 'auth/user/changepw', { name: 'app', password: 'new' });
  const again = await signedIn(open, 'app', 'new');
  const applied = async () => (await must(root, 'maintenance/status')).raftAppliedIndex;
  const before = await applied();
  using fresh = follow(again, 'lock/lock', { name, lease });
  await expect.poll(applied, PATIENT).not.toBe(before);
  await must(root, 'lock/unlock', { key });
  expect((await old.next()).message).toContain('invalid auth token');
  expect(await fresh.next()).toHaveProperty('key');
  expect(await places(root)).toBe(1);
});

test.each(['user/delete', 'role/delete'])(
  'after %s a waiter with a lease leaves the line',
  async route => {
    await using cluster = await ProcessCluster.start(SERVER);
    const { root, app } = await doorsOf(cluster);
    const { key } = await must(root, 'lock/lock', { name });
    const { ID: lease } = await must(app, 'lease/grant', { TTL: 600 });
    using waiter = follow(app, 'lock/lock', { name, lease });
    await expect.poll(() => places(root), PATIENT).toBe(2);
    await must(root, `auth/${route}`, route === 'user/delete' ? { name: 'app' } : { role: 'app' });
    await must(root, 'lock/unlock', { key });
    expect(await waiter.next()).toHaveProperty('code');
    expect(await places(root)).toBe(0);
  },
);
