// The peers talk through proxies, so closed connections are never followed by a refusal. A follower runs a slow statement
// in a transaction with holdMs, as a migration does.

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../support/process-ports.ts';
import { pause } from '../../support/process-wait.ts';
import { Sandbox } from '../programs/sandbox.ts';

const NODE = `
  import { writeSync } from 'node:fs';
  import { createInterface } from 'node:readline';
  import { createNode, fileStorage, tcpTransport } from 'kontiki';
  import { database, sqliteDatabase } from 'kontiki/sqlite';
  const { listen, ...options } = JSON.parse(process.argv[2]);
  const parts = { machine: sqliteDatabase(), storage: fileStorage('data-' + options.id), transport: tcpTransport({ listen }) };
  const node = await createNode({ ...options, ...parts, electionMs: 5000, requestTimeoutMs: 60_000 });
  const db = database(node);
  await node.ready;
  await db.exec('CREATE TABLE IF NOT EXISTS t (x)');
  console.log(node.isLeader ? 'is leader' : 'is follower');
  for await (const line of createInterface(process.stdin)) {
    const [name, ms] = line.split(' ');
    const migrate = async tx => {
      await tx.run('INSERT INTO t VALUES (1)');
      writeSync(1, name + ' blocks\\n');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(ms));
      await tx.run('INSERT INTO t VALUES (2)');
    };
    const outcome = await db.transaction(migrate, { holdMs: 600_000 }).then(() => 'ok', ({ code }) => code);
    console.log(name, 'ends:', outcome);
  }`;

test('an announced hold survives the reload of the proxies, and ends after the crash of its node', async () => {
  await using sandbox = new Sandbox();
  sandbox.write('node.mjs', NODE);
  const ports = await freePorts(6);
  const sockets: Socket[] = [];
  const forward = (from: Socket, to: Socket) =>
    sockets.push(
      from
        .on('error', () => {})
        .on('close', () => to.destroy())
        .pipe(to),
    );
  for (const i of [0, 1, 2]) {
    const proxy = createServer(client => {
      const server = connect(ports[3 + i]!, '127.0.0.1');
      forward(client, server);
      forward(server, client);
    });
    onTestFinished(() => void proxy.close());
    await once(proxy.listen(ports[i], '127.0.0.1'), 'listening');
  }
  const at = (i: number) => `127.0.0.1:${ports[i]}`;
  const peers = { 1: at(0), 2: at(1), 3: at(2) };
  const nodes = [1, 2, 3].map(id =>
    sandbox.start('node.mjs', [JSON.stringify({ id, peers, listen: at(2 + id) })]),
  );
  await Promise.all(nodes.map(node => node.says(/is (leader|follower)/)));
  const [holder, other] = nodes.filter(({ output }) => output.includes('is follower'));

  holder!.type('slow 3000\n');
  await holder!.says('slow blocks');
  await pause(200);
  for (const socket of sockets.splice(0)) socket.destroy();
  await holder!.says('slow ends');
  expect(holder!.output).toContain('slow ends: ok');

  holder!.type('endless 600000\n');
  await holder!.says('endless blocks');
  await holder!.kill();
  other!.type('next 0\n');
  await other!.says('next ends');
  expect(other!.output).toContain('next ends: ok');
}, 180_000);
