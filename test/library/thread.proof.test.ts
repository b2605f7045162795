// Three processes, of which the third has no thread for its node. Whoever leads has his event loop blocked for
// several election timeouts.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { BlockedNews, BlockedOrder } from '../support/blocked-node.ts';
import { BundledService } from '../support/bundled-service.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { until } from '../support/process-wait.ts';
import type { RunningProgram } from '../support/running-program.ts';

/** Ten election timeouts, and as few as are sure to depose a leader. */
const LONG_MS = 10_000;
const SHORT_MS = 3000;
const directory = temporaryDirectory();
const log: string[] = [];
let program: BundledService;
let processes: RunningProgram[] = [];

beforeAll(async () => {
  program = await BundledService.build(readFileSync('test/support/blocked-node.ts', 'utf8'));
  const ports = await freePorts(3);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  processes = [1, 2, 3].map(id => {
    const settings = { id, peers, dir: join(directory, `${id}`), hasThread: id !== 3 };
    return program.start([JSON.stringify(settings)], directory, text => log.push(text));
  });
  await Promise.all(processes.map(({ child }) => once(child, 'message')));
});

afterAll(async () => {
  await Promise.all(processes.map(one => one.kill()));
  removeDirectory(directory);
  program.remove();
});

function told(id: number, order: BlockedOrder): Promise<BlockedNews> {
  const { child } = processes[id - 1]!;
  const news = new Promise<BlockedNews>(resolve => child.once('message', resolve as never));
  child.send(order);
  return news;
}

/** Resolves once all three follow this node, in one term. */
function led(by: number): Promise<BlockedNews> {
  return until(`node ${by} leads (${log.join('')})`, async () => {
    const all = await Promise.all([1, 2, 3].map(id => told(id, { do: 'tell' })));
    const [{ leader, term }] = all as [BlockedNews, ...BlockedNews[]];
    const isSettled = all.every(one => one.leader === leader && one.term === term && leader !== 0);
    if (isSettled && leader === by) return all[by - 1]!;
    if (isSettled)
      processes[leader - 1]!.child.send({ do: 'hand-over', to: by } satisfies BlockedOrder);
    return null;
  });
}

test('a node with a thread leads on while its event loop is blocked', async () => {
  const before = await led(1);
  const after = await told(1, { do: 'block', ms: LONG_MS });
  expect(after).toEqual({ ...before, isLeader: true });
  expect((await told(2, { do: 'tell' })).term).toBe(before.term);
  await until('it writes', async () => (await told(1, { do: 'tell' })).written === 1);
}, 60_000);

test('a node without one is deposed, and does not say that it leads', async () => {
  const before = await led(3);
  const after = await told(3, { do: 'block', ms: SHORT_MS });
  expect(after.isLeader).toBe(false);
  expect((await told(2, { do: 'tell' })).term).toBeGreaterThan(before.term);
}, 60_000);
