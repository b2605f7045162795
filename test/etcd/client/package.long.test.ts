// The client's own package as its users get it: installed by its README, with the samples of its pages as printed.

import { exec, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { Authority, hasOpenssl } from '../../support/certificates.ts';
import { endWithThisProcess } from '../../support/process-children.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { ETCD } from './servers.ts';

const README = 'packages/client/README.md';

function samples(page: string, language: string): string[] {
  const blocks = readFileSync(page, 'utf8').matchAll(/^```(\w+)\n(.*?)^```/gms);
  return [...blocks].filter(block => block[1] === language).map(block => block[2]!);
}

describe.skipIf(ETCD === null || !hasOpenssl())('kontiki-client', { timeout: 120_000 }, () => {
  let cwd: string;
  let server: ProcessCluster;
  let secure: string;
  const sh = async (line: string) =>
    (
      await promisify(exec)(line, {
        cwd,
        env: { ...process.env, FORCE_COLOR: '0', npm_config_audit: 'false' },
      })
    ).stdout;

  function write(name: string, text: string): void {
    writeFileSync(
      join(cwd, name),
      text.replace(/(https:\/\/)?127.0.0.1:2379/g, (_, https) =>
        https ? secure : server.endpoints[0]!,
      ),
    );
  }

  beforeAll(async () => {
    cwd = temporaryDirectory();
    const authority = new Authority(cwd);
    const { certFile, keyFile } = authority.issue('app', ['127.0.0.1']);
    const ports = await freePorts(3);
    secure = `https://127.0.0.1:${ports[2]}`;
    const flags = [
      `--listen-client-urls=http://127.0.0.1:${ports[0]},${secure}`,
      `--cert-file=${certFile}`,
      `--key-file=${keyFile}`,
      `--trusted-ca-file=${authority.certFile}`,
    ];
    server = await ProcessCluster.start({ size: 1, command: [ETCD!], ports, flags });
    write('package.json', '{}');
    await sh(`set -e\n${samples(README, 'sh')[0]!.replace('/path/to/kontiki', `"${resolve()}"`)}`);
  }, 240_000);

  afterAll(async () => {
    await server?.stop();
    removeDirectory(cwd);
  });

  test('it is small, alone, of the same version, and has the licences of what it holds', () => {
    const home = join(cwd, 'node_modules/kontiki-client');
    const sizes = readdirSync(home, { recursive: true, encoding: 'utf8' }).map(
      file => statSync(join(home, file)).size,
    );
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(600_000);
    expect(readdirSync(join(cwd, 'node_modules')).filter(name => name[0] !== '.')).toEqual([
      'kontiki-client',
    ]);
    expect(readFileSync(join(home, 'dist/NOTICES.md'), 'utf8')).toMatch(/croner.*Permission is/s);
    expect(readFileSync(join(home, 'LICENSE'), 'utf8')).toContain('Apache');
    const [install] = samples(README, 'sh');
    expect(install).toContain(`-${JSON.parse(readFileSync('package.json', 'utf8')).version}.tgz`);
    expect(samples('docs/guide/client.md', 'sh')).toEqual([install]);
  });

  test('the watch of its README tells of changes, and keeps its process alive', async () => {
    write('watch.mjs', samples(README, 'js')[0]!);
    const child = spawn('sh', ['-c', `exec ${samples(README, 'sh')[1]}`], { cwd });
    endWithThisProcess(child);
    expect(String(await once(child.stdout, 'data'))).toBe('put demo/colour green\n');
    await using client = new EtcdClient({ endpoints: server.endpoints });
    const [said] = await Promise.all([once(child.stdout, 'data'), client.delete('demo/colour')]);
    child.kill();
    expect(String(said)).toContain('delete demo/colour');
  });

  test('import and require give the same classes, also in bundles of both kinds', async () => {
    write(
      'old.cjs',
      "exports.etcd = new (require('kontiki-client/etcd3').Etcd3)({ hosts: '127.0.0.1:2379' });",
    );
    write(
      'both.mjs',
      `import { EtcdClient } from 'kontiki-client';
      import { etcd } from './old.cjs';
      etcd.get('none').then(value => console.log(value, etcd.native instanceof EtcdClient));`,
    );
    for (const [format, outfile] of [
      ['esm', 'bundle.mjs'],
      ['cjs', 'bundle.cjs'],
    ] as const) {
      await build({
        absWorkingDir: cwd,
        entryPoints: ['both.mjs'],
        bundle: true,
        platform: 'node',
        format,
        outfile,
      });
    }
    expect(await sh('node both.mjs && node bundle.mjs && node bundle.cjs')).toBe(
      'null true\n'.repeat(3),
    );
  });

  if (IS_PROOF)
    test('a service for etcd3 runs on the adapter beside one on etcd3, with one holder of their lock at a time', async () => {
      await using client = new EtcdClient({ endpoints: server.endpoints });
      copyFileSync('test/etcd/client/till.cjs', join(cwd, 'till.cjs'));
      const libraries = [resolve('node_modules/etcd3'), 'kontiki-client/etcd3'];
      const tills = libraries.map((library, i) =>
        sh(`node till.cjs "${library}" ${server.endpoints} ${i}`),
      );
      await until(
        'both tills are ready',
        async () => (await client.getAll('service/tills/')).length === 2,
        60_000,
      );
      await Promise.all([client.put('service/door', 'open'), ...tills]);
      expect(await client.getJson('service/total')).toBe(30);
    });

  // The last of these pages switches authentication on.
  test.each(['packages/client/from-etcd3.md', 'docs/guide/client.md'])(
    'the samples of %s print what they say, and end without close()',
    async page => {
      const program = samples(page, 'js').join('\n');
      const printed = [...program.matchAll(/console\.log.*; \/\/ (.*\n)/g)].map(match => match[1]);
      write('page.mjs', program);
      expect(await sh('node page.mjs')).toBe(printed.join(''));
    },
  );
});
