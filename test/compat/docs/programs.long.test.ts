// Each program of the manual runs with the built package, as it is printed there.

import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { Sandbox } from '../programs/sandbox.ts';
import { allSamples, samplesOf } from './pages.ts';

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());

const samples = allSamples('js', 'ts').map((sample, i) => ({
  ...sample,
  file: `sample-${i}/main.${sample.language}`,
}));
const fragments = samples.filter(({ text }) => !text.startsWith('import '));
const services = samples.filter(({ text }) => text.includes('process.argv[2]'));
/** readme.long.test.ts runs those of the README. */
const programs = samples.filter(
  one => one.page !== 'README.md' && !fragments.includes(one) && !services.includes(one),
);
for (const { file, text } of programs) sandbox.write(file, text);

test.each(programs)(
  '$page: $file prints what the page says',
  async ({ file, prints }) => {
    const output = await sandbox.start(file).ended();
    expect(output).toEqual(prints ?? expect.any(String));
  },
  60_000,
);

test('the service on Start() and ApplyMsg prints what the learning page says', async () => {
  const output = await sandbox.start(resolve('examples/lab-kv.mjs')).ended();
  expect(output).toBe(samplesOf('docs/guide/learn.md', 'text').at(-1)!.text);
});

test.each(['examples/lab-kv.mjs', 'examples/seats/start-three.mjs'])(
  '%s says how to build a clone that is not built',
  example => {
    const clone = temporaryDirectory();
    try {
      for (const file of ['package.json', example]) cpSync(file, join(clone, file));
      const { status, stderr } = spawnSync(process.execPath, [example], { cwd: clone });
      expect([status, String(stderr)]).toEqual([1, expect.stringContaining('Run `npm run build`')]);
    } finally {
      removeDirectory(clone);
    }
  },
);

test('the programs compile with the tsconfig.json of the manual', () => {
  const config = JSON.parse(samplesOf('docs/guide/install.md', 'json')[0]!.text);
  const files = programs.map(({ file }) => file).filter(file => file.endsWith('.ts'));
  sandbox.write('manual.json', JSON.stringify({ ...config, files }));
  const args = ['node_modules/typescript/bin/tsc', '--noEmit', '-p', 'manual.json'];
  const run = spawnSync(process.execPath, args, { cwd: sandbox.folder, encoding: 'utf8' });
  expect([run.stdout, run.status]).toEqual(['', 0]);
}, 120_000);

test('each program of three processes is one that another test starts', () => {
  // test/platforms/package/package.long.test.ts and test/library/instances/examples.long.test.ts
  const pages = ['README.md', 'docs/guide/join.md', 'docs/guide/own-state-machine.md'];
  expect(services.map(({ page }) => page)).toEqual(pages);
});

/** What fragments take for granted: a node among others, two that wait to be added, a web server, a tracer. */
function around(text: string, ports: readonly number[]): string {
  return `
    import assert from 'node:assert/strict';
    import fastify from 'fastify';
    import { createNode, fileStorage, tcpTransport } from 'kontiki';
    const at = id => '127.0.0.1:' + [${ports}][id - 1];
    const optionsOf = (id, ...others) => ({
      id,
      peers: Object.fromEntries([id, ...others].map(id => [id, at(id)])),
      machine: { apply: command => command, snapshot: () => null, restore() {} },
      storage: fileStorage('data/' + id),
      transport: tcpTransport(),
    });
    const [node] = await Promise.all([1, 2].map(id => createNode(optionsOf(id, 1, 2))));
    await node.ready;
    for (const id of [4, 5]) {
      const waiting = await createNode({ ...optionsOf(id, 1), join: true });
      while (!/add/.test(waiting.report().waitsFor)) await new Promise(go => setTimeout(go, 10));
    }
    const [options, command, app, routes] = [optionsOf(3), 1, fastify(), []];
    const [propagation, context] = [{ inject() {} }, { active() {} }];
    app.addHook('onRoute', ({ url }) => routes.push(url));
    ${text.replace("'10.0.0.5:7000'", 'at(5)').replace(/^import (.*) from (.*);/gm, 'const $1 = await import($2);')}
    for (const url of routes) assert.equal((await app.inject(url)).statusCode, 200);
    console.log('done');
    process.exit();`;
}

test.each([...new Set(fragments.map(({ page }) => page))])(
  'the fragments of %s run',
  async page => {
    const own = fragments.filter(one => one.page === page).map(({ text }) => `{\n${text}}`);
    sandbox.write(`${page}/main.js`, around(own.join('\n'), await freePorts(5)));
    expect(await sandbox.start(`${page}/main.js`).ended()).toBe('done\n');
  },
  60_000,
);
