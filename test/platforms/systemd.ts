// The systemd unit, set up with the manual's commands. Needs root on Debian, and the packages named below.
//   npx tsx test/platforms/systemd.ts [unit] [memory] [run]
// Each scenario is a script in systemd/. `memory` runs in an emulator, because the lab's namespaces enforce no limits.

import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { packageJson, root } from '../../scripts/lib.mjs';
import { samplesOf } from '../compat/docs/pages.ts';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { step } from './deployment/steps.ts';

const DEBIAN_PACKAGES = ['systemd', 'openssl'];
const EMULATOR_PACKAGES = ['qemu-system-x86', 'e2fsprogs'];
/** Names for the manual's blocks of commands, in their order. */
const MANUAL_STEPS = ['install', 'start', 'record', 'backups', 'limit'];
const SCENARIOS = ['unit', 'memory', 'run'];
const script = (name: string): string => join(import.meta.dirname, 'lab', name);

const scenarios = process.argv.length > 2 ? process.argv.slice(2) : SCENARIOS;
if (!scenarios.every(name => SCENARIOS.includes(name)))
  throw new Error(`the scenarios are ${SCENARIOS.join(', ')}`);
if (process.getuid?.() !== 0) throw new Error('this proof creates namespaces, which needs root');
const packages = [...DEBIAN_PACKAGES, ...(scenarios.includes('memory') ? EMULATOR_PACKAGES : [])];
if (spawnSync('dpkg', ['--status', ...packages], { stdio: 'ignore' }).status !== 0)
  throw new Error(`run: apt-get install --no-install-recommends ${packages.join(' ')}`);

const folder = temporaryDirectory();
const system = join(folder, 'system');
try {
  await step('install the package', buildSystem);
  for (const name of scenarios) await step(name, () => boot(name));
} finally {
  removeDirectory(folder);
}

function buildSystem(): void {
  const opt = join(system, 'opt');
  cpSync(join(import.meta.dirname, 'systemd'), opt, { recursive: true });
  cpSync(join(root, 'deploy/systemd'), join(opt, 'deploy/systemd'), { recursive: true });
  const samples = samplesOf(join(root, 'docs/operate/compose-and-systemd.md'), 'sh');
  const blocks = samples.filter(({ text }) => !text.includes('docker '));
  assert.equal(blocks.length, MANUAL_STEPS.length);
  mkdirSync(join(opt, 'manual'));
  for (const [i, name] of MANUAL_STEPS.entries())
    writeFileSync(join(opt, 'manual', name), blocks[i]!.text);
  if (scenarios.includes('run')) addRuntime(opt);
  execFileSync('npm', ['pack', '--silent', '--ignore-scripts', `--pack-destination=${opt}`], {
    cwd: root,
  });
  execFileSync('bash', [script('system-root.sh'), system, process.execPath], { stdio: 'inherit' });
}

/** The archive, an application without Node, and the commands of the page about `kontiki run`. */
function addRuntime(opt: string): void {
  execFileSync('npm', ['run', 'runtime'], { cwd: root, stdio: 'inherit' });
  const archive = `kontiki-${packageJson().version}-linux-${process.arch}.tar.gz`;
  cpSync(join(root, 'build', archive), join(opt, archive));
  const source = join(import.meta.dirname, 'runtime/seats.c');
  execFileSync('cc', ['-static', '-o', join(opt, 'seats'), source]);
  const [install, start, status] = samplesOf(join(root, 'docs/operate/three-machines.md'), 'sh');
  writeFileSync(join(opt, 'manual/install-run'), install!.text);
  writeFileSync(join(opt, 'manual/start-run'), start!.text);
  writeFileSync(join(opt, 'manual/status-run'), status!.text);
}

/** Boots a copy of the system, and ends it when the scenario has printed its exit code. */
async function boot(scenario: string): Promise<void> {
  const directory = join(folder, scenario);
  mkdirSync(directory);
  const launcher =
    scenario === 'memory'
      ? [script('vm.sh')]
      : [script('isolate.sh'), directory, script('systemd.sh')];
  const args = ['--pdeathsig', 'TERM', 'bash', ...launcher, system, `scenario@${scenario}.service`];
  const machine = spawn('setpriv', args, { cwd: directory, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(machine, 'exit');
  let code: string | undefined;
  for await (const line of createInterface(machine.stdout)) {
    console.log(line);
    code ??= /the scenario exited with (\d+)/.exec(line)?.[1];
    if (code !== undefined) machine.kill();
  }
  await ended;
  assert.equal(code, '0', `the scenario ${scenario} failed`);
}
