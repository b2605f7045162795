// What is published, as somebody finds it who installs it in an empty folder: only the files of the package,
// and the packages that it depends on.

import { execFile, spawn } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import ts from 'typescript';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { samplesOf } from '../../compat/docs/pages.ts';
import { freePorts } from '../../support/process-ports.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { RunningProgram } from '../../support/running-program.ts';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../../..');
const folder = mkdtempSync(join(tmpdir(), 'kontiki-package-'));
let tarball = '';
const readme = readFileSync(join(root, 'README.md'), 'utf8');
const programOf = (page: string, nth = 0) => samplesOf(page, 'js')[nth]!;

beforeAll(async () => {
  const packed = await run(
    'npm',
    ['pack', '--ignore-scripts', '--json', '--pack-destination', folder],
    { cwd: root },
  );
  const [{ filename }] = JSON.parse(packed.stdout) as [{ filename: string }];
  tarball = join(folder, filename);
  const installed = join(folder, 'node_modules/kontiki');
  mkdirSync(installed, { recursive: true });
  await run('tar', ['-xzf', tarball, '--strip-components=1', '-C', installed]);
  const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    dependencies: Record<string, string>;
  };
  const others = Object.keys(dependencies).map(name => name.split('/')[0]!);
  for (const name of new Set(['@lmdb', '@aws-sdk', '@nestjs', 'fastify', 'kysely', ...others])) {
    symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name));
  }
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

function program(text: string, name: string): string {
  const file = join(folder, name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  return file;
}

async function withFreePorts(text: string): Promise<string> {
  const ports = await freePorts(3);
  return text.replace(/:700(\d)/g, (_, id: string) => `:${ports[Number(id) - 1]}`);
}

function start(file: string, id: string): RunningProgram {
  const started = new RunningProgram(spawn(process.execPath, [file, id], { cwd: dirname(file) }));
  onTestFinished(() => started.kill());
  return started;
}

test('the first state machine of the manual runs as plain JavaScript, prints what it says, and ends', async () => {
  const { text, prints } = programOf('docs/guide/state-machines.md');
  const { stdout } = await run(process.execPath, [program(text, 'counter.mjs')]);
  expect(stdout).toBe(prints);
});

test('errors are shown under their own names', async () => {
  const text = `
    import { KontikiError } from 'kontiki';
    import { ClientError } from 'kontiki/client';
    console.log(KontikiError.name, ClientError.name);`;
  const { stdout } = await run(process.execPath, [program(text, 'names.mjs')]);
  expect(stdout).toBe('KontikiError ClientError\n');
});

test.each([
  ['Node', [], true],
  ['a loader without require() of ES modules', ['--no-experimental-require-module'], false],
])('%s requires the library with one copy of each class', async (_, flags, isEsm) => {
  const text = `
    const { KontikiNode } = require('kontiki');
    const loadsNest = Object.keys(require.cache).some(file => file.includes('@nestjs'));
    (async () => {
      const cluster = await require('kontiki/testing').testCluster(1);
      // Such a loader needs NestJS 11 or older, which is CommonJS. This makes the installed one look the same.
      for (const name of process.features.require_module ? [] : ['@nestjs/common', '@nestjs/core'])
        require.cache[require.resolve(name)] = { loaded: true, exports: await import(name) };
      const [provider] = require('kontiki/nest').KontikiModule.forRoot({}).exports;
      console.log(loadsNest, cluster.node(1) instanceof KontikiNode, provider.provide === KontikiNode);
      console.log(KontikiNode.name, typeof require('kontiki/fastify').fastifyKontiki);
      console.log((await import('kontiki')).KontikiNode === KontikiNode);
      await cluster.close();
    })();`;
  const { stdout } = await run(process.execPath, [...flags, program(text, 'required.cjs')]);
  expect(stdout).toBe(`false true true\nKontikiNode function\n${isEsm}\n`);
});

test('of three processes one works at a time, and another when it is killed', async () => {
  const quick = programOf('examples/README.md', 2).text.replace(
    /\}\);\n$/,
    '}, { ttlMs: 1000 });\n',
  );
  const file = program(await withFreePorts(quick), 'worker.mjs');
  const tokens: number[] = [];
  const heard = new Map<RunningProgram, number>();
  let told = () => {};
  for (const id of ['1', '2', '3']) {
    const worker = start(file, id);
    worker.child.stdout!.on('data', (text: string) => {
      for (const [, token] of text.matchAll(/token (\d+)/g)) {
        tokens.push(Number(token));
        heard.set(worker, Number(token));
      }
      told();
    });
  }
  const works = async (count: number) => {
    while (tokens.length < count) await new Promise<void>(resolve => (told = resolve));
  };
  await works(1);
  await [...heard.keys()][0]!.kill();
  await works(2);
  expect(tokens[1]).toBeGreaterThan(tokens[0]!);
  expect(heard.size).toBe(2);
});

test('what one process of the first steps sets, another one reads', async () => {
  const { text } = programOf('docs/guide/own-state-machine.md');
  const file = program(await withFreePorts(text), 'first/node.mjs');
  const [writer, reader] = ['1', '2', '3'].map(id => start(file, id));
  await writer!.says('ready');
  writer!.type('colour blue\n');
  await writer!.says('colour = blue');
  reader!.type('colour\n');
  await reader!.says('colour = blue');
});

test('another version of the database under it is refused by name, before it is loaded', async () => {
  const name = `@lmdb/lmdb-${process.platform}-${process.arch}`;
  const other = join(folder, 'node_modules/kontiki/node_modules', name);
  mkdirSync(other, { recursive: true });
  writeFileSync(join(other, 'package.json'), '{ "version": "3.9.9", "main": "index.js" }');
  writeFileSync(join(other, 'index.js'), '');
  const main = join(folder, 'node_modules/kontiki/dist/cli/main.js');
  const serve = run(process.execPath, [main, 'serve', '--data-dir', join(folder, 'data')]);
  const { devDependencies, optionalDependencies } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8'),
  ) as Record<string, Record<string, string>>;
  const version = devDependencies!['lmdb'];
  expect(new Set(Object.values(optionalDependencies!))).toEqual(new Set([version]));
  const refusal = `${name} ${version}, and no other version; 3.9.9 is installed`;
  await expect(serve).rejects.toThrow(refusal);
  rmSync(join(folder, 'node_modules/kontiki/node_modules'), { recursive: true });
});

test('a node of a program on the command line can have a thread, which loads nothing else', async () => {
  const [port] = await freePorts(1);
  // As a file does that opens a port for metrics.
  const once = program(
    "if (!require('node:worker_threads').isMainThread) throw Error('again')",
    'once.cjs',
  );
  const text = `
    import { createNode, fileStorage, tcpTransport } from 'kontiki';
    const own = { id: 1, peers: { 1: '127.0.0.1:${port}' }, thread: true };
    const kinds = { storage: fileStorage('typed'), transport: tcpTransport() };
    const node = await createNode({ ...own, ...kinds });
    await node.ready;
    console.log('ready');
    await node.close();`;
  const args = ['--require', once, '--input-type=module', '--eval', text];
  const env = { ...process.env, NODE_OPTIONS: `--require ${once}` };
  expect((await run(process.execPath, args, { cwd: folder, env })).stdout).toBe('ready\n');
});

test('a node whose thread has died says so to its log, its callers and its probes', async () => {
  const [port] = await freePorts(1);
  // It dies of the first call of a kind.
  const thread = `
    import 'kontiki/thread';
    import { parentPort } from 'node:worker_threads';
    parentPort.on('message', calls => {
      if (calls.some(([, name]) => name === 'remove')) throw new Error('a bug');
    });`;
  const text = `
    import { createNode, fileStorage, tcpTransport } from 'kontiki';
    const node = await createNode({
      ...{ id: 1, peers: { 1: '127.0.0.1:${port}' }, logger: { error: text => console.log(text) } },
      ...{ storage: fileStorage('dying'), transport: tcpTransport() },
      thread: new URL('./dying.mjs', import.meta.url),
    });
    await node.ready;
    await node.members.remove(2).catch(({ outcome, text }) => console.log(outcome, text));
    console.log(node.health().problem);`;
  program(thread, 'dying.mjs');
  const { stdout } = await run(process.execPath, [program(text, 'dies.mjs')], { cwd: folder });
  const lines = stdout.trim().split('\n');
  const why = "INTERNAL: the node's thread has failed: a bug.";
  expect(lines).toEqual([why, `unknown the node failed: ${why}`, `the node has failed: ${why}`]);
});

test('a service that is bundled as CommonJS keeps its data on a disk, with and without a thread', async () => {
  const [port] = await freePorts(1);
  const text = `
    const { createNode, fileStorage, tcpTransport } = require('kontiki');
    const { pathToFileURL } = require('node:url');
    (async () => {
      for (const thread of [false, pathToFileURL(__dirname + '/thread.js')]) {
        const own = { id: 1, peers: { 1: '127.0.0.1:${port}' }, thread };
        const kinds = { storage: fileStorage('bundled'), transport: tcpTransport() };
        const node = await createNode({ ...own, ...kinds });
        await node.ready;
        console.log(await node.map('a').get('b'));
        await node.map('a').set('b', 'kept');
        await node.close();
      }
    })();`;
  const bundle = join(folder, 'bundle');
  await build({
    entryPoints: { service: program(text, 'service.cjs'), thread: 'kontiki/thread' },
    bundle: true,
    platform: 'node',
    format: 'cjs',
    logLevel: 'error',
    absWorkingDir: folder,
    outdir: bundle,
  });
  writeFileSync(join(bundle, 'package.json'), '{ "type": "commonjs" }');
  const { stdout } = await run(process.execPath, [join(bundle, 'service.js')], { cwd: folder });
  expect(stdout).toBe('undefined\nkept\n');
});

test('the three processes of the example take turns with a lock', async () => {
  const { text } = programOf('examples/README.md', 1);
  const file = program(await withFreePorts(text), 'lock/lock.mjs');
  const tokens: number[] = [];
  const workers = new Set<string>();
  await new Promise<void>(resolve => {
    for (const id of ['1', '2', '3']) {
      start(file, id).child.stdout!.on('data', (line: string) => {
        const token = /token (\d+)/.exec(line)?.[1];
        if (token === undefined) return;
        tokens.push(Number(token));
        workers.add(id);
        if (workers.size === 3) resolve();
      });
    }
  });
  expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
});

test('its types serve strict TypeScript, from every entry point', {
  timeout: 120_000,
}, () => {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    exports: Record<string, unknown>;
  };
  const names = Object.keys(exports).filter(name => !name.endsWith('.json'));
  const lines = names.map((name, i) => `import * as a${i} from 'kontiki${name.slice(1)}';`);
  const file = program(`${lines.join('\n')}\n`, 'types.ts');
  const flags =
    '--strict --noEmit --target es2023 --module nodenext --types node --lib es2023,esnext.disposable';
  const { options } = ts.parseCommandLine(flags.split(' '));
  const compiled = ts.createProgram([file], {
    ...options,
    typeRoots: [join(root, 'node_modules/@types')],
  });
  // The declarations of Node and of other packages would take most of the time.
  const own = compiled
    .getSourceFiles()
    .filter(({ fileName }) => fileName.includes(basename(folder)));
  expect(own.length).toBeGreaterThan(names.length);
  const faults = own.flatMap(source => [
    ...compiled.getSyntacticDiagnostics(source),
    ...compiled.getSemanticDiagnostics(source),
  ]);
  const all = [...compiled.getOptionsDiagnostics(), ...compiled.getGlobalDiagnostics(), ...faults];
  expect(ts.formatDiagnostics(all, ts.createCompilerHost(options))).toBe('');
});

if (IS_PROOF)
  test('publint and "Are the types wrong?" find no fault in it', { timeout: 120_000 }, async () => {
    const { stdout } = await run(process.execPath, [
      join(root, 'scripts/package/faults.mjs'),
      tarball,
    ]);
    expect(stdout).toBe('');
  });

test("where the database's binary does not load, the library keeps data and the server says why it can't", async () => {
  const [port] = await freePorts(1);
  const text = `
    import { createNode, fileStorage, tcpTransport } from 'kontiki';
    for (const round of [1, 2]) {
      const kinds = { storage: fileStorage('old-system'), transport: tcpTransport() };
      const node = await createNode({ id: 1, peers: { 1: '127.0.0.1:${port}' }, ...kinds });
      console.log(await node.map('a').get('round'));
      await node.map('a').set('round', round);
      await node.close();
    }`;
  const node = (...args: string[]) =>
    run(process.execPath, ['--no-addons', ...args], { cwd: folder });
  expect(await node(program(text, 'old.mjs'))).toEqual({ stdout: 'undefined\n1\n', stderr: '' });
  const stderr = expect.stringMatching(/^✗ The server's database does not load .* glibc 2.34/);
  for (const command of ['serve', 'demo']) {
    await expect(node('node_modules/kontiki/dist/cli/main.js', command)).rejects.toMatchObject({
      code: 1,
      stderr,
    });
  }
});

test.each([
  ['dist/NOTICES.md', ['lmdb', 'msgpackr', 'ordered-binary']],
  ['dist/ui/NOTICES.md', ['preact', '@preact/signals']],
])('%s has the licences of the code that is bundled', (file, names) => {
  const sections = readFileSync(join(folder, 'node_modules/kontiki', file), 'utf8').split('\n## ');
  for (const name of names) {
    expect(sections.find(section => section.startsWith(`${name} - `))).toContain('Copyright');
  }
});

test('it has each document that its README names', () => {
  const named = new Set(readme.match(/[\w./-]+\.md\b/g));
  expect(named).toContain('docs/guide/join.md');
  const installed = join(folder, 'node_modules/kontiki');
  expect([...named].filter(path => !existsSync(join(installed, path)))).toEqual([]);
});

test('it has each example and picture that its documents link to', () => {
  const installed = join(folder, 'node_modules/kontiki');
  const files = readdirSync(installed, { recursive: true, encoding: 'utf8' });
  const targets = files
    .filter(file => file.endsWith('.md') && !file.startsWith('dist'))
    .flatMap(page => {
      const links = readFileSync(join(installed, page), 'utf8').matchAll(/\]\(([^):#\s]+)[#)]/g);
      return [...links].map(([, link]) => join(page, '..', link!));
    })
    .filter(path => /^examples\/|\.(png|svg)$/.test(path));
  expect(targets).toContain('examples/instances/server.mjs');
  expect(targets.filter(path => !existsSync(join(installed, path)))).toEqual([]);
});

test.each([
  ['counter.ts', /read: 2/],
  ['check-history.ts', /^illegal/],
])('its example %s runs', async (name, output) => {
  const example = join(folder, 'node_modules/kontiki/examples', name);
  const { stdout } = await run(join(root, 'node_modules/.bin/tsx'), [example], { cwd: folder });
  expect(stdout).toMatch(output);
});

test('the command starts, and says which version it is', async () => {
  const main = join(folder, 'node_modules/kontiki/dist/cli/main.js');
  const { stdout } = await run(process.execPath, [main, '--version']);
  expect(stdout).toMatch(/^kontiki \d+\.\d+\.\d+\n/);
});
