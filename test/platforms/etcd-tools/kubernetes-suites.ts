// Tests of Kubernetes, unchanged, with Kontiki where they expect etcd:
//   npx tsx test/platforms/etcd-tools/kubernetes-suites.ts api [--run PATTERN]       an API server on three members, its clients and watches
//   npx tsx test/platforms/etcd-tools/kubernetes-suites.ts storage [--run PATTERN]   what API servers keep their objects with
// Needs Go, and some minutes for the first build. PATTERN is that of `go test -run`.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../../scripts/lib.mjs';
import { serverCommand } from '../../support/process-program.ts';
import { ProcessCluster } from '../../support/processes.ts';

const PACKAGES: Readonly<Record<string, string>> = {
  api: 'k8s.io/apiextensions-apiserver/test/integration',
  storage: 'k8s.io/apiserver/pkg/storage/etcd3',
};

/**
 * These tests get only the leader's address. The first connects by itself, and takes a list for one address, so it would
 * wait for ever. The second expects a changed schema to hold for its very next request. The API server learns of the
 * change from a watch, and on a follower the event can come later than that request (ADR 22).
 */
const TAKES_ONE_SERVER = ['TestEtcdStorage', 'TestRatchetingFunctionality'];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { run: { type: 'string', default: '.' }, timeout: { type: 'string', default: '30m' } },
});
const [what = ''] = positionals;
const tested = PACKAGES[what];
if (tested === undefined) throw new Error(`name what to test: ${Object.keys(PACKAGES).join(', ')}`);
process.exitCode = what === 'api' ? await onOneCluster(tested) : await onServersOfItsOwn(tested);

async function onOneCluster(name: string): Promise<number> {
  await using cluster = await ProcessCluster.start();
  const urls = cluster.members.map(member => member.clientUrl);
  const test = (servers: string[], ...which: string[]) =>
    cluster.explain(() => goTest(name, { KUBE_INTEGRATION_ETCD_URL: servers.join() }, which));
  const anyOf = (names: string[]) => `^(${names.join('|')})$`;
  const code = await test(urls, '-run', values.run, '-skip', anyOf(TAKES_ONE_SERVER));
  const [pattern = '', ...subtests] = values.run.split('/');
  const left = TAKES_ONE_SERVER.filter(one => new RegExp(pattern).test(one));
  if (code !== 0 || left.length === 0) return code;
  return await test([urls[await cluster.leader()]!], '-run', [anyOf(left), ...subtests].join('/'));
}

/** These tests start an etcd inside of their process; test/platforms/etcd-tools/kubernetes/kontiki stands in for its module. */
async function onServersOfItsOwn(name: string): Promise<number> {
  const environment = { KONTIKI_COMMAND: (await serverCommand()).join(' ') };
  return goTest(name, environment, ['-run', values.run]);
}

function goTest(
  name: string,
  environment: Readonly<Record<string, string>>,
  which: readonly string[],
): Promise<number> {
  const args = ['test', '-vet=off', '-count=1', '-timeout', values.timeout, ...which, name];
  const test = spawn('go', args, {
    cwd: join(root, 'test/platforms/etcd-tools/kubernetes'),
    env: { ...process.env, ...environment },
    stdio: 'inherit',
  });
  return new Promise((resolve, reject) => {
    test.once('error', reject);
    test.once('exit', code => resolve(code ?? 1));
  });
}
