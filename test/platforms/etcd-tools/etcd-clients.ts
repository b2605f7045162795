// Other people's clients against three members over TLS, whose leader is killed every few seconds:
//   npx tsx test/platforms/etcd-tools/etcd-clients.ts go|python|etcd3gw|etcd3|etcdctl [--seconds 30]
// Needs openssl, and Go, Python 3 or etcdctl for the client of that name. What the clients do stands in test/platforms/etcd-tools/clients.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../../scripts/lib.mjs';
import { pause } from '../../support/process-wait.ts';
import { TlsCluster } from '../../support/tls-cluster.ts';

const BETWEEN_KILLS_MS = 3000;
const CACHE = join(root, 'node_modules', '.cache', 'clients');

/** Program and arguments, after it was built or its packages were installed. */
const PREPARED: Readonly<Record<string, () => string[]>> = {
  go() {
    const program = join(CACHE, 'go');
    execFileSync('go', ['build', '-o', program, '.'], {
      cwd: join(root, 'test/platforms/etcd-tools/clients/go'),
    });
    return [program];
  },
  python: () => python('python'),
  etcd3gw: () => python('etcd3gw'),
  etcd3: () => typescript('etcd3'),
  etcdctl: () => typescript('etcdctl'),
};

function python(client: string): string[] {
  const environment = join(CACHE, client);
  const source = join(root, 'test/platforms/etcd-tools/clients', client);
  if (!existsSync(environment)) execFileSync('python3', ['-m', 'venv', environment]);
  const pip = ['-m', 'pip', 'install', '-q', '-r', join(source, 'requirements.txt')];
  execFileSync(join(environment, 'bin/python'), pip, { stdio: 'inherit' });
  return [join(environment, 'bin/python'), join(source, 'main.py')];
}

function typescript(client: string): string[] {
  const main = join(root, 'test/platforms/etcd-tools/clients/typescript/main.ts');
  return [process.execPath, '--import', 'tsx', main, client];
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seconds: { type: 'string', default: '30' } },
});
const prepare = PREPARED[positionals[0] ?? ''];
if (prepare === undefined) throw new Error(`name a client: ${Object.keys(PREPARED).join(', ')}`);
mkdirSync(CACHE, { recursive: true });
process.exitCode = await underKills(prepare());

async function underKills([program, ...args]: string[]): Promise<number> {
  await using cluster = await TlsCluster.start();
  const { endpoints, caFile, certFile, keyFile } = cluster.access;
  const environment = {
    ...process.env,
    ENDPOINTS: endpoints.join(),
    CA_FILE: caFile,
    CERT_FILE: certFile,
    KEY_FILE: keyFile,
    SECONDS_LONG: values.seconds,
  };
  const client = spawn(program!, args, { env: environment, stdio: 'inherit' });
  const ended = new Promise<number>(resolve => client.once('exit', code => resolve(code ?? 1)));
  const kills = await killLeaders(cluster, client);
  const code = await ended;
  console.log(`${kills} leaders were killed; ${code === 0 ? 'all is well' : 'FAILED'}`);
  return code;
}

async function killLeaders(cluster: TlsCluster, client: ChildProcess): Promise<number> {
  const endsAt = performance.now() + Number(values.seconds) * 1000 - BETWEEN_KILLS_MS;
  let kills = 0;
  while (performance.now() < endsAt && client.exitCode === null) {
    await pause(BETWEEN_KILLS_MS);
    const killed = await cluster.killLeader();
    await pause(BETWEEN_KILLS_MS / 2);
    await cluster.restart(killed);
    kills += 1;
  }
  return kills;
}
