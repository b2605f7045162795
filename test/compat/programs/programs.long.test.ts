// What the documentation of released commits tells people to write runs with today's package, letter for letter but
// for ports.

import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { RELEASED } from '../../support/released.ts';
import { type Program, programsOf, Sandbox, withFreePorts } from './sandbox.ts';

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());

const BANK = `
  class Bank {
    sum = 0;
    apply = (amount: number) => (this.sum += amount);
    snapshot = () => this.sum;
    restore = (sum: number) => void (this.sum = sum);
  }
  const command = (random: () => number) => Math.floor(random() * 10);`;

const IN_PARTS = [
  `import { devCluster, type StateMachineInParts } from 'kontiki';
  type Item = [name: string, count: number];`,
  `await using cluster = await devCluster(3, { machine: () => new Inventory(), snapshotCount: 5 });
  for (let i = 0; i < 20; i++) await cluster.propose(['nails', i]);
  await cluster.kill(2);
  await cluster.propose(['screws', 1]);
  console.log(await (await cluster.restart(2)).read(({ items }) => items));`,
] as const;

/** What stands around a program that is shown in part. */
const AROUND: Readonly<Record<string, readonly [before: string, after: string]>> = {
  'inventory.ts': IN_PARTS,
  'checkers.ts': [
    `import { HistoryRecorder, type RegisterInput, type RegisterOutput } from 'kontiki/check';
    const recorder = new HistoryRecorder<RegisterInput, RegisterOutput>();
    recorder.ok(recorder.call(1, { kind: 'read' }), { value: 5 });
    const history = recorder.history();`,
    '',
  ],
  // Its types alone: a hundred seeds take a minute, and the example beside it does the same.
  'simulator.ts': [BANK, ''],
  'fenced.ts': [
    `import { devCluster } from 'kontiki';
    class Orders {
      paid: string[] = [];
      apply = ({ id }: { op: 'paid'; id: string }) => this.paid.push(id);
      snapshot = () => this.paid;
      restore = (paid: string[]) => void (this.paid = paid);
    }
    await using cluster = await devCluster(3, { machine: () => new Orders() });
    const [node, id, order] = [cluster.node(1), 'A-17', {}];
    const gateway = { charge: async (_: object, { fencingToken }: { fencingToken: number; signal: AbortSignal }) =>
      console.log(typeof fencingToken) };`,
    'console.log(await node.read(({ paid }) => paid));',
  ],
  'members.ts': [
    `import { createNode, MemoryNetwork, memoryStorage, memoryTransport } from 'kontiki';
    const network = new MemoryNetwork({ schedule: run => setImmediate(run) });
    const addressOf = (id: number) => ({ [id]: \`10.0.0.\${id}:7000\` });
    const own = () => ({ storage: memoryStorage(), transport: memoryTransport(network) });
    const peers = { ...addressOf(1), ...addressOf(2), ...addressOf(3) };
    const nodes = await Promise.all([1, 2, 3].map(id => createNode({ id, peers, ...own() })));
    const more = [4, 5].map(id => {
      return createNode({ id, peers: { ...peers, ...addressOf(id) }, join: true, ...own() });
    });
    nodes.push(...(await Promise.all(more)));
    const node = nodes[0]!;
    await node.ready;`,
    `console.log(node.members.list().map(({ id }) => id));
    await Promise.all(nodes.map(one => one.close()));`,
  ],
};

/**
 * These programs start two node-cron tasks, and end when one of them skips a run. If a due time falls between the two
 * starts, the first task runs once more, alone.
 */
const NODE_CRON_RUNS = /^(runs\n){1,2}$/;

/** Of those whose documentation does not say, or shows only the usual output. */
const PRINTS: Readonly<Record<string, RegExp>> = {
  'cron.ts': NODE_CRON_RUNS,
  'from-redis-1.ts': NODE_CRON_RUNS,
  'counter.ts': /leader: \d \(term \d+\)\ncounter = 1\nkilled \d; counter = 2\nleader: \d, read: 2/,
  'inventory.ts': /Map\(2\) \{ 'nails' => 19, 'screws' => 1 \}/,
  'checkers.ts': /5/,
  'examples/check-history.ts': /illegal/,
  'examples/sim-own-machine.ts': /all replicas agree\.\nGenerousBank: (?!undefined)/,
  'checkers-1.ts': /read/,
  'console-1.js': /^40[13]\n200\n$/,
  'machine/main.js': /^Ada\n$/,
  'seats/main.js': /id: '7A', owner: 'Ada'/,
  'sqlite-2/main.ts': /^/,
  'sqlite-3/main.js': /^/,
  'fenced.ts': /number\n\[ 'A-17' \]/,
  'members.ts': /\[ 1, 3, 4, 5 \]/,
};

/** Most programs are the same in several releases, and run once. */
const seen = new Set<string>();

function isNew(program: [name: string, Program]): boolean {
  const key = JSON.stringify(program);
  return !seen.has(key) && Boolean(seen.add(key));
}

describe.each(RELEASED)('of %s', commit => {
  const programs = programsOf(commit);
  const typed = [...programs.keys()].filter(
    name => name.endsWith('.ts') && !name.startsWith('client'),
  );

  test('the types fit', async () => {
    for (const [name, { text }] of programs) {
      const [before, after] = AROUND[name] ?? ['', ''];
      sandbox.write(name, `${before}\n${text}\n${after}`);
    }
    await sandbox.check(typed.filter(name => !name.includes('/nest/')));
  }, 120_000);

  const ending = [...programs].filter(([name, { prints }]) => prints !== '' || PRINTS[name]);
  test.each(ending.filter(isNew))(
    '%s runs to its end',
    async (name, { prints }) => {
      const output = await sandbox.start(name).ended();
      const pattern = PRINTS[name];
      if (pattern) expect(output).toMatch(pattern);
      else expect(output).toBe(prints);
    },
    120_000,
  );
});

/** Each with its number; they find each other at free ports. */
async function startThree(commit: string, name: string, env: NodeJS.ProcessEnv = {}) {
  sandbox.write(name, await withFreePorts(programsOf(commit).get(name)!.text));
  return ['1', '2', '3'].map(id => sandbox.start(name, [id], env));
}

const tokensOf = ({ output }: { readonly output: string }) =>
  [...output.matchAll(/token (\d+)/g)].map(([, token]) => Number(token));

test('the counter of 18599c6 counts in three processes', async () => {
  const nodes = await startThree('18599c6', 'examples/counter-cluster.ts');
  for (const node of nodes) await node.says(/leader: [123]/);
  nodes[0]!.type('5\n');
  await nodes[0]!.says('counter = 5');
  await nodes[0]!.kill();
  nodes[1]!.type('7\n');
  await nodes[1]!.says('counter = 12');
  await Promise.all(nodes.slice(1).map(node => node.kill('SIGINT')));
}, 60_000);

test('the worker of 9cc92a9 works in one of three processes, and in another when that is killed', async () => {
  const nodes = await startThree('9cc92a9', 'worker.js');
  const first = await Promise.any(nodes.map(node => node.says('works').then(() => node)));
  await first.kill();
  const others = nodes.filter(node => node !== first);
  const next = await Promise.any(others.map(node => node.says('works').then(() => node)));
  expect(tokensOf(next)[0]).toBeGreaterThan(tokensOf(first)[0]!);
  await Promise.all(others.map(node => node.kill()));
}, 60_000);

test('what one process of the first steps of 9cc92a9 sets, another one reads', async () => {
  const [writer, reader, third] = await startThree('9cc92a9', 'words.js');
  await writer!.says('ready');
  writer!.type('colour blue\n');
  await writer!.says('colour = blue');
  reader!.type('colour\n');
  await reader!.says('colour = blue');
  await Promise.all([writer, reader, third].map(node => node!.kill()));
}, 60_000);

test.each(['9cc92a9', '02e9781'])(
  'the three processes of %s take turns with a lock',
  async commit => {
    const nodes = await startThree(commit, 'lock.js');
    await Promise.all(nodes.map(node => node.says('token')));
    await Promise.all(nodes.map(node => node.kill()));
    const tokens = nodes.flatMap(tokensOf);
    expect(new Set(tokens).size).toBe(tokens.length);
  },
  60_000,
);

test('the cron job of de3bbbd runs among three processes, which end on SIGTERM', async () => {
  const nodes = await startThree('de3bbbd', 'job/job.js');
  await Promise.any(nodes.map(node => node.says(/^invoices@\S+ ran on \d, one of 3$/m)));
  await Promise.all(nodes.map(node => node.kill('SIGTERM')));
  await Promise.all(nodes.map(node => node.ended()));
}, 90_000);

test('each process of the service of 9cc92a9 tells what all do', async () => {
  const nodes = await startThree('9cc92a9', 'service.js');
  for (const node of nodes) {
    for (const line of [/^invoices \d+/m, /^payment \d+/m, /^mail \d+/m]) await node.says(line);
  }
  await Promise.all(nodes.map(node => node.kill()));
}, 60_000);

test('the shop of 9cc92a9 charges an order once', async () => {
  const env = { PORT: '0', FOLDER: sandbox.folder, REPORT: '* * * * * *' };
  const shops = await startThree('9cc92a9', 'examples/shop/server.mjs', env);
  await Promise.all(shops.map(shop => shop.says(/serves at \S+\n/)));
  const urls = shops.map(({ output }) => /serves at (\S+)/.exec(output)![1]);
  const paid = urls.map(url => fetch(`${url}/orders/A-17/pay`, { method: 'POST' }));
  const answers = await Promise.all(paid);
  expect(answers.map(({ status }) => status).toSorted()).toEqual([200, 409, 409]);
  await Promise.all(shops.map(shop => shop.kill('SIGTERM')));
  expect(readFileSync(join(sandbox.folder, 'bank.txt'), 'utf8')).toMatch(/^A-17 charged.*\n$/);
}, 60_000);

test('the NestJS application of 9cc92a9 charges an order once, and ends in order', async () => {
  const folder = join(sandbox.folder, 'nest');
  mkdirSync(folder);
  const apps = await startThree('9cc92a9', 'examples/nest/main.ts', { FOLDER: folder });
  await Promise.all(apps.map(app => app.says('ready')));
  for (const app of apps) app.type('A-17\n');
  await Promise.all(apps.map(app => app.says(/A-17 .*paid/)));
  for (const app of apps) app.closeInput();
  const output = await Promise.all(apps.map(app => app.ended()));
  expect(output.join('').match(/A-17 paid\n/g)).toHaveLength(1);
}, 60_000);
