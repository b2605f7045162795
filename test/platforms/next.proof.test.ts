// A Next.js application with a disk, bundled without `serverExternalPackages`. A bundler can break code that only a restart
// or a fault runs, so the test restarts the application, and also searches the whole bundle for names that lost their import.

import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { samplesOf } from '../compat/docs/pages.ts';
import { installIn } from '../library/sqlite/orms/packages.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { until } from '../support/process-wait.ts';
import { sampledInCi } from '../support/proof.ts';
import { Script } from './frameworks/application.ts';

/** The release whose Turbopack drops an import from the update of a `for` loop that ends with `return`. */
const NEXT = ['next@16.5.3', 'react@19', 'react-dom@19'];

const guide = (name: string): string =>
  samplesOf('docs/guide/frameworks.md', 'js').find(({ text }) => text.startsWith(`// ${name}`))!
    .text;

const FILES = {
  'instrumentation.js': guide('instrumentation.js'),
  'kontiki.js': `
    import * as kontiki from 'kontiki';
    import * as webConsole from 'kontiki/console';
    import * as sqlite from 'kontiki/sqlite';
    // Keeps all exports in the bundle.
    globalThis.allExports = [kontiki, webConsole, sqlite];
    const options = { name: 'blog', machine: sqlite.sqliteDatabase(), dataDir: 'data', oneMachine: true };
    export const node = await kontiki.joinCluster(options);`,
  'app/route.js': `
    import { database } from 'kontiki/sqlite';
    import { node } from '../kontiki.js';
    export async function GET() {
      await node.ready;
      await database(node).exec('CREATE TABLE IF NOT EXISTS visits (n); INSERT INTO visits VALUES (1)');
      return Response.json(await database(node).get('SELECT count(*) AS visits FROM visits'));
    }`,
  'app/threads/route.js': `
    import { createNode, fileStorage, tcpTransport } from 'kontiki';
    import { database, sqliteDatabase } from 'kontiki/sqlite';
    export async function GET(request) {
      const peers = Object.fromEntries(new URL(request.url).searchParams);
      let threads = 0;
      process.on('worker', () => threads++);
      const warnings = [];
      const logger = { warn: text => text.includes('thread') && warnings.push(text) };
      const open = id => createNode({ id, peers, logger, machine: sqliteDatabase(), storage: fileStorage('data-' + id), transport: tcpTransport() });
      const nodes = await Promise.all([1, 2].map(open));
      await Promise.all(nodes.map(node => node.ready));
      await database(nodes[0]).exec('CREATE TABLE IF NOT EXISTS t (n)');
      await Promise.all(nodes.map(node => node.close()));
      return Response.json({ threads, warnings });
    }`,
};

describe('a Next.js application with a disk', { timeout: 300_000 }, () => {
  let folder: string;

  beforeAll(async () => {
    folder = temporaryDirectory();
    await installIn(folder, NEXT);
    // Turbopack follows no link out of the project.
    rmSync(join(folder, 'node_modules/croner'));
    cpSync('node_modules/croner', join(folder, 'node_modules/croner'), { recursive: true });
    for (const [name, text] of Object.entries(FILES)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), text);
    }
  }, 300_000);

  afterAll(() => removeDirectory(folder));

  async function visit(stop: 'SIGTERM' | 'SIGKILL', path = ''): Promise<unknown> {
    const [port] = await freePorts(1);
    const start = `next start --hostname 127.0.0.1 --port ${port}`;
    const server = new Script(start, folder, { NEXT_MANUAL_SIG_HANDLE: 'true' });
    try {
      const response = await until(
        'it listens',
        () => fetch(`http://127.0.0.1:${port}/${path}`),
        120_000,
      );
      expect(response.status, server.log).toBe(200);
      return await response.json();
    } finally {
      server.signalGroup(stop);
      await server.ended;
    }
  }

  const configs = [
    ['bundled', 'export default {};'],
    [
      'external, as the guide recommends',
      "export default { serverExternalPackages: ['kontiki'] };",
    ],
  ];

  test.each(sampledInCi(configs, (_, i) => i === 0))(
    'keeps its rows across restarts: %s',
    async (_, config) => {
      rmSync(join(folder, 'data'), { recursive: true, force: true });
      writeFileSync(join(folder, 'next.config.js'), config!);
      const build = new Script('next build', folder, {});
      expect(await build.ended, build.log).toBe(0);
      expect(lostImports(join(folder, '.next/server'))).toEqual([]);
      const answers = [await visit('SIGTERM'), await visit('SIGKILL'), await visit('SIGKILL')];
      expect(answers).toEqual([{ visits: 1 }, { visits: 2 }, { visits: 3 }]);
      const [first, second] = await freePorts(2);
      const threads = await visit('SIGKILL', `threads?1=127.0.0.1:${first}&2=127.0.0.1:${second}`);
      expect(threads).toEqual({ threads: 2, warnings: [] });
    },
  );
});

/** The names that the bundle uses without declaring them, and that a module of the package imports. */
function lostImports(bundle: string): string[] {
  // This name shows that the linter has read the folder.
  writeFileSync(join(bundle, 'planted.js'), 'plantedName();');
  const linter = { rules: { recommended: false, correctness: { noUndeclaredVariables: 'error' } } };
  writeFileSync(
    join(bundle, 'biome.json'),
    JSON.stringify({ files: { maxSize: 2 ** 26 }, linter }),
  );
  const args = ['lint', '--reporter=github', '--max-diagnostics=none', ...scriptsIn(bundle)];
  const options = { cwd: bundle, encoding: 'utf8', maxBuffer: 2 ** 26 } as const;
  const { stdout, stderr } = spawnSync(resolve('node_modules/.bin/biome'), args, options);
  const undeclared = new Set(
    [...stdout.matchAll(/The (\S+) variable is undeclared/g)].map(([, name]) => name!),
  );
  expect(undeclared, stderr).toContain('plantedName');
  const imported = scriptsIn('dist/shared')
    .flatMap(file => [...readFileSync(file, 'utf8').matchAll(/^import \{([^}]*)\}/gm)])
    .flatMap(([, names]) => names!.split(',').map(name => name.trim().split(' ').at(-1)!));
  return [...new Set(imported)].filter(name => undeclared.has(name));
}

function scriptsIn(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.filter(name => name.endsWith('.js')).map(name => resolve(folder, name));
}
