// A CommonJS service with the built package: its tests under the real Jest, which comes from npm, and its types under
// each module resolution of TypeScript.

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

const root = join(import.meta.dirname, '../../..');
const folder = temporaryDirectory();
const TIMEOUT_MS = 300_000;

async function node(...args: string[]): Promise<string> {
  const running = promisify(execFile)(process.execPath, args, { cwd: folder });
  const { stdout, stderr } = await running.catch(error => error);
  return stdout + stderr;
}

beforeAll(async () => {
  writeFileSync(join(folder, 'package.json'), '{}');
  const jest = ['--ignore-scripts', '--no-audit', 'jest29@npm:jest@29', 'jest30@npm:jest@30'];
  // Jest can't require NestJS 12, which is an ES module.
  const nest = ['@nestjs/common@11', '@nestjs/core@11'];
  await promisify(execFile)('npm', ['install', '--prefix', folder, ...jest, ...nest]);
  const modules = join(folder, 'node_modules');
  mkdirSync(join(modules, 'kontiki'));
  for (const name of ['dist', 'package.json'])
    cpSync(join(root, name), join(modules, 'kontiki', name), { recursive: true });
  for (const name of ['croner', '@lmdb', 'fastify'])
    symlinkSync(join(root, 'node_modules', name), join(modules, name));
}, TIMEOUT_MS);

afterAll(() => removeDirectory(folder));

const suite = ([port, other]: number[], data: string) => `
  const { createNode, fileStorage, KontikiError, KontikiNode, localInstances, tcpTransport } = require('kontiki');
  const { checkMachine, testCluster } = require('kontiki/testing');
  const instance = () => ({ instances: localInstances('${data}/instances'), transport: tcpTransport({ secret: 'the secret of this test' }) });

  test('a nightly job, with fake timers', async () => {
    jest.useFakeTimers();
    const cluster = await testCluster(3, { startAt: new Date('2026-03-01T02:59:50Z') });
    const job = jest.fn();
    for (const node of cluster.nodes) node.schedule('nightly', { cron: '0 3 * * *' }, job);
    await cluster.tick(20000);
    await cluster.close();
    jest.useRealTimers();
    expect(job).toHaveBeenCalledTimes(1);
  });

  test('the simulator', () => {
    const create = () => ({ sum: 0, apply(n) { return (this.sum += n); }, snapshot() { return { sum: this.sum }; }, restore({ sum }) { this.sum = sum; } });
    return checkMachine({ create, command: () => 1 }, { seeds: 1 });
  });

  test.each([false, true])('a disk, with thread: %s', async thread => {
    const node = await createNode({ id: 1, peers: { 1: '127.0.0.1:${port}' }, thread, storage: fileStorage('${data}/disk'), transport: tcpTransport() });
    const value = { at: new Date(1), set: new Set([thread]), bytes: new Uint8Array([1]), list: [{}] };
    await node.map('m').set('k', value);
    expect(await node.map('m').get('k')).toEqual(value);
    await node.close();
    await expect(node.lock('a')).rejects.toBeInstanceOf(KontikiError);
  });

  test('SQLite with the default threads, which survive fake timers', async () => {
    const { database, sqliteDatabase } = require('kontiki/sqlite');
    const peers = { 1: '127.0.0.1:${port}', 2: '127.0.0.1:${other}' };
    const open = id => createNode({ id, peers, machine: sqliteDatabase(), storage: fileStorage('${data}/sql' + id), transport: tcpTransport(), requestTimeoutMs: 50000 });
    const nodes = await Promise.all([1, 2].map(open));
    await Promise.all(nodes.map(node => node.ready));
    expect(process.report.getReport().workers).toHaveLength(2);
    jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
    await new Promise(next => require('node:timers').setTimeout(next, 500));
    jest.advanceTimersByTime(60000);
    await database(nodes[0]).exec('CREATE TABLE t (n); INSERT INTO t VALUES (7)');
    expect(await database(nodes[1]).get('SELECT n FROM t')).toEqual({ n: 7 });
    jest.useRealTimers();
    await Promise.all(nodes.map(node => node.close()));
  });

  test('Fastify and Nest in one cluster', async () => {
    const web = require('fastify')();
    await web.register(require('kontiki/fastify').fastifyKontiki, instance());
    const root = require('kontiki/nest').KontikiModule.forRoot(instance());
    const nest = await require('@nestjs/core').NestFactory.createApplicationContext(root, { logger: false });
    await web.kontiki.map('m').set('k', 1, { timeoutMs: 50000 });
    expect(await nest.get(KontikiNode).map('m').get('k', { timeoutMs: 50000 })).toBe(1);
    await nest.close();
    await web.close();
  });`;

test.each(['jest29', 'jest30'])('%s runs its tests', { timeout: TIMEOUT_MS }, async jest => {
  const ports = await freePorts(2);
  writeFileSync(join(folder, 'service.test.js'), suite(ports, jest));
  const config = JSON.stringify({ transform: {}, testTimeout: 60_000, cacheDirectory: 'cache' });
  const output = await node(`node_modules/${jest}/bin/jest.js`, '--config', config);
  expect(output).toMatch(/Tests: +6 passed, 6 total/);
});

const SERVICE = `
  import fastify from 'fastify';
  import { createNode, type KontikiNode, localInstances, readiness, tcpTransport } from 'kontiki';
  import { fastifyKontiki as plugin } from 'kontiki/fastify';
  import { KontikiModule } from 'kontiki/nest';
  import { testCluster } from 'kontiki/testing';

  export class Counter { apply(step: number) { return step; } snapshot() { return 0; } restore() {} }
  declare module 'kontiki/fastify' { interface KontikiTypes { machine: Counter } }

  const options = { instances: localInstances('.instances'), transport: tcpTransport() };
  export const opening = createNode(options);
  export const signal = opening.then((node: KontikiNode) => readiness(node));
  export const cluster = testCluster(3);
  export const nest = KontikiModule.forRoot(options);
  const app = fastify().register(plugin, { ...options, machine: new Counter() });
  export const sum: Promise<number> = app.kontiki.propose(1);
  // @ts-expect-error
  app.kontiki.propose('1');`;

test.each([
  ['service.cts', '--module node16'],
  ['service.cts', '--module nodenext'],
  ['service.mts', '--module nodenext'],
  ['service.ts', '--module commonjs --moduleResolution bundler'],
])('%s compiles with declarations and %s', { timeout: TIMEOUT_MS }, async (file, module) => {
  writeFileSync(join(folder, file), SERVICE);
  const flags = `${module} --target es2022 --strict --declaration --skipLibCheck --outDir out --types node`;
  const types = ['--typeRoots', join(root, 'node_modules/@types')];
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  expect(await node(tsc, file, ...flags.split(' '), ...types)).toBe('');
});
