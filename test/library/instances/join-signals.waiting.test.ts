// joinCluster() in real processes: SIGTERM, SIGINT and SIGUSR2, with and without handlers of the application.

import { afterAll, expect, test, vi } from 'vitest';
import { Sandbox } from '../../compat/programs/sandbox.ts';

vi.setConfig({ testTimeout: 120_000 });

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());

const JOIN = `const node = await joinCluster({ name: 'orders' });`;
let programs = 0;

/** Starts a program whose one run lasts until a line arrives on its input. */
async function start(setUp: string) {
  const file = `program-${++programs}.mjs`;
  sandbox.write(
    file,
    `import { once } from 'node:events';
    import { createRequire } from 'node:module';
    import { joinCluster } from 'kontiki';
    const require = createRequire(import.meta.url);
    ${setUp}
    node.closed.then(() => console.log('closed'));
    const drainJobs = node.drainJobs.bind(node);
    node.drainJobs = () => (console.error('draining'), drainJobs());
    node.schedule('job', '* * * * * *', async run => {
      console.log('began');
      await once(process.stdin, 'data');
      console.log(run.signal.aborted ? 'aborted' : 'finished');
    });`,
  );
  const program = sandbox.start(file, [], { KONTIKI_ISOLATED: 'true' });
  await program.says('began');
  return program;
}

async function outputAfter(signal: NodeJS.Signals, setUp: string): Promise<string[]> {
  const program = await start(setUp);
  const ended = program.kill(signal);
  await program.says('draining');
  program.type('\n');
  await ended;
  return program.output.trim().split('\n');
}

test.concurrent.each([
  ['SIGINT', 'alone', JOIN],
  ['SIGUSR2', 'under nodemon', JOIN],
  [
    'SIGTERM',
    'beside a second copy of the package',
    `${JOIN} const copy = require('kontiki').joinCluster;
    await copy({ name: 'other' });
    if ((await copy({ name: 'orders' })) !== node) process.exit(1);`,
  ],
  [
    'SIGTERM',
    'beside a handler of signal-exit',
    `globalThis[Symbol.for('signal-exit emitter')] = { count: 1 }; process.on('SIGTERM', () => {}); ${JOIN}`,
  ],
] as const)('%s drains, closes and ends a process %s', async (signal, _, setUp) => {
  expect(await outputAfter(signal, setUp)).toEqual(['began', 'finished', 'closed']);
});

const FASTIFY = `const app = require('fastify')();
  await app.register((await import('kontiki/fastify')).fastifyKontiki, { name: 'orders' });
  const node = app.kontiki;`;

test.concurrent.each([
  ['alone', JOIN],
  ['with Fastify', FASTIFY],
])(
  'SIGTERM ends an election after the jobs, and waits for the work under a lock, %s',
  async (_, setUp) => {
    const work = `const lock = await node.lock('order');
    const { signal } = await new Promise(elected => node.elect('mail', held => (elected(held), once(held.signal, 'abort'))));
    signal.addEventListener('abort', async () => {
      console.log('election ended');
      // Longer than close() waits for a holder.
      await new Promise(resolve => setTimeout(resolve, 3000));
      console.error(lock.signal.aborted ? 'lock aborted' : 'lock held');
      await lock.release();
    });`;
    const program = await start(`${setUp} ${work}`);
    const ended = program.kill('SIGTERM');
    await program.says('draining');
    program.type('\n');
    await program.says('lock held');
    await ended;
    expect(program.output.trim().split('\n')).toEqual([
      'began',
      'finished',
      'election ended',
      'closed',
    ]);
  },
);

test.concurrent('with a handler of the application, the node works until that closes it', async () => {
  const handler = `process.once('SIGTERM', async () => {
    await node.drainJobs();
    await node.map('m').set('k', 'usable');
    console.log(await node.map('m').get('k'));
    await node.close();
    process.exit();
  });`;
  const expected = ['began', 'finished', 'usable', 'closed'];
  expect(await outputAfter('SIGTERM', handler + JOIN)).toEqual(expected);
});

test.concurrent('SIGUSR2 stops no job in an application that handles it', async () => {
  const handler = `process.on('SIGUSR2', () => console.log('reopened'));`;
  const program = await start(
    `${JOIN} ${handler} process.stdin.once('data', () => process.kill(process.pid, 'SIGUSR2'));`,
  );
  program.type('\n');
  await program.says(/reopened\n.*began/s);
  await program.kill();
  expect(program.log).not.toContain('draining');
});

test.concurrent("on a platform with a short grace period, the run's signal fires and the node closes", async () => {
  const setUp = `Object.assign(process.env, { KONTIKI_ISOLATED: '', KONTIKI_PEERS: './short', KONTIKI_ONE_MACHINE: 'force', FLY_MACHINE_ID: 'a' });`;
  const program = await start(setUp + JOIN);
  await program.kill('SIGTERM');
  expect(program.log).toContain('did not finish within drainMs (1500 ms)');
  expect(program.output).toBe('began\nclosed\n');
});

test.concurrent('a Fastify application without a handler is closed too', async () => {
  const setUp = `const app = require('fastify')();
    app.addHook('onClose', async () => console.log('database closed'));
    await app.register(require('kontiki/fastify').fastifyKontiki, { name: 'orders' });
    const node = app.kontiki;`;
  const expected = ['began', 'finished', 'closed', 'database closed'];
  expect(await outputAfter('SIGTERM', setUp)).toEqual(expected);
});

test.concurrent('a handler that exits without close() is named', async () => {
  const program = await start(`${JOIN} process.on('SIGTERM', () => process.exit());`);
  await program.kill('SIGTERM');
  expect(program.log).toContain('exits before its node has closed');
});

test.concurrent('handleSignals: false leaves the signal alone', async () => {
  const program = await start(JOIN.replace(' }', ', handleSignals: false }'));
  await program.kill('SIGTERM');
  expect([program.output, program.log.includes('draining')]).toEqual(['began\n', false]);
});

test.concurrent('a call that fails during the close does not end the process early', async () => {
  const waiter = `${JOIN} await node.lock('held'); void node.lock('held');`;
  expect(await outputAfter('SIGTERM', waiter)).toEqual(['began', 'finished', 'closed']);
});

test.concurrent.each([
  ['ends', 'process.exit()'],
  ['disconnects', 'cluster.disconnect()'],
])('a worker of node:cluster closes its node when its primary %s', async (name, call) => {
  sandbox.write(
    `primary-${name}.mjs`,
    `import cluster from 'node:cluster';
    if (cluster.isPrimary) cluster.fork().on('message', () => ${call});
    else {
      const { joinCluster } = await import('kontiki');
      ${JOIN}
      node.closed.then(() => console.log('closed'));
      process.send('joined');
    }`,
  );
  const program = sandbox.start(`primary-${name}.mjs`, [], { KONTIKI_ISOLATED: 'true' });
  expect(await program.ended()).toBe('closed\n');
});
