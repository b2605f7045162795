// The self-contained build in a read-only root without libc, a shell or Node, with the variables of a foreign image.

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { root as project } from '../../../scripts/lib.mjs';
import { isAlive, until } from '../../library/run/launchers.ts';
import { suiteDirectory, testDirectory } from '../../support/directories.ts';
import { startMinio } from '../../support/minio.ts';
import { freePorts } from '../../support/process-ports.ts';
import { hasProgram, requirement } from '../../support/requirements.ts';
import { RunningProgram } from '../../support/running-program.ts';

const AS_ROOT = process.getuid?.() === 0 ? [] : ['--user', '--map-root-user'];
const AS_PROCESS_ONE = ['--pid', '--kill-child'];
const KONTIKI = '/kontiki/bin/kontiki';
const RUN = [KONTIKI, 'run', '--dir=/data/app', '--ready=/seats', '--port-variable=SHOP_PORT'];
/** Each would keep an ordinary Node from starting. */
const OF_IMAGE = {
  NODE_OPTIONS: '--require /missing.js',
  LD_LIBRARY_PATH: '/foreign',
  LD_PRELOAD: '/foreign/libc.so.6',
};

const canMount = spawnSync('unshare', [...AS_ROOT, ...AS_PROCESS_ONE, '--mount-proc', 'true']);
const canRun =
  requirement('process namespaces', canMount.status === 0) &&
  ['cc', 'strip', 'dpkg-query', 'minio'].every(hasProgram);
const root = suiteDirectory();

function buildRoot(): void {
  const script = `import { buildRuntime } from './scripts/package/runtime/folder.mjs';
    await buildRuntime(process.argv[1]);`;
  const args = ['--input-type=module', '-e', script, join(root, 'kontiki')];
  execFileSync(process.execPath, args, { cwd: project });
  for (const name of ['seats', 'with']) {
    const source = join(import.meta.dirname, `${name}.c`);
    execFileSync('cc', ['-std=c2x', '-static', '-o', join(root, name), source]);
  }
  for (const name of ['data', 'proc', 'dev', 'etc', 'foreign']) fs.mkdirSync(join(root, name));
  fs.writeFileSync(join(root, 'dev/null'), '');
  fs.symlinkSync('/proc/self/fd/1', join(root, 'dev/stdout'));
  fs.writeFileSync(join(root, 'foreign/libc.so.6'), 'for another system');
  fs.writeFileSync(join(root, 'etc/hosts'), '127.0.0.1 localhost node-0 node-1 node-2 bucket\n');
}

function enter(namespaces: string[], volume: string, variables: object, command: string[]) {
  const all = { ...OF_IMAGE, SHOP_DATA: '/data/app', KONTIKI_LOG_FORMAT: 'console', ...variables };
  const script = ['sh', join(import.meta.dirname, 'enter.sh'), root, volume];
  const entries = Object.entries(all).map(entry => entry.join('='));
  const args = [...AS_ROOT, ...namespaces, '--mount', ...script, ...entries, ...command];
  const program = new RunningProgram(spawn('unshare', args));
  onTestFinished(async () => void (await program.kill('SIGKILL')));
  return program;
}

async function call(port: number, method: string, path: string): Promise<string | null> {
  const signal = AbortSignal.timeout(60_000);
  const answer = await fetch(`http://127.0.0.1:${port}${path}`, { method, signal }).catch(
    () => null,
  );
  return answer?.ok ? answer.text() : null;
}

function childrenOf(pid: number): number[] {
  const list = fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1');
  return list.match(/\d+/g)?.map(Number) ?? [];
}

describe.runIf(canRun)('the self-contained build in a bare root', { timeout: 240_000 }, () => {
  beforeAll(buildRoot, 240_000);

  test('as process 1, three nodes keep a write through a failover, and back it up', async () => {
    await using minio = await startMinio();
    const ports = await freePorts(9);
    const peers = [0, 1, 2].map(n => `node-${n}:${ports[n]}`);
    const shared = {
      HOST: '127.0.0.1',
      KONTIKI_PEERS: peers.join(),
      KONTIKI_SECRET: 'x'.repeat(32),
      KONTIKI_RELEASE: 'first',
      KONTIKI_BACKUP: `s3://${await minio.newBucket()}/seats`,
      AWS_ENDPOINT_URL: minio.config.endpoint.replace('127.0.0.1', 'bucket'),
      AWS_EC2_METADATA_DISABLED: true,
      AWS_REGION: minio.config.region,
      AWS_ACCESS_KEY_ID: minio.config.credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: minio.config.credentials.secretAccessKey,
    };
    const nodes = peers.map((name, n) => {
      const port = ports[3 + n]!;
      const adminPort = ports[6 + n]!;
      const volume = testDirectory();
      const variables = {
        ...shared,
        KONTIKI_ADDRESS: name,
        PORT: port,
        KONTIKI_ADMIN_PORT: adminPort,
      };
      const program = enter(AS_PROCESS_ONE, volume, variables, [...RUN, '--', '/seats']);
      const admin = async (...args: string[]): Promise<string> => {
        const url = `--url=http://127.0.0.1:${adminPort}`;
        const command = enter(AS_PROCESS_ONE, volume, variables, [KONTIKI, ...args, url]);
        await command.exited;
        return `${command.text}\nexit code ${await command.exited}`;
      };
      return { name, port, program, admin, pid: () => childrenOf(program.child.pid!)[0]! };
    });
    const logs = () => nodes.map(({ program }) => program.text).join('\n---\n');
    for (const { port } of nodes)
      await until(async () => (await call(port, 'GET', '/_kontiki/ready')) !== null, logs);
    const hasApplication = ({ program }: (typeof nodes)[number]) =>
      childrenOf(childrenOf(program.child.pid!)[0]!).length > 0;
    const active = await until(() => nodes.find(hasApplication), logs);
    const [standby, other] = nodes.filter(node => node !== active);

    const entries = (await call(standby!.port, 'GET', '/env'))!.trim().split('\n');
    const variables = Object.fromEntries(entries.map(entry => entry.split('=')));
    expect(variables).toMatchObject({ ...OF_IMAGE, SHOP_PORT: variables.PORT });
    expect(Object.keys(variables).filter(name => name.includes('KONTIKI'))).toEqual([
      '_KONTIKI_START',
    ]);
    expect(active.program.text).toContain('the seats are open');

    const orphan = Number(await call(active.port, 'PUT', '/orphan'));
    expect(orphan).toBeGreaterThan(1);
    await until(() => !fs.existsSync(`/proc/${active.pid()}/root/proc/${orphan}`), logs);

    expect(await call(standby!.port, 'PUT', '/seats/a1')).toBe('');
    await active.program.kill('SIGKILL');
    expect(await until(() => call(standby!.port, 'GET', '/seats'), logs)).toBe('[{"id":"a1"}]');
    expect(await standby!.admin('backup', 'now')).toContain('exit code 0');

    expect(await call(standby!.port, 'PUT', '/file/data/upload')).toBe('');
    await until(() => logs().includes('Written outside the folder: /data/upload.'), logs);
    expect(logs()).not.toMatch(/WEAK_LOCK|ld\.so|Warning/);

    // The stop signals of the images of nginx and Apache.
    process.kill(standby!.pid(), 'SIGQUIT');
    process.kill(other!.pid(), 'SIGWINCH');
    expect(await Promise.all([standby!.program.exited, other!.program.exited])).toEqual([0, 0]);
  });

  test('a second launcher waits for the volume, and the application ends with the first', async () => {
    const [port, secondPort] = await freePorts(2);
    const volume = testDirectory();
    const start = (namespaces: string[], PORT: number, ...before: string[]) => {
      const variables = { HOST: '127.0.0.1', PORT, KONTIKI_ONE_MACHINE: 'true' };
      return enter(namespaces, volume, variables, [...before, ...RUN, '--', '/seats']);
    };
    // Here process 1 outlives the launcher.
    const init = `child_process.spawn(process.argv[1], process.argv.slice(2), { stdio: 'inherit' });
      setInterval(Date, 1000);`;
    const first = start(AS_PROCESS_ONE, port!, '/kontiki/bin/node', '-e', init);
    await until(
      async () => (await call(port!, 'PUT', '/seats/a1')) !== null,
      () => first.text,
    );
    const second = start(AS_PROCESS_ONE, secondPort!);
    await until(
      () => /another launcher/.test(second.text),
      () => second.text,
    );

    const [launcher] = childrenOf(childrenOf(first.child.pid!)[0]!);
    const children = childrenOf(launcher!);
    expect(children).toHaveLength(2);
    process.kill(launcher!, 'SIGKILL');
    await until(
      () => !children.some(isAlive),
      () => 'the application or its watchdog still runs',
    );
    expect(
      await until(
        () => call(secondPort!, 'GET', '/seats'),
        () => second.text,
      ),
    ).toBe('[{"id":"a1"}]');
  });
});
