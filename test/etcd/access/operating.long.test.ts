// What an operator does with permissions and alarms: etcdctl, kontiki, probes, and snapshots to and from etcd.

import { spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { commandsIn, samplesOf } from '../../compat/docs/pages.ts';
import { hasEtcd } from '../../support/differential/has-etcd.ts';
import { addUser, ask, b64, type Door, must } from '../../support/json-calls.ts';
import { Etcdctl, hasEtcdctl } from '../../support/process-etcdctl.ts';
import { serverCommand } from '../../support/process-program.ts';
import { ProcessCluster } from '../../support/processes.ts';

vi.setConfig({ testTimeout: 120_000 });

const PATIENT = { timeout: 20_000, interval: 100 };
const QUICK = ['--bcrypt-cost=4', '--heartbeat-interval=20', '--election-timeout=200'];
const ROOT = '--user=root:secret';
const key = b64('k');
const KONTIKI = (await serverCommand()).slice(0, 2);
/** Since etcd 3.6 only etcdutl restores. */
const ETCDUTL = spawnSync('etcdutl', ['version']).error === undefined ? 'etcdutl' : 'etcdctl';

const doorOf = ({ endpoints }: ProcessCluster): Door => ({ way: 'gRPC', endpoint: endpoints[0]! });

function run([program, ...args]: readonly string[]): string {
  const { stdout, stderr } = spawnSync(program!, args, { timeout: 60_000 });
  return `${stdout}${stderr}`;
}

function probes({ members }: ProcessCluster, path: string): Promise<number[]> {
  return Promise.all(members.map(async ({ clientUrl }) => (await fetch(clientUrl + path)).status));
}

/** A new server with the snapshot of this one. */
async function moved(from: ProcessCluster, to: 'etcd' | 'kontiki'): Promise<ProcessCluster> {
  const file = join(from.directory, 'saved.db');
  run([...KONTIKI, 'snapshot', 'save', file, `--endpoints=${from.endpoints}`, ROOT]);
  const next = await ProcessCluster.create({
    size: 1,
    flags: QUICK,
    ...(to === 'etcd' && { command: ['etcd'] }),
  });
  const { name, dataDir, peerUrl } = next.member(0);
  const place = [
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    `--initial-cluster=${name}=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  if (to === 'kontiki') place.push('--bump-revision=0');
  run([...(to === 'etcd' ? [ETCDUTL] : KONTIKI), 'snapshot', 'restore', file, ...place]);
  await next.restart(0);
  return next;
}

test.runIf(hasEtcdctl() && hasEtcd())(
  'users and roles go to etcd and come back, with passwords of both',
  async () => {
    await using first = await ProcessCluster.start({ size: 1, flags: QUICK });
    const setUp = commandsIn(samplesOf('docs/operate/security.md', 'sh'));
    for (const line of setUp) await new Etcdctl(...first.endpoints).ok(line.split(' ').slice(1));
    await using etcd = await moved(first, 'etcd');
    await new Etcdctl(...etcd.endpoints).ok([ROOT, 'user', 'add', 'late:comer']);
    await using last = await moved(etcd, 'kontiki');
    for (const ctl of [etcd, last].map(({ endpoints }) => new Etcdctl(...endpoints))) {
      await ctl.ok(['--user=app:pässword', 'put', 'app/k', 'v']);
      expect(await ctl.error(['--user=late:comer', 'get', 'app/k'])).toContain('permission denied');
      expect(await ctl.error(['get', 'app/k'])).toContain('user name is empty');
    }
    expect(run([...KONTIKI, 'get', 'app/k', `--endpoints=${last.endpoints}`])).toContain(
      '--user NAME:PASSWORD',
    );
  },
  120_000,
);

test.runIf(hasEtcdctl())(
  'a full database is an alarm at every member, until there is room',
  async () => {
    await using cluster = await ProcessCluster.start({
      size: 2,
      flags: ['--quota-backend-bytes=3000000'],
    });
    const door = doorOf(cluster);
    const ctl = new Etcdctl(cluster.endpoints[1]!);
    const value = b64('v'.repeat(500_000));
    await expect
      .poll(() => ask(door, 'kv/put', { key, value }), PATIENT)
      .toMatchObject({ code: 8 });
    await expect.poll(() => probes(cluster, '/health'), PATIENT).toEqual([503, 503]);
    for (const path of ['/health?exclude=NOSPACE', '/readyz'])
      expect(await probes(cluster, path)).toEqual([200, 200]);
    expect(await ctl.ok(['alarm', 'list'])).toContain('alarm:NOSPACE');
    await expect
      .poll(
        () => run([...KONTIKI, 'status', '--output=table', `--endpoints=${cluster.endpoints}`]),
        PATIENT,
      )
      .toContain('NOSPACE');
    const { header } = await must(door, 'kv/txn', { success: [{ request_delete_range: { key } }] });
    await ctl.ok(['compact', '--physical', header.revision]);
    await expect.poll(() => probes(cluster, '/health'), PATIENT).toEqual([200, 200]);
    await must(door, 'kv/put', { key, value });
  },
);

test.runIf(hasEtcdctl()).each([
  ['NOSPACE', [8, undefined, undefined], 200],
  ['CORRUPT', [15, 15, undefined], 503],
])(
  '%s by the API stops writes until it is disarmed, also after a crash',
  async (alarm, codes, ready) => {
    await using cluster = await ProcessCluster.start({ size: 1 });
    const door = doorOf(cluster);
    await must(door, 'maintenance/alarm', { action: 'ACTIVATE', memberID: 42, alarm });
    await cluster.kill(0);
    cluster.spawn(0);
    await expect.poll(() => ask(door, 'kv/range', { key }), PATIENT).toHaveProperty('header');
    const answers = await Promise.all(
      ['put', 'deleterange', 'range'].map(name => ask(door, `kv/${name}`, { key })),
    );
    expect(answers.map(({ code }) => code)).toEqual(codes);
    expect([await probes(cluster, '/health'), await probes(cluster, '/readyz')]).toEqual([
      [503],
      [ready],
    ]);
    expect(await new Etcdctl(door.endpoint).ok(['alarm', 'disarm'])).toContain(alarm);
    await must(door, 'kv/put', { key });
  },
);

test('names and passwords have bounds, and a user without a password has no sign-in', async () => {
  await using cluster = await ProcessCluster.start({ size: 1, flags: QUICK });
  const door = doorOf(cluster);
  const name = 'n'.repeat(1024);
  for (const user of [name, 'root', '__proto__']) await addUser(door, user);
  expect((await ask(door, 'auth/user/add', { name: `${name}n` })).message).toContain('1024 bytes');
  expect(
    (await ask(door, 'auth/user/add', { name: 'n', password: 'p'.repeat(73) })).message,
  ).toContain('72 bytes');
  for (const route of ['get', 'delete'])
    expect((await ask(door, `auth/user/${route}`, { name: name.repeat(100) })).message).toContain(
      'not found',
    );
  await must(door, 'auth/user/add', { name: 'certified', options: { no_password: true } });
  await must(door, 'auth/enable');
  await cluster.member(0).terminate();
  await cluster.restart(0);
  await must(door, 'auth/authenticate', { name, password: 'secret' });
  for (const other of ['certified', name.repeat(100)])
    expect((await ask(door, 'auth/authenticate', { name: other })).message).toContain(
      'authentication failed',
    );
});

test('the status tells a missing user or a slow sign-in from a server that is down', async () => {
  await using cluster = await ProcessCluster.start({ size: 1, flags: ['--bcrypt-cost=12'] });
  await addUser(doorOf(cluster), 'root');
  await must(doorOf(cluster), 'auth/enable');
  const status = [...KONTIKI, 'status', '--timeout=30s', `--endpoints=${cluster.endpoints}`];
  await expect.poll(() => run(status), PATIENT).toMatch(/not signed in.*--user NAME/s);
  expect(run([...status, '--user=root:wrong'])).toContain('not signed in');
  expect(run([...status, ROOT])).toMatch(/^healthy/);
});

test('the gateway answers the commands of its manual', async () => {
  await using cluster = await ProcessCluster.start({ size: 1, flags: QUICK });
  let output = '';
  for (const line of commandsIn(samplesOf('docs/reference/gateway.md', 'sh'))) {
    const curl = spawn('sh', [
      '-c',
      `exec ${line.replace('127.0.0.1:2379', cluster.endpoints[0]!)}`,
    ]);
    onTestFinished(() => void curl.kill());
    curl.stdout.on('data', text => {
      output += text;
    });
  }
  for (const words of ['"revision":"2"', '"created":true'])
    await expect.poll(() => output, PATIENT).toContain(words);
});

test('slow calls are logged, in the format console', async () => {
  const flags = [
    '--log-format=console',
    '--warning-unary-request-duration=1ms',
    '--warning-apply-duration=1ms',
  ];
  await using cluster = await ProcessCluster.start({ size: 1, flags });
  const success = Array.from({ length: 128 }, (_, i) => ({
    request_put: { key: b64(`${i}`), value: b64('v'.repeat(10_000)) },
  }));
  const logged = async (): Promise<string> =>
    must(doorOf(cluster), 'kv/txn', { success }).then(() => cluster.member(0).output());
  await expect.poll(logged, PATIENT).toMatch(/slow to apply.*Z\twarn\ta call was slow\t\{"took"/s);
});
