// The example of a booking service, alone and as three processes.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { runHere } from '../../cli/program.ts';
import { Sandbox } from '../../compat/programs/sandbox.ts';
import { testDirectory } from '../../support/directories.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { IS_PROOF } from '../../support/proof.ts';

const FILE = join(import.meta.dirname, '../../../examples/seats/server.mjs');

test('the seats example books once', { timeout: 120_000 }, async () => {
  const [PORT, ADMIN_PORT] = (await freePorts(2)).map(String);
  const DATA_DIR = testDirectory();
  // The tests may run in a container.
  const env = { ...process.env, PORT, ADMIN_PORT, DATA_DIR, KONTIKI_ONE_MACHINE: 'true' };
  const origin = `http://127.0.0.1:${PORT}`;
  const start = async () => {
    const child = spawn(process.execPath, [FILE], { env, stdio: ['ignore', 'ignore', 'inherit'] });
    const ended = once(child, 'close');
    onTestFinished(() => void child.kill('SIGKILL'));
    const isReady = () =>
      fetch(`${origin}/ready`).then(
        ({ ok }) => ok,
        () => false,
      );
    await until('the service is ready', isReady, 60_000);
    return (signal: NodeJS.Signals) => child.kill(signal) && ended;
  };
  const book = (body: string, key: string) =>
    until(
      'the service answers',
      async () => {
        const request = { method: 'PUT', body, headers: { 'idempotency-key': key } };
        const response = await fetch(`${origin}/seats/7A`, request);
        return response.status === 503 ? null : [response.status, await response.json()];
      },
      60_000,
    );
  const kill = await start();
  const first = await book('Ada', 'order-1');
  expect(first).toEqual([200, { id: '7A', owner: 'Ada', booked: expect.any(String) }]);
  await kill('SIGKILL');
  const stop = await start();
  expect(await book('Ada', 'order-1')).toEqual(first);
  expect(await book('Bo', 'order-2')).toEqual([409, { error: 'taken' }]);
  expect((await book('Bo', 'order-1'))[0]).toBe(422);
  expect(await (await fetch(`${origin}/seats`)).json()).toEqual([first[1]]);
  const status = await runHere([
    'status',
    '--url',
    `http://127.0.0.1:${ADMIN_PORT}`,
    '--timeout',
    '60s',
  ]);
  expect(status.stdout).toMatch(/^healthy/);
  // A request that has begun before the signal is served. The next one on its connection ends that.
  const headers = { 'content-length': 3, expect: '100-continue' };
  const late = request(`${origin}/seats/8B`, { method: 'PUT', headers });
  await once(late, 'continue');
  const stopped = stop('SIGTERM');
  await until('it stops listening', () =>
    fetch(origin).then(
      () => false,
      () => true,
    ),
  );
  const [response] = await once(late.end('Ada'), 'response');
  expect(response.statusCode).toBe(200);
  await response.toArray();
  const [last] = await once(request(`${origin}/seats/8B`, { method: 'DELETE' }).end(), 'response');
  expect(await json(last)).toEqual({ wasBooked: true });
  expect(last).toMatchObject({ statusCode: 200, headers: { connection: 'close' } });
  expect(await stopped).toEqual([null, 'SIGTERM']);
});

if (IS_PROOF)
  test('one command runs three nodes, with a script, an operator, a job, backups and a kill', {
    timeout: 120_000,
  }, async () => {
    const ports = (await freePorts(9)).map(String);
    const peers = ports.slice(6).map(port => `127.0.0.1:${port}`);
    const sandbox = new Sandbox();
    onTestFinished(() => sandbox[Symbol.asyncDispose]());
    const root = join(sandbox.folder, 'seats-data');
    cpSync(join(FILE, '..'), sandbox.folder, { recursive: true });
    const launcher = readFileSync(join(FILE, '../start-three.mjs'), 'utf8')
      .replace(/([837])00([123])/g, (_, kind, n) => ports[3 * '837'.indexOf(kind) + (n - 1)]!)
      .replace('RESTART_MS = 5000', 'RESTART_MS = 100');
    sandbox.write('start-three.mjs', launcher);
    const token = { KONTIKI_SQL_TOKEN: 'a-token-for-this-test' };
    const envOf = (i: number) => ({
      ...process.env,
      ...token,
      PORT: ports[i],
      ADMIN_PORT: ports[3 + i],
      DATA_DIR: join(root, `${i + 1}`),
      KONTIKI_PEERS: peers.join(),
      KONTIKI_ADDRESS: peers[i],
    });
    const three = sandbox.start('start-three.mjs', [], { ...token, CRON: '* * * * * *' });
    onTestFinished(() => three.kill('SIGINT'));
    const seatsOn = (i: number) =>
      until(
        'the node serves',
        () =>
          fetch(`http://127.0.0.1:${ports[i]}/seats`).then(
            one => one.ok && one.json(),
            () => false,
          ),
        60_000,
      );
    await Promise.all([0, 1, 2].map(seatsOn));
    const run = promisify(execFile);
    await run(process.execPath, [join(FILE, '../seed.mjs')], { env: envOf(0) });
    const fix = [
      'sql',
      "UPDATE seats SET owner = 'Ada' WHERE id = '1B'",
      '--url',
      `http://127.0.0.1:${ports[4]}`,
    ];
    expect((await runHere(fix, { env: token })).stderr).toContain('--write');
    expect((await runHere([...fix, '--write'])).stderr).toContain('KONTIKI_SQL_TOKEN');
    expect((await runHere([...fix, '--write'], { env: token })).stdout).toBe('Rows changed: 1\n');
    const two = await runHere(['sql', 'SELECT 1; SELECT 2', ...fix.slice(2), '--write'], {
      env: token,
    });
    expect(two.stderr).toContain('one statement at a time');
    expect(await seatsOn(2)).toMatchObject([{ owner: 'crew' }, { owner: 'Ada' }]);
    await until('the write is logged', () => three.log.includes('sql --write "`UPDATE seats'));
    expect(three.log).not.toContain("'Ada'");
    for (const KONTIKI_ROLE of ['member', 'client'])
      await expect(
        run(process.execPath, [FILE], { env: { ...envOf(0), KONTIKI_ROLE } }),
      ).rejects.toThrow('A script must not start a node');

    process.kill(Number(/process (\d+)/.exec(three.output)![1]), 'SIGKILL');
    await three.says(/has ended.*serves/s);
    for (const i of [0, 1, 2]) expect(await seatsOn(i)).toHaveLength(2);
    await until('the job has counted the seats', async () =>
      (await (await fetch(`http://127.0.0.1:${ports[0]}/occupancy`)).text()).includes('"seats":2'),
    );
    await three.kill('SIGINT');
    await three.ended();
    const found = await runHere(['backup', 'log', join(root, 'backups'), '--find', 'update seats']);
    expect(found.stdout).toContain('UPDATE seats');
  });
