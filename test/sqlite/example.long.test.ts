// The example of a booking service, run as its first lines say.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { until } from '../support/process-wait.ts';
import { HAS_SQLITE } from './bank.ts';

test.skipIf(!HAS_SQLITE)('the seats example books once', { timeout: 120_000 }, async () => {
  const ports = await freePorts(6);
  const FOLDER = temporaryDirectory();
  const PEERS = ports.slice(3).map(port => `127.0.0.1:${port}`);
  const env = { ...process.env, FOLDER, PORTS: ports.slice(0, 3).join(), PEERS: PEERS.join() };
  const file = join(import.meta.dirname, '../../examples/seats/server.mjs');
  const service = spawn(process.execPath, [file], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(service, 'close');
  onTestFinished(async () => {
    service.kill();
    await ended;
    removeDirectory(FOLDER);
  });
  let output = '';
  service.stdout.on('data', text => (output += text));
  await until('all serve', () => output.match(/serves/g)?.length === 3, 60_000);
  const book = (at: number, body: string, key: string) =>
    until(
      'a process answers',
      async () => {
        const request = { method: 'PUT', body, headers: { 'idempotency-key': key } };
        const response = await fetch(`http://127.0.0.1:${ports[at]}/seats/7A`, request);
        return response.status === 503 ? null : [response.status, await response.json()];
      },
      60_000,
    );
  const first = await book(0, 'Ada', 'order-1');
  expect(first).toEqual([200, { id: '7A', owner: 'Ada', booked: expect.any(String) }]);
  const [, pid] = new RegExp(`process (\\d+) serves \\S+:${ports[0]}/`).exec(output)!;
  process.kill(Number(pid), 'SIGKILL');
  expect(await book(1, 'Ada', 'order-1')).toEqual(first);
  expect(await book(2, 'Bo', 'order-2')).toEqual([409, { error: 'taken' }]);
  expect((await book(2, 'Bo', 'order-1'))[0]).toBe(422);
  expect(await (await fetch(`http://127.0.0.1:${ports[2]}/seats`)).json()).toEqual([first[1]]);
  service.kill();
  expect(await ended).toEqual([0, null]);
});
