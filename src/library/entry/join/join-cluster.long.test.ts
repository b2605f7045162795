import { expect, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import { objectMachine } from '../../node/machine/object-machine.ts';
import { joinCluster } from './join-cluster.ts';

const PATIENT = { timeout: 30_000 };
const ISOLATED = { name: 'orders', isolated: true, logger: {} };

test('a process has one node for each name, until it is closed', async () => {
  const handlers = process.listenerCount('SIGTERM');
  const [first, same] = await Promise.all([joinCluster(ISOLATED), joinCluster({ name: 'orders' })]);
  const other = await joinCluster({ ...ISOLATED, name: 'other' });
  expect([same === first, other === first]).toEqual([true, false]);
  expect(process.listenerCount('SIGTERM')).toBe(handlers + 1);
  await first.map('m').set('k', 1);
  void first.close();
  const next = await joinCluster(ISOLATED);
  expect(await next.map('m').get('k')).toBeUndefined();
  await Promise.all([next.close(), other.close()]);
  expect(process.listenerCount('SIGTERM')).toBe(handlers);
});

test('a module that is loaded again replaces its job, and a run in progress continues', async () => {
  const seen: string[] = [];
  const warnings: string[] = [];
  await using node = await joinCluster({ ...ISOLATED, logger: { warn: t => warnings.push(t) } });
  let finish = () => {};
  node.schedule('job', '0 3 1 1 *', async run => {
    seen.push('old');
    await new Promise<void>(resolve => (finish = resolve));
    seen.push(`aborted ${run.signal.aborted}`);
  });
  await expect.poll(() => node.schedules.list(), PATIENT).toHaveLength(1);
  await node.schedules.runNow('job');
  await expect.poll(() => seen, PATIENT).toEqual(['old']);
  for (const text of ['newer', 'newest'])
    node.schedule('job', '* * * * * *', () => seen.push(text));
  expect(() => node.schedule('job', 'wrong', () => {})).toThrow('not a valid schedule');
  finish();
  await expect.poll(() => seen.slice(0, 3), PATIENT).toEqual(['old', 'aborted false', 'newest']);
  expect(warnings.filter(text => text.includes('registered again'))).toHaveLength(1);
});

test('a reload with other commands warns once that they need a restart', async () => {
  const warnings: string[] = [];
  const load = (get: () => number) =>
    joinCluster({
      ...ISOLATED,
      logger: { warn: text => warnings.push(text) },
      machine: objectMachine({ state: {}, commands: { get } }),
    });
  await using node = await load(() => 1);
  await load(() => 1);
  expect(warnings).toEqual([]);
  for (const _ of [1, 2]) await load(() => 2);
  expect(warnings).toEqual([expect.stringContaining('Restart it')]);
  expect(await node.propose({ type: 'get' })).toBe(1);
});

test('a handler that is registered again gets the retry of a run in progress, and later jobs', async () => {
  await using node = await joinCluster(ISOLATED);
  const { schedules } = node;
  const seen: string[] = [];
  let fail = () => {};
  schedules.handle('mail', { retries: 1, retryDelayMs: 0 }, ({ id }) => {
    seen.push(`old ${id}`);
    return new Promise((_, reject) => (fail = reject));
  });
  await schedules.upsert('a', { handler: 'mail', at: 1 });
  await expect.poll(() => seen, PATIENT).toEqual(['old a']);
  schedules.handle('mail', { onError() {} }, ({ id }) => seen.push(`new ${id}`));
  fail();
  await schedules.upsert('b', { handler: 'mail', at: 1 });
  await expect.poll(() => schedules.list(), PATIENT).toEqual([]);
  expect(seen.sort()).toEqual(['new a', 'new b', 'old a']);
});

test('a store keeps the state, one line states the set-up, and a later call cannot change it', async () => {
  const store = testDirectory();
  const lines: string[] = [];
  const logger = { info: (text: string) => lines.push(text) };
  const options = { name: 'orders', store, peers: `${store}/peers`, logger };
  const first = await joinCluster(options);
  await first.ready;
  await first.map('m').set('k', 1);
  expect(lines.filter(text => text.startsWith('joining "orders"'))).toEqual([
    expect.stringContaining('state and lease in'),
  ]);
  for (const changed of [
    { role: 'client' },
    { runJobs: false },
    { isolated: true },
    { machine: {} },
  ])
    await expect(joinCluster({ ...options, ...changed } as never)).rejects.toThrow(
      'already joined',
    );
  await first.close();
  await using second = await joinCluster(options);
  await second.ready;
  expect(await second.map('m').get('k')).toBe(1);
});

test.each([
  [undefined, 'needs the name'],
  [{}, 'name is undefined'],
  [{ name: 'a', peer: 'app' }, 'Did you mean peers?'],
  [{ name: 'a', runJobs: 'false' }, 'true or false'],
  [{ name: 'a', checkpoint: { requireLease: false } }, 'no option requireLease'],
  [{ name: 'a', store: '/no/such/volume' }, 'Mount the shared volume'],
  [{ name: 'a', store: 'redis://user:password@host' }, /^(?!.*password).*postgres:\/\/ URL/],
  [{ name: 'a', store: { save() {}, load() {} } }, 'with a lease'],
])('%j is refused, and leaves no signal handler', async (options, text) => {
  const handlers = process.listenerCount('SIGTERM');
  await expect(joinCluster(options as never)).rejects.toThrow(text);
  expect(process.listenerCount('SIGTERM')).toBe(handlers);
});

test('a client with peers does not open the store', async () => {
  const options = { name: 'orders', peers: '/no/such/peers', store: '/no/such/volume', logger: {} };
  await using client = await joinCluster({ ...options, role: 'client' });
  await expect.poll(() => client.health().problem, PATIENT).toContain('same name');
});
