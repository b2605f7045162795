// The library and the server's workers under Node's permission model.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildSync } from 'esbuild';
import { afterAll, expect, test } from 'vitest';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';

const dir = temporaryDirectory();
const [port] = await freePorts(1);
const READ_ONLY = ['--permission', '--allow-fs-read=*', '--allow-net'];
const WITH_WORKERS = [...READ_ONLY, '--allow-worker'];

afterAll(() => removeDirectory(dir));

function run(program: string, flags: readonly string[], env: NodeJS.ProcessEnv = {}): string {
  writeFileSync(join(dir, 'main.mjs'), program);
  const { stdout, stderr } = spawnSync(process.execPath, [...flags, 'main.mjs'], {
    cwd: dir,
    env,
    timeout: 60_000,
    encoding: 'utf8',
  });
  return stdout || stderr;
}

const service = (options: string) => `
  import * as kontiki from '${pathToFileURL(resolve('dist/node/index.js'))}';
  const { createNode, fileStorage, memoryStorage, tcpTransport } = kontiki;
  try {
    const node = await createNode({ id: 1, peers: { 1: '127.0.0.1:${port}' }, transport: tcpTransport({ secret: 'the secret of this test' }), ${options} });
    await node.map('m').set('k', 1);
    await node.close();
    console.log('written');
  } catch (error) {
    console.log(error.code, error.message);
  }`;

test.each([
  ['arguments', WITH_WORKERS, {}],
  ['NODE_OPTIONS', [], { NODE_OPTIONS: WITH_WORKERS.join(' ') }],
])("the node's thread keeps the limits that are set in %s", (name, flags, env) => {
  const said = run(service(`thread: true, storage: fileStorage('${name}')`), flags, env);
  expect(said).toMatch(/^STORAGE_DENIED .*permission model/);
  expect(existsSync(join(dir, name))).toBe(false);
});

test('a thread works in a directory that the process may write, and warns that it is outside the model', () => {
  mkdirSync(join(dir, 'granted'));
  const flags = [...WITH_WORKERS, `--allow-fs-write=${join(dir, 'granted')}`];
  const program = service("thread: true, storage: fileStorage('granted')");
  const said = run(
    `process.on('warning', ({ message }) => console.log(message)); ${program}`,
    flags,
  );
  expect(said).toMatch(/outside Node's permission model.*\nwritten\n$/s);
});

test("the server's workers keep the limits", () => {
  mkdirSync(join(dir, 'shared'));
  const outfile = join(dir, 'start.mjs');
  buildSync({
    entryPoints: ['src/etcd/server/system/start-worker.ts'],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
  });
  writeFileSync(join(dir, 'shared/probe.js'), "console.log(process.permission?.has('fs.write'))");
  const program = `import { startWorker } from './start.mjs';
    startWorker(new URL('shared/caller.js', import.meta.url).href, 'probe');`;
  expect(run(program, WITH_WORKERS)).toBe('false\n');
});

test('a thread without --allow-worker names that flag', () => {
  expect(run(service("thread: true, storage: fileStorage('data')"), READ_ONLY)).toMatch(
    /^INVALID_OPTION .*--allow-worker/,
  );
});

test.each([[[]], [['--allow-child-process', '--allow-addons']]])(
  'fileStorage() on a writable directory says why it fails, with %j',
  more => {
    const flags = [...READ_ONLY, '--allow-fs-write=*', ...more];
    const said = run(service("storage: fileStorage('data')"), flags);
    expect(said).toMatch(/^STORAGE_DENIED .*permission model.*fsync/);
  },
);

test('a node without a disk works', () => {
  expect(run(service('storage: memoryStorage()'), READ_ONLY)).toBe('written\n');
});
