// Programs with two SQLite nodes and no option `thread`, on the built package.

import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';

const root = join(import.meta.dirname, '../..');

interface Variant {
  /** Code that runs before the nodes open. It may set `optionsOf`, and fields of `seen`. */
  readonly before?: string;
  /** Code that runs while the `nodes` are open. */
  readonly during?: string;
  readonly bundle?: 'esm' | 'cjs';
}

const program = (ports: number[], { before = '', during = '' }: Variant): string => `
import { mock } from 'node:test';
import { createNode, fileStorage, tcpTransport } from 'kontiki';
import { database, sqliteDatabase } from 'kontiki/sqlite';
const seen = { threads: 0, warnings: [] };
process.on('worker', () => seen.threads++);
process.on('warning', ({ name, message }) => seen.warnings.push(name + ': ' + message));
process.on('exit', () => console.log(JSON.stringify(seen)));
const peers = { 1: '127.0.0.1:${ports[0]}', 2: '127.0.0.1:${ports[1]}' };
const secret = 'Zq8vN2xK7pLm4RtY9wBc3HdF6gJs1AeU';
let optionsOf = () => ({});
${before}
(async () => {
  const nodes = await Promise.all([1, 2].map(id => createNode({
    id, peers, machine: sqliteDatabase(), storage: fileStorage('data' + id), transport: tcpTransport({ secret }),
    heartbeatMs: 30, electionMs: 300, requestTimeoutMs: 50000, ...optionsOf(id),
  })));
  await Promise.all(nodes.map(node => node.ready));
  await database(nodes[0]).exec('CREATE TABLE t (n); INSERT INTO t VALUES (7)');
  ${during}
  seen.n = (await database(nodes[1]).get('SELECT n FROM t')).n;
  await Promise.all(nodes.map(node => node.close()));
})();`;

/** Resolves to the program's `seen`, once the program has ended by itself. */
async function outcomeOf(variant: Variant): Promise<unknown> {
  const folder = temporaryDirectory();
  onTestFinished(() => removeDirectory(folder));
  const contents = program(await freePorts(2), variant);
  const { bundle } = variant;
  const file = join(folder, bundle === 'cjs' ? 'service.cjs' : 'service.mjs');
  if (bundle === undefined) {
    mkdirSync(join(folder, 'node_modules'));
    symlinkSync(root, join(folder, 'node_modules/kontiki'));
    writeFileSync(file, contents);
  } else {
    const stdin = { contents, resolveDir: root };
    const form = { bundle: true, minify: true, platform: 'node', format: bundle } as const;
    await build({ ...form, stdin, outfile: file, logLevel: 'error' });
  }
  const { stdout } = await promisify(execFile)(process.execPath, [file], { cwd: folder });
  return JSON.parse(stdout);
}

test('a minified bundle starts its threads, also with a wrapper of Date.now as in Next.js', async () => {
  const before = 'const { now } = Date; Date.now = () => now();';
  expect(await outcomeOf({ before, bundle: 'esm' })).toEqual({ threads: 2, warnings: [], n: 7 });
});

test('a storage or transport that the program has wrapped or changed stays in use', async () => {
  const before = `optionsOf = id => {
    const files = fileStorage('data' + id);
    const transport = tcpTransport({ secret });
    const { create } = transport;
    transport.create = request => ((seen.transport = true), create(request));
    const open = (...args) => ((seen.storage = true), files.open(...args));
    return id === 1 ? { storage: { ...files, open } } : { transport };
  };`;
  expect(await outcomeOf({ before })).toMatchObject({ threads: 0, storage: true, transport: true });
});

test('options that a thread would not get whole keep the node in the main thread', async () => {
  const before = `class Settings { get secret() { return secret; } }
    optionsOf = id => ({
      transport: tcpTransport(id === 1 ? new Settings() : new Proxy({ secret }, {})),
      logger: { warn: text => text.includes('without a worker thread') && (seen.logged = id) },
    });`;
  expect(await outcomeOf({ before })).toMatchObject({ threads: 0, logged: 2, n: 7 });
});

test('a node whose thread ends while it loads runs without one', async () => {
  const before = `process.once('worker', worker => worker.terminate());
    optionsOf = () => ({ logger: { warn: text => text.includes('without a worker thread') && (seen.logged = true) } });`;
  expect(await outcomeOf({ before })).toMatchObject({ threads: 2, logged: true, n: 7 });
});

test('a node that opens under a fake date has no thread', async () => {
  const before = "mock.timers.enable({ apis: ['Date'], now: Date.now() });";
  expect(await outcomeOf({ before })).toMatchObject({ threads: 0, n: 7 });
});

test('a later fake date does not hide the leader, and process.exit() ends the threads', async () => {
  const during = `mock.timers.enable({ apis: ['Date'], now: 4e12 });
    while (!nodes.some(node => node.isLeader)) await new Promise(next => setTimeout(next, 10));
    process.exit(0);`;
  expect(await outcomeOf({ during })).toMatchObject({ threads: 2 });
});

test("in a CommonJS bundle, a thread's warning reaches the listeners of the process", async () => {
  // This bundle finds neither LMDB's binary nor flock.
  const before = "process.env.PATH = '/nowhere';";
  const warning = expect.stringContaining('does not keep out a node in another container');
  const outcome = await outcomeOf({ before, bundle: 'cjs' });
  expect(outcome).toEqual({ threads: 2, warnings: [warning, warning], n: 7 });
});

test('a change of the working directory during the start moves no data', async () => {
  const before = `import * as fs from 'node:fs';
    process.once('worker', () => (fs.mkdirSync('other'), process.chdir('other')));`;
  const during = "seen.files = fs.readdirSync('.');";
  expect(await outcomeOf({ before, during })).toMatchObject({ threads: 2, files: [], n: 7 });
});

test('a node whose secret file is gone by the time it opens runs without its thread', async () => {
  const before = `import * as fs from 'node:fs';
    fs.writeFileSync('secret', secret, { mode: 0o600 });
    const transports = [1, 2].map(() => tcpTransport({ secret: { file: 'secret' } }));
    fs.rmSync('secret');
    optionsOf = id => ({ transport: transports[id - 1] });`;
  expect(await outcomeOf({ before })).toMatchObject({ n: 7 });
});
