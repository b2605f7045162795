// Settings as they are in use start a server. Paths are moved into a temporary directory, and ports to free ones.

import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { Authority, hasOpenssl } from '../../support/certificates.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { hasProgram } from '../../support/requirements.ts';
import { Program } from '../program.ts';

vi.setConfig({ testTimeout: 60_000 });
const READY = /ready to serve client requests/;

let root: string;
let ports: number[];
const servers: Program[] = [];
beforeEach(async () => {
  root = temporaryDirectory();
  ports = await freePorts(3);
});
afterEach(async () => {
  for (const server of servers.splice(0)) await server.kill();
  removeDirectory(root);
});

function moved(text: string): string {
  return text
    .replace(/\/(etc|var)\//g, `${root}$&`)
    .replace(/(?<=:)23(79|80|81)/g, port => String(ports[Number(port) - 2379]));
}

const read = (name: string) => moved(readFileSync(new URL(name, import.meta.url), 'utf8'));
const variables = (name: string) =>
  Object.fromEntries([...read(name).matchAll(/^(\w+)=(.*)/gm)].map(match => match.slice(1)));
const documented = (language: string) =>
  read('../../../docs/reference/etcd.md').split(`\`\`\`${language}\n`)[1]!.split('```')[0]!;

function serve(flags: string[], env: Record<string, string> = {}): Program {
  servers.push(new Program(['serve', ...flags], env));
  return servers.at(-1)!;
}

function serveFile(content: string): Program {
  writeFileSync(join(root, 'etcd.yml'), content);
  return serve(['--config-file', join(root, 'etcd.yml')]);
}

describe.runIf(hasOpenssl())('a server takes writes with the settings of', () => {
  test.each([
    ["kubeadm's static pod", 'https', () => serve(read('kubeadm.args').trim().split(/\s+/))],
    ["a distribution's unit", 'http', () => serve([], variables('unit.vars'))],
    ['a chart', 'http', () => serve([], variables('chart.vars'))],
    ['a file of defaults', 'http', () => serveFile(read('defaults.conf'))],
    ['the documented file', 'https', () => serveFile(documented('yaml'))],
  ])('%s', async (name, scheme, start) => {
    mkdirSync(moved('/etc/pki'), { recursive: true });
    const authority = new Authority(moved('/etc/pki'));
    const { certFile, keyFile } = authority.issue('server', ['127.0.0.1']);
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(
      moved('/etc/pki/jwt-token.pem'),
      privateKey.export({ type: 'pkcs8', format: 'pem' }),
    );
    await start().said(READY);
    const tls = {
      ca: readFileSync(authority.certFile),
      cert: readFileSync(certFile),
      key: readFileSync(keyFile),
    };
    await using client = new EtcdClient({
      endpoints: [moved(`${scheme}://127.0.0.1:2379`)],
      tls,
      deadlineMs: 30_000,
    });
    expect((await client.put('k', 'v')).header?.revision).toBe(2);
    expect(readdirSync(moved('/var/lib'))).toHaveLength(1);
    if (name === 'the documented file')
      expect(readFileSync(moved('/var/log/kontiki/server.log'), 'utf8')).toMatch(READY);
  });
});

test('a socket file, two peer URLs and a log elsewhere are used, also after a kill', async () => {
  const socketPath = join(root, 's');
  const walDir = join(root, 'wal');
  const flags = [
    '--data-dir=/var/data',
    '--listen-peer-urls=http://127.0.0.1:2380,http://127.0.0.1:2381',
  ].map(moved);
  flags.push(`--listen-client-urls=unix://${socketPath}`);
  for (let run = 0; run < 2; run++) {
    const server = serve([...flags, '--wal-dir', walDir]);
    await server.said(READY);
    const [answer] = await once(get({ socketPath, path: '/health', agent: false }), 'response');
    expect(answer.resume().statusCode).toBe(200);
    await once(connect(ports[2]!, '127.0.0.1').end().resume(), 'close');
    await server.kill();
  }
  expect(readdirSync(walDir).filter(name => !name.endsWith('.owner'))).toHaveLength(1);
  expect(readdirSync(walDir, { recursive: true }).length).toBeGreaterThan(2);
  await serve(flags).said(/--wal-dir must be/);
  renameSync(walDir, `${walDir}.unmounted`);
  await serve([...flags, '--wal-dir', walDir]).said(/is missing. Mount its disk/);
});

/** Stands in for systemd, on a kind of socket that Node does not have. */
const RECEIVER = `
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
print('bound', flush=True)
while True: print(s.recv(4096).decode(), flush=True)`;
const canNotify = ['python3', 'systemd-notify'].every(hasProgram);

test.runIf(canNotify)(
  'systemd hears of readiness, and the first log line has the documented override',
  async () => {
    const receiver = spawn('python3', ['-c', RECEIVER, join(root, 'notify')]);
    onTestFinished(() => void receiver.kill());
    let heard = '';
    receiver.stdout.on('data', chunk => (heard += chunk));
    await vi.waitFor(() => expect(heard).toContain('bound'), 30_000);
    const server = serve([], { ...variables('unit.vars'), NOTIFY_SOCKET: join(root, 'notify') });
    await server.said(READY);
    await vi.waitFor(() => expect(heard).toContain('READY=1'), 30_000);
    expect(server.log.split('\n')[0]).toContain(/NotifyAccess=.*/.exec(documented('ini'))![0]);
  },
);
