// Two environments of one service on one machine, which the variable KONTIKI_ONE_MACHINE gives the same directory of peers.

import { randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openPlanned } from './open-planned.ts';
import { planJoin } from './plan.ts';
import { peerDirectory } from './platform.ts';

const PATIENT = { timeout: 60_000 };

function service() {
  const name = `orders-${randomUUID()}`;
  const directory = peerDirectory(name, '');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true, force: true });
  });
  /** Unlike joinCluster(), this opens several nodes with one name in a process. */
  async function start(mode: string | undefined, more = {}) {
    vi.stubEnv('NODE_ENV', mode);
    const options = { name, oneMachine: true, inMemory: true, ...more };
    const plan = planJoin(options, { variables: {}, isContainer: false, hasPrivateTmp: false });
    const node = await openPlanned(plan, {}, () => {}, new AbortController().signal);
    onTestFinished(() => node.kill());
    return node;
  }
  return { directory, start };
}

test('a process of another environment is refused, also as a client', PATIENT, async () => {
  const { directory, start } = service();
  const first = await start('production');
  await first.map('m').set('k', 'of production');
  for (const role of ['member', 'client']) {
    await expect(start('staging', { role })).rejects.toThrow(
      'with NODE_ENV=production, and this one has NODE_ENV=staging',
    );
  }
  await expect(start(undefined)).rejects.toThrow(`KONTIKI_PEERS=${directory}`);
  expect(readdirSync(directory)).toHaveLength(1);
  for (const node of [await start('"Production"'), await start(undefined, { peers: directory })])
    expect(await node.map('m').get('k')).toBe('of production');
});

test('of two environments that start at once, at most one runs', PATIENT, async () => {
  const { start } = service();
  const outcomes = await Promise.allSettled([start('production'), start('staging')]);
  expect(outcomes.map(({ status }) => status)).toContain('rejected');
});

test('a client does not follow an environment that starts after it', PATIENT, async () => {
  const { start } = service();
  const client = await start('staging', { role: 'client' });
  const member = await start('production');
  await member.map('m').set('k', 'of production');
  await expect(client.map('m').get('k', { timeoutMs: 2000 })).rejects.toThrow();
});

test('the file of a process that has ended refuses nobody, even if its pid is in use', async () => {
  const { directory, start } = service();
  const ended = await start('staging');
  const [file] = readdirSync(directory);
  await ended.close();
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, file!), 'NODE_ENV=staging');
  const node = await start('production');
  await node.ready;
  expect(node.instances).toHaveLength(1);
}, 60_000);
