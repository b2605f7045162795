// Programs of earlier releases at a deploy's SIGTERM. src/library/node/calls/lock-drain.long.test.ts bounds the times.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { freePorts } from '../../support/process-ports.ts';
import { onQuietMachine } from '../../support/proof.ts';
import { Sandbox } from '../programs/sandbox.ts';

vi.setConfig({ testTimeout: 180_000 });

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());

const IMPORTS = `
  import { once } from 'node:events';
  import { setTimeout as pause } from 'node:timers/promises';
  import { backupDirectory, joinCluster } from 'kontiki';`;

/** Each prints `due` when the signal is to be sent. A lock of 15 seconds is too old to delay the default drain. */
const HOLDERS = {
  'a lock for its whole life': `
    const lock = await node.lock('poller');
    pause(15_000).then(() => console.log('due'));
    await once(lock.signal, 'abort');
    await lock.release();`,
  'elected work that sleeps': `
    await node.elect('cleaner', async ({ signal }) => {
      pause(15_000).then(() => console.log('due'));
      while (!signal.aborted) await pause(60_000);
    });`,
  'short locks that overlap': `
    const { drainJobs } = node;
    let isDraining = false;
    node.drainJobs = () => ((isDraining = true), drainJobs.call(node));
    for (let n = 0; ; n++, await pause(100)) {
      if (n === 20) console.log('due');
      node.lock('order/' + n).then(async lock => {
        if (isDraining) console.log('granted during the drain');
        await pause(1000);
        await lock.release();
      });
    }`,
};

test.concurrent.each(Object.entries(HOLDERS))(
  'a service with %s closes within the grace period, and its backup has each write',
  async (name, holder) => {
    sandbox.write(
      `${name}/main.mjs`,
      `${IMPORTS}
      import { database, sqliteDatabase } from 'kontiki/sqlite';
      const dataDir = process.argv[2];
      const backups = { store: backupDirectory('backups'), continuous: true, cron: '0 3 1 1 *' };
      const node = await joinCluster({ name: 'shop', machine: sqliteDatabase(), oneMachine: true, dataDir, backups });
      const db = database(node);
      await node.ready;
      await db.exec('CREATE TABLE IF NOT EXISTS events (n)');
      console.log('found', (await db.get('SELECT count(*) AS n FROM events')).n);
      if (dataDir === 'second') process.exit();
      (async () => { ${holder} })();
      for (;; await pause(200)) await db.run('INSERT INTO events VALUES (1)').then(() => console.log('written'), () => {});`,
    );
    mkdirSync(join(sandbox.folder, name, 'backups'));
    const first = sandbox.start(`${name}/main.mjs`, ['first']);
    await first.says('due');
    const from = performance.now();
    await first.kill('SIGTERM');
    onQuietMachine(() => expect(performance.now() - from).toBeLessThan(8000));
    const count = (text: string) => first.output.split(text).length - 1;
    expect(first.signal).toBe('SIGTERM');
    if (name.includes('overlap')) expect(count('granted during the drain')).toBeLessThan(50);
    else expect(first.log).not.toMatch(/waits up to (?![0-5] s)/);
    const found = await sandbox.start(`${name}/main.mjs`, ['second']).ended();
    expect(Number(/found (\d+)/.exec(found)![1])).toBeGreaterThanOrEqual(count('written'));
  },
);

test.concurrent('a job that runs within elect() finishes', async () => {
  sandbox.write(
    'invoices.mjs',
    `${IMPORTS}
    const node = await joinCluster({ name: 'billing', isolated: true });
    node.schedules.handle('invoices', () =>
      node.elect('ledger', async ({ signal }) => {
        process.kill(process.pid, 'SIGTERM');
        for (let n = 1; n <= 30 && !signal.aborted; n++, await pause(20)) console.log('sent', n);
      }),
    );
    node.closed.then(() => process.exit());
    await node.schedules.upsert('march', { handler: 'invoices', at: Date.now() });`,
  );
  const program = sandbox.start('invoices.mjs');
  expect(await program.ended()).toContain('sent 30');
  expect(program.log).not.toContain('drainMs');
});

test.concurrent('a lock() that the drain refuses does not end the process before other work has finished', async () => {
  sandbox.write(
    'refused.mjs',
    `${IMPORTS}
    const node = await joinCluster({ name: 'orders', isolated: true });
    await node.elect('first', async ({ signal }) => {
      process.kill(process.pid, 'SIGTERM');
      await once(signal, 'abort');
      const second = await node.lock('second');
      const end = () => pause(100).then(() => (console.log('held', !second.signal.aborted), second.release()));
      // Nothing handles the rejection.
      pause(100).then(() => node.lock('third')).finally(() => void end());
    });`,
  );
  const program = sandbox.start('refused.mjs');
  await program.says('held true');
});

test.concurrent.each(['listens', 'does not listen'])(
  'a Fastify service that %s ends its elected work before its onClose hook awaits it',
  async name => {
    const [port] = await freePorts(1);
    sandbox.write(
      `${name}.mjs`,
      `${IMPORTS}
      import fastify from 'fastify';
      import { fastifyKontiki } from 'kontiki/fastify';
      const app = fastify();
      await app.register(fastifyKontiki, { name: 'shop', isolated: true });
      const node = app.kontiki;
      let work;
      let lead;
      app.get('/', async () => {
        process.kill(process.pid, 'SIGTERM');
        await pause(500);
        return { isAborted: lead.signal.aborted };
      });
      // Without the end of the elections, the hook ends only when the shutdown gives up on it, and drains the locks.
      const { finishLockDrain } = node;
      node.finishLockDrain = () => (console.log('locks drain'), finishLockDrain.call(node));
      app.addHook('onClose', async () => {
        await work;
        await (await node.lock('flush')).release();
        console.log('hook has ended');
      });
      await (${name === 'listens'} ? app.listen({ port: ${port}, host: '127.0.0.1' }) : app.ready());
      node.elect('relay', given => {
        console.log('leads');
        return (work = once((lead = given).signal, 'abort'));
      });`,
    );
    const program = sandbox.start(`${name}.mjs`);
    await program.says('leads');
    if (name === 'listens')
      expect(await (await fetch(`http://127.0.0.1:${port}`)).json()).toEqual({ isAborted: false });
    else void program.kill('SIGTERM');
    await program.says('locks drain');
    expect(program.output).toMatch(/^leads\nhook has ended\nlocks drain/);
  },
);

test.concurrent('a short round of long-elected work gets its second lock', async () => {
  sandbox.write(
    'payments.mjs',
    `${IMPORTS}
    const node = await joinCluster({ name: 'payments', isolated: true });
    await node.elect('payer', async ({ signal }) => {
      await pause(21_000);
      process.kill(process.pid, 'SIGTERM');
      await once(signal, 'abort');
      const lock = await node.lock('account');
      console.log('booked');
      await lock.release();
    });`,
  );
  await sandbox.start('payments.mjs').says('booked');
});

test.concurrent.each([
  ['no handler', ''],
  ['a handler that exits', "process.on('SIGTERM', () => process.exit());"],
])('a migration of a service with %s finishes', async (name, handler) => {
  sandbox.write(
    `${name}/main.mjs`,
    `${IMPORTS}
    import { runMigrations, serveRequests } from 'kontiki/app';
    import { database, sqliteDatabase } from 'kontiki/sqlite';
    const logger = { warn: text => process.emit('warned', console.error(text)) };
    const node = await joinCluster({ name: 'blog', machine: sqliteDatabase(), oneMachine: true, dataDir: 'data', logger });
    await serveRequests(node);
    ${handler}
    await runMigrations(node, async () => {
      await database(node).exec('CREATE TABLE users_backup (email)');
      process.kill(process.pid, 'SIGTERM');
      await once(process, 'warned');
      await pause(2500);
      await database(node).exec('ALTER TABLE users_backup RENAME TO users');
      console.log('has migrated');
    });`,
  );
  const program = sandbox.start(`${name}/main.mjs`);
  await program.says('has migrated');
  expect(program.log).toContain('for the end of a migration');
});

test.concurrent("the signal handler of 0.10's guide for Express lets a request finish", async () => {
  const [port] = await freePorts(1);
  sandbox.write(
    'express.mjs',
    `${IMPORTS}
    import { Server } from 'node:net';
    import express from 'express';
    const [PORT, HOST] = [${port}, '127.0.0.1'];
    const node = await joinCluster({ name: 'orders', isolated: true });
    const app = express().get('/', async (_, response) => {
      process.kill(process.pid, 'SIGTERM');
      await pause(500);
      await node.map('m').set('k', 1);
      response.set('connection', 'close').send('done');
    });
    const server = app.listen(Number(PORT), HOST);
    process.once('SIGTERM', () => {
      const exit = () => node.close().then(() => process.exit());
      server.prependListener('request', (_, response) => response.setHeader('connection', 'close'));
      Server.prototype.close.call(server, exit); // only stops listening
      setTimeout(exit, 15_000);
    });
    server.on('listening', () => console.log('listens'));`,
  );
  const program = sandbox.start('express.mjs');
  await program.says('listens');
  expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe('done');
  await program.ended();
});
