// The shutdown of an application under each major version of Nest and Fastify that Kontiki names as tested.

import { execFile } from 'node:child_process';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, test, vi } from 'vitest';
import {
  TESTED_VERSIONS,
  versionWarning,
} from '../../../src/library/frameworks/tested-versions.ts';
import { testDirectory } from '../../support/directories.ts';

vi.setConfig({ testTimeout: 300_000 });
const run = promisify(execFile);

/** A run sends the signal, and ends once the drain has begun. */
const JOB = `
  const job = async node => {
    console.log('run begins');
    const drainJobs = node.drainJobs.bind(node);
    await new Promise(resolve => {
      node.drainJobs = () => (setTimeout(resolve, 300), drainJobs());
      process.kill(process.pid, 'SIGTERM');
    });
    await node.map('m').set('k', 1);
    console.log('run ends');
  };`;

const NEST = `
  import 'reflect-metadata';
  import { Module } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { KontikiNode } from 'kontiki';
  import { Cron, KontikiModule } from 'kontiki/nest';
  ${JOB}
  const moduleOf = (metadata, global = false) => {
    class Feature {}
    Module({})(Feature);
    return { module: Feature, global, ...metadata };
  };
  const database = () => class { onModuleDestroy() { console.log('database closed'); } };
  class Jobs {
    onModuleInit() { console.log('initialized'); }
    invoices() { return job(app.get(KontikiNode)); }
  }
  Cron('* * * * * *')(Jobs.prototype, 'invoices', Object.getOwnPropertyDescriptor(Jobs.prototype, 'invoices'));
  const deep = moduleOf({ imports: [moduleOf({ providers: [database()] })], providers: [Jobs] });
  const imports = [moduleOf({ providers: [database()] }, true), KontikiModule.forRoot({ name: 'orders' }), deep];
  class Root {}
  Module({ imports, providers: [database()] })(Root);
  const app = await NestFactory.createApplicationContext(Root, { logger: ['error', 'warn'] });
  app.enableShutdownHooks();`;

const FASTIFY = `
  import fastify from 'fastify';
  import { fastifyKontiki } from 'kontiki/fastify';
  ${JOB}
  const app = fastify();
  app.addHook('onClose', async () => console.log('database closed'));
  await app.register(fastifyKontiki, { name: 'orders', logger: { warn: console.log } });
  await app.kontikiReadiness.whenReady;
  console.log((await app.inject('/ready')).statusCode);
  app.kontiki.schedule('job', '* * * * * *', () => job(app.kontiki));`;

async function install(program: string, ...packages: string[]): Promise<string> {
  const cwd = testDirectory();
  const flags = ['--prefer-offline', '--no-audit', '--ignore-scripts'];
  await run('npm', ['install', '--prefix', cwd, ...flags, ...packages]);
  // A link would lead to the project's own copies of the frameworks.
  for (const part of ['dist', 'package.json'])
    cpSync(part, join(cwd, 'node_modules/kontiki', part), { recursive: true });
  symlinkSync(resolve('node_modules/croner'), join(cwd, 'node_modules/croner'));
  writeFileSync(join(cwd, 'main.mjs'), program);
  return cwd;
}

async function linesOf(cwd: string): Promise<string[]> {
  const env = { ...process.env, KONTIKI_ISOLATED: 'true' };
  const options = { cwd, env, timeout: 90_000, killSignal: 'SIGKILL' } as const;
  const ended = await run(process.execPath, ['main.mjs'], options).catch(error => error);
  expect(ended.signal, ended.stdout + ended.stderr).toBe('SIGTERM');
  // Nest 10 warns on a busy machine that it is slow.
  const lines: string[] = ended.stdout.trim().split('\n');
  return lines.filter(line => !line.includes('ModuleTokenFactory'));
}

test.each(TESTED_VERSIONS.NestJS)('under Nest %i, no provider closes during a run', async major => {
  const cwd = await install(
    NEST,
    `@nestjs/core@${major}`,
    `@nestjs/common@${major}`,
    'reflect-metadata',
    'rxjs',
  );
  const expected = ['initialized', 'run begins', 'run ends', ...Array(3).fill('database closed')];
  expect(await linesOf(cwd)).toEqual(expected);

  const manifest = join(cwd, 'node_modules/@nestjs/core/package.json');
  writeFileSync(
    manifest,
    JSON.stringify({ ...JSON.parse(readFileSync(manifest, 'utf8')), version: '99.0.0' }),
  );
  expect((await linesOf(cwd))[0]).toContain('and this is 99.0.0');
});

test.each(TESTED_VERSIONS.Fastify)(
  'under Fastify %i, no plugin closes during a run',
  async major => {
    const cwd = await install(FASTIFY, `fastify@${major}`);
    expect(await linesOf(cwd)).toEqual(['200', 'run begins', 'run ends', 'database closed']);
  },
);

test('only a version that is known and untested causes a warning', () => {
  const versions = ['3.29.0', '5.0.0', '6.0.0-rc.1', undefined];
  expect(versions.map(one => versionWarning('Fastify', one) !== null)).toEqual([
    true,
    false,
    true,
    false,
  ]);
});
