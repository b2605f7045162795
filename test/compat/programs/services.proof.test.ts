// The programs of older releases that run as three processes, with today's package.

import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { programsOf, Sandbox, withFreePorts } from './sandbox.ts';

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());

/** Each with its number; they find each other at free ports. */
async function startThree(commit: string, name: string, env: NodeJS.ProcessEnv = {}) {
  for (const [file, { text }] of programsOf(commit)) sandbox.write(file, text);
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
