// `npx tsx test/platforms/etcd-tools/typescript-client.ts [tools | newest]`: the proofs of the client that need downloads.
// "tools" uses its package
// with Jest, vitest, webpack and old and new TypeScript; "newest" runs its tests against the newest etcd, built by Go.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bin, packageJson, root, run } from '../../../scripts/lib.mjs';
import { startServer } from '../../etcd/client/servers.ts';
import { newestEtcd } from '../../support/newest-etcd.ts';

const TOOLS = ['jest@29', 'typescript@5.7', '@types/node@26', 'webpack@5', 'webpack-cli@5'];
const IMPORTS =
  "import { EtcdClient } from 'kontiki-client';\nimport { Etcd3 } from 'kontiki-client/etcd3';\n";
const REQUIRES = IMPORTS.replace(/import (.*) from (.*);/g, 'const $1 = require($2);');

/** The same text is JavaScript and TypeScript. */
const use = (endpoint: string) => `async function use() {
  const client = new EtcdClient({ endpoints: ['${endpoint}'] });
  const etcd = new Etcd3({ hosts: '${endpoint}' });
  const watcher = await etcd.watch().prefix(Buffer.from('k')).create();
  const seen = new Promise(resolve => watcher.on('put', kv => resolve(kv.value.toString('hex'))));
  await etcd.lock('lock').do(() => client.put(Buffer.from('key'), Buffer.from('a')));
  if ((await seen) !== '61' || (await client.getText('key'))?.length !== 1) throw new Error('wrong value');
  etcd.close();
  await client.close();
}\n`;

async function tools(): Promise<void> {
  await using server = await startServer('etcd');
  const cwd = server.directory;
  const program = use(server.endpoints[0]!);
  const files = {
    'package.json': '{}',
    'jest.test.js': `${REQUIRES}${program}test('use', use, 60_000);`,
    'vite.test.mjs': `${IMPORTS}${program}test('use', use, 60_000);`,
    ...Object.fromEntries(
      ['a.mjs', 'b.ts', 'c.mts'].map(name => [name, `${IMPORTS}${program}use();`]),
    ),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  for (const [command, ...args] of commands()) {
    console.log(`── ${command} ${args.join(' ')}`);
    execFileSync(command!, args, { cwd, stdio: 'inherit' });
  }
}

function commands(): string[][] {
  const tarball = `./kontiki-client-${packageJson().version}.tgz`;
  const strict = ['--strict', '--noEmit', '--target', 'es2022', '--types', 'node', 'b.ts'];
  return [
    ['npm', 'pack', '--silent', join(root, 'packages/client')],
    ['npm', 'install', '--no-audit', '--loglevel=error', tarball, ...TOOLS],
    [bin('publint'), '--strict', tarball],
    ['npx', 'jest', 'jest.test.js'],
    [bin('vitest'), 'run', '--globals', 'vite.test.mjs'],
    ['npx', 'webpack', '--target=node', '--mode=production', '--fail-on-warnings', './a.mjs'],
    ['node', 'dist/main.js'],
    ['npx', 'tsc', ...strict, '--module', 'node16'],
    ['npx', 'tsc', ...strict, '--module', 'esnext', '--moduleResolution', 'bundler'],
    ['npx', 'tsc', ...strict, 'c.mts', '--module', 'node16'],
    [bin('tsc'), ...strict, 'c.mts', '--module', 'nodenext'],
  ];
}

const [only] = process.argv.slice(2);
if (only !== 'newest') await tools();
if (only !== 'tools') {
  run(bin('vitest'), ['run', 'test/etcd/client/calls', 'test/etcd/client/etcd'], {
    env: { ...process.env, KONTIKI_ETCD: newestEtcd() },
  });
}
