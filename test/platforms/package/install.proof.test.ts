// The documented ways to install the packages, each from what is committed and with a real package manager.
// KONTIKI_INSTALLERS lists them, as in `npm@10,npm@12,pnpm@10,yarn@1`. The default, `npm`, is the one on the PATH.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { commandsIn, installCommands, samplesOf } from '../../compat/docs/pages.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

const root = join(import.meta.dirname, '../../..');
const INSTALLERS = (process.env['KONTIKI_INSTALLERS'] ?? 'npm').split(',');
const INSTALL_MS = 900_000;
const QUICK = { npm_config_prefer_offline: 'true', npm_config_audit: 'false' };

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
    readFileSync(join(root, 'docs/guide/own-state-machine.md'), 'utf8'),
  )!;
  const ports = await freePorts(3);
  const program = text!.replace(/:700(\d)/g, (_, id) => `:${ports[id - 1]}`);
  writeFileSync(join(project, 'node.mjs'), program);
  const [writer, reader] = ['1', '2', '3'].map(id => start(project, id));
  await writer!('colour blue', 'colour = blue');
  await reader!('colour', 'colour = blue');
}

describe.skipIf(!existsSync(join(root, '.git'))).each(INSTALLERS)(
  '%s',
  { timeout: INSTALL_MS },
  installer => {
    const manager = installer.split('@')[0]!;
    let folder: string;
    let clone: string;

    /** The installer is first on the PATH, so the package's own scripts use it too. */
    async function run(cwd: string, line: string): Promise<string> {
      const PATH = [join(folder, 'tools/node_modules/.bin'), process.env['PATH']].join(delimiter);
      const env = { ...process.env, ...QUICK, PATH, NODE_ENV: 'production' };
      return (await promisify(execFile)('sh', ['-c', line], { cwd, env })).stdout.trim();
    }

    /** Runs documented commands in a new project, and returns its folder. */
    async function install(lines: readonly string[], manifest = {}): Promise<string> {
      const project = mkdtempSync(join(folder, 'project-'));
      writeFileSync(join(project, 'package.json'), JSON.stringify(manifest));
      for (const line of lines) {
        const command =
          manager === 'npm'
            ? line
            : line.replace(/^npm install( --allow-git=root)?/, `${manager} add`);
        await run(project, command.replace('/path/to/kontiki', `"${clone}"`));
      }
      return project;
    }

    async function expectWorking(project: string): Promise<void> {
      await runsTheFirstProgram(project);
      expect(await run(project, 'node_modules/.bin/kontiki --version')).toMatch(/^kontiki \d/);
    }

    beforeAll(async () => {
      folder = temporaryDirectory();
      clone = join(folder, 'kontiki');
      await run(folder, `git clone --quiet "${root}" kontiki`);
      // Yarn needs a branch, and a clone of a detached HEAD may have none.
      await run(clone, 'git checkout --quiet -B main');
      if (installer === 'npm') return;
      await run(folder, `npm install --prefix tools ${installer}`);
      const version = await run(folder, `${manager} --version`);
      expect(`${manager}@${version}`).toContain(installer);
    }, INSTALL_MS);
    afterAll(() => removeDirectory(folder), INSTALL_MS);

    test('installs a tarball of an unbuilt clone, in a project and globally', async () => {
      const project = await install(installCommands('a tarball'));
      await expectWorking(project);
      copyFileSync(join(root, '.github/library-smoke.mjs'), join(project, 'smoke.mjs'));
      await run(project, 'KONTIKI_ONE_MACHINE=true node smoke.mjs');
      await run(project, 'npm install --global --prefix global ./kontiki-*.tgz');
      expect(await run(project, 'global/bin/kontiki --version')).toMatch(/^kontiki \d/);
    });

    test('links an unbuilt clone', async () => {
      rmSync(join(clone, 'dist'), { recursive: true, force: true });
      await expectWorking(await install(installCommands('a clone')));
    });

    test('installs from a git URL', async () => {
      const commit = await run(clone, 'git rev-parse HEAD');
      const pnpm = { onlyBuiltDependencies: [`kontiki@git+${pathToFileURL(clone)}#${commit}`] };
      await expectWorking(await install(installCommands('a git URL'), { pnpm }));
    });

    test('installs the client package', async () => {
      const project = await install(
        commandsIn(samplesOf('packages/client/README.md', 'sh').slice(0, 1)),
      );
      expect(await run(project, `node -p "typeof require('kontiki-client/etcd3').Etcd3"`)).toBe(
        'function',
      );
    });
  },
);
