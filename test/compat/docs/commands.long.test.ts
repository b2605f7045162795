// Each command of the manual runs in a shell, as it is printed there but for addresses, folders and the length of a
// simulation. The tests of this file follow each other, as the days of one cluster do.

import { spawn } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { IS_PROOF, sampledInCi } from '../../support/proof.ts';
import { hasProgram } from '../../support/requirements.ts';
import { RunningProgram } from '../../support/running-program.ts';
import { Sandbox } from '../programs/sandbox.ts';
import {
  allSamples,
  commandsIn,
  installCommands,
  type Sample,
  samplesOf,
  textOf,
} from './pages.ts';

const NAMES = ['a', 'b', 'c', 'd'];
const TEST_MS = 180_000;
const sandbox = new Sandbox();
const ports = await freePorts(2 * NAMES.length);
const env: NodeJS.ProcessEnv = {
  ...COMPILE_CACHE,
  PATH: `${sandbox.folder}:${process.env['PATH']}`,
};
const running: RunningProgram[] = [];
/** test/platforms/package/install.proof.test.ts installs, readme.long.test.ts starts the demo, and this is a run of the tests. */
const tried = new Set([...installCommands('a tarball'), 'npm start', 'npm test']);

script('kontiki', `exec "${process.execPath}" "${resolve('dist/cli/main.js')}" "$@"`);
script('npx', 'exec "$@"');
script('backup.sh', 'echo backed up');
for (const browser of ['xdg-open', 'open']) script(browser, 'true');

afterAll(async () => {
  await stopAll();
  await sandbox[Symbol.asyncDispose]();
});

function script(name: string, text: string): void {
  sandbox.write(name, `#!/bin/sh\n${text}\n`);
  chmodSync(join(sandbox.folder, name), 0o700);
}

/** The proofs in test/platforms have a Kubernetes. */
const localCommands = (samples: readonly Sample[]) =>
  commandsIn(samples.filter(({ text }) => !/\b(?:kubectl|helm) /.test(text)));
const commandsOf = (page: string) => localCommands(samplesOf(page, 'sh'));
const stopAll = () => Promise.all(running.splice(0).map(program => program.kill('SIGTERM')));

function here(line: string): string {
  tried.add(line);
  return line
    .replace('127.0.0.1:2379', '10.0.0.1:2379')
    .replace(/10\.0\.0\.(\d):(\d+)/g, (_, n, port) => `127.0.0.1:${ports[2 * n - (port % 2) - 1]}`)
    .replace('/mnt/backups', 'backups')
    .replaceAll('/var/lib/kontiki', `data-${/--name (\w)/.exec(line)?.[1] ?? 'a'}`)
    .replace('/etc/kontiki/', '')
    .replace(/--minutes 1|--hours 2/, '--minutes 0.01 --seeds 1-1000')
    .replace(/--seeds 1-\d+/, '--seeds 1-1')
    .replace(/--stack \w+$/, '$& --seeds 1-1');
}

function start(line: string): RunningProgram {
  const child = spawn('sh', ['-c', `exec ${here(line)}`], { cwd: sandbox.folder, env });
  running.push(new RunningProgram(child));
  return running.at(-1)!;
}

/** The command of member `a`, on another machine. */
function asMember(line: string, i: number): string {
  const named = line.replace('--name a', `--name ${NAMES[i]}`);
  return named.replaceAll(' http://10.0.0.1', ` http://10.0.0.${i + 1}`);
}

const SERVE = commandsOf('docs/operate/server.md').find(line => line.includes(' serve '))!;
const members = new Map<string, RunningProgram>();

async function serve(...lines: string[]): Promise<void> {
  for (const line of lines) members.set(/--name (\w)/.exec(line)![1]!, start(line));
  await Promise.all(running.slice(-lines.length).map(member => member.says('ready to serve')));
}

const onThree = (line: string) => [0, 1, 2].map(i => asMember(line, i));

async function loseDisk(name: string): Promise<void> {
  await members.get(name)?.kill();
  rmSync(join(sandbox.folder, `data-${name}`), { recursive: true });
}

/** Repeats a command that fails for a moment, as during an election. */
async function succeeds(line: string): Promise<void> {
  await until(`${line} succeeds`, () => start(line).ended());
}

async function watch(line: string): Promise<void> {
  const watcher = start(line);
  await until('the watch tells of a change', async () => {
    await start('kontiki put greeting watched').ended();
    return watcher.output.includes('watched');
  });
}

test(
  'docs/operate/server.md: three members start, and clients use them',
  async () => {
    const [put, status, etcdctl, secret, , variable, ...lines] =
      commandsOf('docs/operate/server.md');
    await start(secret!).ended();
    await serve(...onThree(SERVE));
    const [, name, value] = /^export (\w+)=(.*)/.exec(here(variable!))!;
    env[name!] = value;
    let said = '';
    for (const line of lines) {
      if (line.includes(' watch ')) await watch(line);
      else said += await start(line).ended();
    }
    expect(said).toMatch(/healthy.*hello, world.*backed up.*backed up/s);

    expect(await start(put!).ended()).toBe('OK\n');
    expect(await start(status!).ended()).toContain('healthy');
    if (!hasProgram('etcdctl')) return void tried.add(etcdctl!);
    expect(await start(etcdctl!).ended()).toBe('greeting\nhello\n');
  },
  TEST_MS,
);

test(
  'docs/operate/upgrade.md: an upgrade is checked and finished',
  async () => {
    for (const line of commandsOf('docs/operate/upgrade.md')) await succeeds(line);
  },
  TEST_MS,
);

test(
  'docs/operate/run-and-resize.md: a member comes and goes, and the history is compacted',
  async () => {
    const [scaleDown, add, serveNew, ...lines] = commandsOf('docs/operate/run-and-resize.md');
    const [, compact] = commandsOf('docs/operate/troubleshooting.md');
    await start(add!).ended();
    await serve(serveNew!);
    for (const line of [...lines, scaleDown!, compact!]) await start(line).ended();
    await members.get('d')!.says('was removed');
    await loseDisk('d');
  },
  TEST_MS,
);

test(
  "docs/operate/backup.md: yesterday's backup undoes a wrong write",
  async () => {
    const flags = /its usual flags and `(.+?)`/.exec(textOf('docs/operate/backup.md'))![1];
    const [list, move] = commandsOf('docs/operate/backup.md').filter(line =>
      /\/mnt|\/var/.test(line),
    );
    const folder = join(sandbox.folder, 'backups');
    const backups = () => readdirSync(folder).filter(name => /^kontiki-.*\.db$/.test(name));
    await stopAll();
    mkdirSync(folder);
    await serve(
      ...onThree(`${SERVE} --backup-dir /mnt/backups --backup-schedule 2s --backup-keep 100`),
    );
    await until('a backup is made', () => backups().length > 0);
    env['FILE'] = backups()[0];
    await start('kontiki put greeting wrong').ended();
    const count = backups().length;
    await until('a backup has the wrong write', () => backups().length > count + 1);

    await stopAll();
    expect(await start(list!).ended()).toContain(env['FILE']);
    for (const name of NAMES.slice(0, 3))
      await start(move!.replaceAll('/var/lib/kontiki', `data-${name}`)).ended();
    await serve(...onThree(`${SERVE} ${flags}`));
    expect(await start('kontiki get greeting').ended()).toContain('hello');
  },
  TEST_MS,
);

test(
  "docs/operate/recovery.md: a disk and a machine are replaced, and one member's data goes on alone",
  async () => {
    const [, add, serveNew] = commandsOf('docs/operate/run-and-resize.md');
    const [defrag] = commandsOf('docs/operate/troubleshooting.md');
    const [status, remove, ask, accept] = commandsOf('docs/operate/recovery.md');
    await loseDisk('b');
    await serve(asMember(SERVE, 1));
    await succeeds(status!);

    await loseDisk('c');
    await succeeds(remove!);
    await succeeds(add!);
    await serve(serveNew!.replace(/,c=[^,]+/, ''));
    await succeeds(status!);
    await start(defrag!).ended();

    await stopAll();
    const asking = start(ask!);
    await asking.ended().catch(() => {});
    await asking.says('The last entry here is');
    expect(await start(accept!).ended()).toContain('now a single-member cluster');
    await serve(SERVE);
    expect(await start('kontiki get greeting').ended()).toContain('hello');
  },
  TEST_MS,
);

test('the reference on TLS: the certificate is of its CA, for its address', async () => {
  for (const line of commandsOf('docs/reference/tls.md')) await start(line).ended();
  const verify = 'openssl verify -x509_strict -CAfile ca.pem -verify_ip 10.0.0.1 -purpose';
  for (const purpose of ['sslserver', 'sslclient'])
    expect(await start(`${verify} ${purpose} a.pem`).ended()).toContain('a.pem: OK');
});

const SIMULATIONS = commandsOf('docs/internals/simulator.md');
/** The proof runs them all. */
if (!IS_PROOF) for (const line of SIMULATIONS) tried.add(line);
/** test/verify/lab-kit/command.proof.test.ts runs these. */
for (const line of ['docs/guide/lab.md', 'docs/guide/lab-service.md'].flatMap(page =>
  commandsOf(page),
))
  tried.add(line);
/** test/library/run/folder/cluster.long.test.ts follows the move from one file to a folder. */
for (const line of commandsOf('docs/reference/run.md'))
  if (line.includes('/data/app')) tried.add(line);

test.each(sampledInCi(SIMULATIONS, (_, i) => i < 2))(
  'the pages of the simulator: %s',
  async line => {
    if (line.endsWith('--open')) await start(line).says('http://127.0.0.1');
    else expect(await start(line).ended()).toMatch(/\d/);
  },
  TEST_MS,
);

test(
  'README.md: npm run playground',
  async () => {
    // In a group of its own, so that all of it gets the signal, as after Ctrl-C.
    const child = spawn('sh', ['-c', here('npm run playground')], { env, detached: true });
    const program = new RunningProgram(child);
    await program.says('http://127.0.0.1').finally(() => process.kill(-child.pid!, 'SIGINT'));
    await program.ended().catch(() => {});
  },
  TEST_MS,
);

test('no command of the manual is left out', () => {
  expect(localCommands(allSamples('sh')).filter(line => !tried.has(line))).toEqual([]);
});
