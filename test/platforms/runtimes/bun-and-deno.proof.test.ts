// The section on runtimes in docs/guide/install.md, with the newest Bun and Deno.

import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Authority } from '../../support/certificates.ts';
import { suiteDirectory } from '../../support/directories.ts';
import { fetchRuntime } from '../../support/fetch-tools.mjs';
import { freePorts } from '../../support/process-ports.ts';
import { pause } from '../../support/process-wait.ts';
import { RunningProgram } from '../../support/running-program.ts';

const NODE = [process.execPath];
const SECRET = 'the secret of these tests, 0123456789';

const directory = suiteDirectory();
const authority = new Authority(directory);
const tls = { ...authority.issue('member', ['127.0.0.1']), caFile: authority.certFile };

function start([command, ...args]: readonly string[], file: string, options: object) {
  const quiet = { DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', DENO_DIR: join(directory, 'deno') };
  const program = [join(import.meta.dirname, file), JSON.stringify(options)];
  const child = spawn(command!, [...args, ...program], { env: { ...process.env, ...quiet } });
  const running = new RunningProgram(child);
  onTestFinished(() => running.kill());
  return running;
}

async function clusterOf(size: number, options: object) {
  const ports = await freePorts(size);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  const folder = join(directory, `${ports[0]}`);
  const member = (runtime: readonly string[], id: number) =>
    start(runtime, 'member.mjs', { id, peers, folder, ...options });
  return { ports, member };
}

describe.each(['bun', 'deno'] as const)('%s', { timeout: 180_000 }, name => {
  let runtime: string[];
  beforeAll(() => {
    runtime = [fetchRuntime(name, directory), ...(name === 'deno' ? ['run', '-A'] : [])];
  }, 300_000);

  test.each(
    Object.entries({
      'plain TCP': {},
      certificates: { transport: { tls } },
      'a thread': { thread: true },
      ...(name === 'bun' && { 'a secret': { transport: { secret: SECRET } } }),
    }),
  )('works in a cluster with Node, and restarts from its disk: %s', async (_, options) => {
    const { member } = await clusterOf(3, options);
    const members = [member(runtime, 1), member(runtime, 2), member(NODE, 3)];
    for (const one of members) await one.says('job after start 1');
    await members[0]!.kill('SIGTERM');
    await members[0]!.ended();
    await member(runtime, 1).says('job after start 2');
  });

  test('joinCluster() joins Node, drains on SIGTERM, and keeps the state in its store', async () => {
    const options = {
      name: 'orders',
      peers: join(directory, `${name}-peers`),
      store: mkdtempSync(join(directory, 'store-')),
      ...(name === 'bun' ? { secret: SECRET } : { tls }),
    };
    const first = start(runtime, 'replica.mjs', options);
    await first.says('start 1');
    await first.says('run started');
    const second = start(NODE, 'replica.mjs', { ...options, runJobs: false });
    await second.says('start 2');
    await second.kill('SIGTERM');
    await Promise.all([first.kill('SIGTERM'), pause(2000).then(() => first.closeInput())]);
    expect(first.output).toContain('run finished, aborted: false');
    await start(runtime, 'replica.mjs', options).says('start 3');
  });

  test.each(['none', 'foreign'])('refuses a peer whose certificate is %s', async kind => {
    const { member, ports } = await clusterOf(1, { transport: { tls } });
    const only = member(runtime, 1);
    await only.says('job after start 1');
    const { certFile, keyFile } = new Authority(directory, 'other').issue(kind, ['127.0.0.1']);
    const shown =
      kind === 'none' ? {} : { cert: readFileSync(certFile), key: readFileSync(keyFile) };
    const ca = readFileSync(tls.caFile);
    connect({ host: '127.0.0.1', port: ports[0]!, ca, ...shown }).on('error', () => {});
    await only.says('failed authentication');
  });

  if (name === 'deno') {
    test('refuses a secret at the start', async () => {
      const { member } = await clusterOf(1, { transport: { secret: SECRET } });
      await expect(member(runtime, 1).ended()).rejects.toThrow('Use certificates');
    });
  }
});
