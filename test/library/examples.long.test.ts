// The examples, run as their first lines say.

import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePorts } from '../support/process-ports.ts';

const root = join(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'kontiki-shop-'));
const ports = await freePorts(6);
const urlOf = (id: number) => `http://127.0.0.1:${ports[id - 1]}`;
const PEERS = ports
  .slice(3)
  .map(port => `127.0.0.1:${port}`)
  .join();
const shops = new Map<number, { process: ChildProcess; ended: Promise<unknown> }>();

/** Resolves once it serves. */
async function start(id: number): Promise<void> {
  const file = join(root, 'examples/shop/server.mjs');
  const own = { FOLDER: folder, PORT: `${ports[id - 1]}`, PEERS, REPORT: '* * * * * *' };
  const env = { ...process.env, ...own };
  const child = spawn(process.execPath, [file, `${id}`], { env });
  child.stderr.pipe(process.stderr);
  const ended = new Promise(resolve => child.once('close', resolve));
  shops.set(id, { process: child, ended });
  await Promise.race([
    new Promise<void>(resolve => child.stdout.once('data', () => resolve())),
    ended.then(code => Promise.reject(new Error(`shop ${id} ended with ${code}`))),
  ]);
}

async function pay(id: number, order: string): Promise<number> {
  const { status } = await fetch(`${urlOf(id)}/orders/${order}/pay`, { method: 'POST' });
  return status;
}

const charges = () => readFileSync(join(folder, 'bank.txt'), 'utf8').trim().split('\n');

beforeAll(() => Promise.all([1, 2, 3].map(start)));

afterAll(async () => {
  for (const { process } of shops.values()) process.kill('SIGKILL');
  await Promise.all([...shops.values()].map(({ ended }) => ended));
  rmSync(folder, { recursive: true, force: true });
});

test('an order that is paid at three processes at the same time is charged once', async () => {
  const answers = await Promise.all([1, 2, 3, 1, 2, 3].map(id => pay(id, 'A-17')));
  expect(answers.sort()).toEqual([200, 409, 409, 409, 409, 409]);
  expect(charges()).toHaveLength(1);
});

test('the processes know each other, and one of them makes the report', async () => {
  const answer = await fetch(`${urlOf(2)}/instances`);
  expect(Object.keys((await answer.json()) as object).sort()).toEqual(['1', '2', '3']);
  const reports = join(folder, 'reports.txt');
  await expect.poll(() => existsSync(reports), { timeout: 15_000 }).toBe(true);
  const lines = readFileSync(reports, 'utf8').trim().split('\n');
  expect(new Set(lines).size).toBe(lines.length);
});

test('two go on when one is killed', async () => {
  shops.get(1)!.process.kill('SIGKILL');
  await shops.get(1)!.ended;
  const answers = await Promise.all([2, 3].map(id => pay(id, 'B-4')));
  expect(answers.sort()).toEqual([200, 409]);
});

test('a NestJS application of three processes charges an order once, and ends in order', async () => {
  const ownPorts = await freePorts(3);
  const peers = ownPorts.map(port => `127.0.0.1:${port}`).join();
  const own = mkdtempSync(join(folder, 'nest-'));
  const env = { ...process.env, FOLDER: own, PEERS: peers, REPORT: '* * * * * *' };
  const file = join(root, 'examples/nest/main.ts');
  // Its decorators are those of its own tsconfig.json.
  const cwd = join(root, 'examples/nest');
  const apps = ['1', '2', '3'].map(id => {
    return spawn(process.execPath, ['--import', 'tsx', file, id], { cwd, env });
  });
  const ended = apps.map(app => new Promise(resolve => app.once('close', resolve)));
  const lines = apps.map(app => createInterface({ input: app.stdout })[Symbol.asyncIterator]());
  for (const app of apps) app.stderr.pipe(process.stderr);
  const next = () => Promise.all(lines.map(async line => (await line.next()).value));
  expect(await next()).toEqual(['ready', 'ready', 'ready']);
  for (const app of apps) app.stdin.write('A-17\n');
  const answers = ['A-17 paid', 'A-17 was paid already', 'A-17 was paid already'];
  expect((await next()).sort()).toEqual(answers);
  expect(readFileSync(join(own, 'bank.txt'), 'utf8').trim().split('\n')).toHaveLength(1);
  await expect.poll(() => existsSync(join(own, 'reports.txt')), { timeout: 15_000 }).toBe(true);
  for (const app of apps) app.stdin.end();
  expect(await Promise.all(ended)).toEqual([0, 0, 0]);
}, 60_000);
