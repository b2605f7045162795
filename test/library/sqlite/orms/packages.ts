// Installs ORMs from the registry, beside a copy of the built package.

import { execFile } from 'node:child_process';
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';

export const PRISMA_VERSION = '7.10.1';

const run = promisify(execFile);

export async function installIn(folder: string, packages: readonly string[]): Promise<void> {
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  const flags = ['--prefer-offline', '--no-audit', '--ignore-scripts', '--legacy-peer-deps'];
  await run('npm', ['install', '--prefix', folder, ...flags, ...packages]);
  for (const part of ['dist', 'package.json'])
    cpSync(part, join(folder, 'node_modules/kontiki', part), { recursive: true });
  for (const name of ['node_modules/croner', 'node_modules/@aws-sdk'])
    symlinkSync(resolve(name), join(folder, name));
}

/** Runs a command of the packages in `folder`. Prisma sends no telemetry, and does not download its schema engine. */
export async function runTool(folder: string, line: string, cwd = folder): Promise<string> {
  const PATH = [
    join(folder, 'node_modules/.bin'),
    dirname(process.execPath),
    process.env['PATH'],
  ].join(':');
  const env = {
    ...process.env,
    PATH,
    // The guide asks for it in a container.
    KONTIKI_ONE_MACHINE: 'true',
    DO_NOT_TRACK: '1',
    CHECKPOINT_DISABLE: '1',
    PRISMA_SCHEMA_ENGINE_BINARY: '/usr/bin/true',
  };
  const ran = run('sh', ['-c', `exec env ${line.replace(/^npx /, '')}`], {
    cwd,
    env,
    timeout: 180_000,
  });
  return (await ran.catch(({ message, stdout }) => Promise.reject(new Error(message + stdout))))
    .stdout;
}
