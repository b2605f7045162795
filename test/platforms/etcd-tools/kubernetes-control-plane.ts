// The control plane of Kubernetes as its makers release it, on three members in the place of etcd. Their leader is
// killed again and again while Kubernetes makes and removes some hundred objects:
//   npx tsx test/platforms/etcd-tools/kubernetes-control-plane.ts
// Needs kube-apiserver, kube-controller-manager, kubectl and openssl in the PATH. If kube-apiserver is missing,
// micromamba installs the first three from conda-forge into node_modules/.cache.

import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { createWriteStream, existsSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { root } from '../../../scripts/lib.mjs';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const PODS = 100;
const KILLS = 5;
/** Kubernetes itself waits seconds before it tries again. */
const PATIENCE_MS = 120_000;
const TOKEN = 'of-this-script-alone';

function installKubernetes(): void {
  const prefix = join(root, 'node_modules', '.cache', 'control-plane');
  process.env['PATH'] += delimiter + join(prefix, 'bin');
  if (existsSync(join(prefix, 'bin', 'kube-apiserver'))) return;
  const packages = ['kubernetes-server', 'kubernetes-client'];
  const args = ['create', '-q', '-y', '-p', prefix, '-c', 'conda-forge', ...packages];
  if (spawnSync('micromamba', args, { stdio: 'inherit' }).status !== 0)
    throw new Error('kube-apiserver is not in the PATH, and micromamba could not install it');
}

if (spawnSync('kube-apiserver', ['--version']).error !== undefined) installKubernetes();
for (const program of ['kube-apiserver', 'kube-controller-manager']) {
  execFileSync(program, ['--version'], { stdio: 'inherit' });
}
await using cluster = await ProcessCluster.start();
const [port] = await freePorts(1);
const server = `https://127.0.0.1:${port}`;
const inDirectory = (name: string) => join(cluster.directory, name);
const running: ChildProcess[] = [];

function start(program: string, flags: Readonly<Record<string, string>>): void {
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  child.stderr.pipe(createWriteStream(inDirectory(`${program}.log`)));
  running.push(child);
}

const run = promisify(execFile);

async function kubectl(...args: string[]): Promise<string> {
  const { stdout } = await run('kubectl', ['--kubeconfig', inDirectory('kubeconfig'), ...args]);
  return stdout;
}

const key = inDirectory('accounts.key');

function startServer(): void {
  execFileSync('openssl', ['genrsa', '-out', key, '2048'], { stdio: 'ignore' });
  writeFileSync(inDirectory('tokens.csv'), `${TOKEN},admin,1,system:masters\n`);
  const name = 'kontiki';
  const context = { cluster: 'kontiki', user: 'kontiki' };
  const settings = {
    clusters: [{ name, cluster: { server, 'insecure-skip-tls-verify': true } }],
    users: [{ name, user: { token: TOKEN } }],
    contexts: [{ name, context }],
    'current-context': name,
  };
  writeFileSync(inDirectory('kubeconfig'), JSON.stringify(settings));
  start('kube-apiserver', {
    'etcd-servers': cluster.members.map(({ clientUrl }) => clientUrl).join(),
    'bind-address': '127.0.0.1',
    'secure-port': `${port}`,
    'cert-dir': inDirectory('certificates'),
    'token-auth-file': inDirectory('tokens.csv'),
    'authorization-mode': 'RBAC',
    'service-cluster-ip-range': '10.0.0.0/24',
    'service-account-issuer': server,
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
  });
}

function startControllers(): void {
  start('kube-controller-manager', {
    kubeconfig: inDirectory('kubeconfig'),
    'service-account-private-key-file': key,
    'leader-elect': 'false',
    'secure-port': '0',
  });
}

async function killLeaders(): Promise<void> {
  for (let kill = 0; kill < KILLS; kill++) {
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.restart(leader);
  }
}

async function expectPods(count: number): Promise<void> {
  const list = () => kubectl('get', 'pods', '--namespace', 'voyage', '--output', 'name');
  const pods = async () => (await list()).split('\n').length - 1;
  await until(`there are ${count} pods`, async () => (await pods()) === count, PATIENCE_MS);
  console.log(`${count} pods`);
}

try {
  startServer();
  await until('Kubernetes is ready', () => kubectl('get', '--raw', '/readyz'), PATIENCE_MS);
  // They end when they find no server within ten seconds.
  startControllers();
  const kills = killLeaders();
  await until('a namespace is made', () => kubectl('create', 'namespace', 'voyage'), PATIENCE_MS);
  await kubectl(
    'create',
    'deployment',
    'raft',
    '--namespace',
    'voyage',
    '--image=balsa',
    `--replicas=${PODS}`,
  );
  await expectPods(PODS);
  await kubectl('scale', 'deployment', 'raft', '--namespace', 'voyage', '--replicas=3');
  await expectPods(3);
  await kubectl('delete', 'namespace', 'voyage', `--timeout=${PATIENCE_MS}ms`);
  await kills;
  console.log(`all is well, and ${KILLS} leaders were killed`);
} finally {
  for (const child of running) child.kill();
}
