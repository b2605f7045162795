// The ways to install the package, each from what is committed and with a real package manager.
// KONTIKI_INSTALLERS names them (default: npm); `npm run proof` tries npm, pnpm and yarn.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePorts, removeDirectory, temporaryDirectory } from './support/process-ports.ts';

const root = join(import.meta.dirname, '..');
const INSTALLERS = (process.env['KONTIKI_INSTALLERS'] ?? 'npm').split(',');
const INSTALL_MS = 900_000;
const QUICK = { npm_config_prefer_offline: 'true', npm_config_audit: 'false' };

async function run(cwd: string, ...[command, ...args]: string[]): Promise<string> {
  const env = { ...process.env, ...QUICK, NODE_ENV: 'production' };
  return (await promisify(execFile)(command!, args, { cwd, env })).stdout.trim();
}

function start(cwd: string, id: string) {
  const child = spawn(process.execPath, ['node.mjs', id], { cwd });
  const ended = once(child, 'close');
  onTestFinished(async () => void (child.kill('SIGKILL') && (await ended)));
  let said = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', part => (said += part));
  return async (line: string, answer: string) => {
    child.stdin.write(`${line}\n`);
    await expect.poll(() => said, { timeout: 60_000 }).toContain(answer);
  };
}

async function runsTheFirstProgram(project: string): Promise<void> {
  const [, text] = /```js\n(.*?)```/s.exec(
    readFileSync(join(root, 'docs/guide/start.md'), 'utf8'),
  )!;
  const ports = await freePorts(3);
  const program = text!.replace(/:700(\d)/g, (_, id) => `:${ports[id - 1]}`);
  writeFileSync(join(project, 'node.mjs'), program);
  const [writer, reader] = ['1', '2', '3'].map(id => start(project, id));
  await writer!('colour blue', 'colour = blue');
  await reader!('colour', 'colour = blue');
}

describe.skipIf(!existsSync(join(root, '.git')))(
  'the first program of docs/guide/start.md runs',
  () => {
    let folder: string;
    const sources: Record<string, string> = {};

    beforeAll(async () => {
      folder = temporaryDirectory();
      const clone = join(folder, 'kontiki');
      await run(folder, 'git', 'clone', '--quiet', root, clone);
      const tarball = join(clone, await run(clone, 'npm', 'pack', '--silent'));
      Object.assign(sources, { clone, tarball, 'git URL': `git+${pathToFileURL(clone)}` });
    }, INSTALL_MS);
    afterAll(() => removeDirectory(folder));

    const ways = INSTALLERS.flatMap(by => ['tarball', 'clone', 'git URL'].map(from => [by, from]));
    test.each(ways)('installed by %s from a %s', { timeout: INSTALL_MS }, async (by, from) => {
      const project = mkdtempSync(join(folder, 'project-'));
      const commit = await run(sources['clone']!, 'git', 'rev-parse', 'HEAD');
      const allowed = {
        pnpm: { onlyBuiltDependencies: [`kontiki@${sources['git URL']}#${commit}`] },
      };
      writeFileSync(join(project, 'package.json'), JSON.stringify(allowed));
      const add = by === 'npm' ? ['npm', 'install'] : ['npx', '--yes', by!, 'add'];
      await run(project, ...add, sources[from!]!);
      await runsTheFirstProgram(project);
      expect(await run(project, 'node_modules/.bin/kontiki', '--version')).toMatch(/^kontiki \d/);
    });
  },
);
