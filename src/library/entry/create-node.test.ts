// The defaults that createNode() takes from the environment, also for joinCluster().

import { afterEach, expect, test, vi } from 'vitest';
import { MemoryNetwork } from '../../core/transport/memory.ts';
import { createNode, joinCluster, memoryStorage, memoryTransport, objectMachine } from './index.ts';

afterEach(() => void vi.unstubAllEnvs());

const transport = () => memoryTransport(new MemoryNetwork({ schedule: setImmediate }));
const instance = () => ({
  instances: ['127.0.0.1:1'],
  foundersMin: 1,
  transport: transport(),
  logger: {},
});
const fixed = () => ({
  id: 1,
  peers: { 1: 'a:1' },
  storage: memoryStorage(),
  transport: transport(),
});
const machine = () => objectMachine({ state: {}, commands: { touch() {} } });
const STEP = /KONTIKI_STORE.*KONTIKI_IN_MEMORY=true/;

test('a deployment without a store has locks and cron jobs, and no state that a restart would lose', async () => {
  vi.stubEnv('NODE_ENV', undefined);
  await expect(createNode({ ...instance(), machine: machine() })).rejects.toThrow(STEP);
  const joining = joinCluster({ name: 'forgetful', oneMachine: true, machine: machine() });
  await expect(joining).rejects.toThrow(STEP);
  await using node = await createNode(instance());
  expect(() => node.map('paid')).toThrow(STEP);
  expect(() => node.schedules.handle('mail', () => {})).toThrow(STEP);
  await expect(node.schedules.upsert('a', { handler: 'mail', everyMs: 1000 })).rejects.toThrow(
    STEP,
  );
  node.schedule('invoices', '0 3 * * *', () => {});
});

test.each([
  [{ KONTIKI_IN_MEMORY: 'true' }, {}],
  [{}, { inMemory: true }],
  [{ NODE_ENV: 'development', KUBERNETES_SERVICE_HOST: '' }, {}],
])('with %j and %j the state may be in memory', async (variables, options) => {
  for (const [name, value] of Object.entries({ NODE_ENV: 'production', ...variables }))
    vi.stubEnv(name, value);
  await using node = await createNode({ ...instance(), ...options, machine: machine() });
  expect(node.map('paid')).toBeDefined();
});

test('an isolated node keeps its state in memory anywhere', async () => {
  vi.stubEnv('NODE_ENV', 'production');
  await using node = await joinCluster({ name: 'alone', isolated: true, logger: {} });
  expect(node.map('paid')).toBeDefined();
});

test('KONTIKI_REFUSE_EMPTY_CLUSTER guards a node with a fixed id, unless its option is false', async () => {
  vi.stubEnv('KONTIKI_REFUSE_EMPTY_CLUSTER', 'true');
  await using guarded = await createNode({ ...fixed(), logger: {} });
  await expect.poll(() => JSON.stringify(guarded.health())).toContain('refuseEmptyCluster');
  expect(guarded.health().isReady).toBe(false);
  await using open = await createNode({ ...fixed(), refuseEmptyCluster: false });
  await open.ready;
});

test('an unknown variable is reported', async () => {
  vi.stubEnv('KONTIKI_REFUSE_EMPTY', 'true');
  const warn = vi.fn();
  await using _ = await createNode({ ...fixed(), logger: { warn } });
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('variable KONTIKI_REFUSE_EMPTY,'));
});
