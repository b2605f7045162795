// The recipe of docs/operate/three-machines.md in three network namespaces: the runtime, Caddy and keepalived on each.
//   npx tsx test/platforms/one-address.ts
// Needs root, caddy, keepalived, curl and the programs that lab/lab.ts names. After a failure the logs stay.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../scripts/lib.mjs';
import { samplesOf, textOf } from '../compat/docs/pages.ts';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { writeFiles } from './applications/product.ts';
import { replaced } from './deployment/example.ts';
import { eventually, step } from './deployment/steps.ts';
import { Lab } from './lab/lab.ts';

const MACHINES = [1, 2, 3];
const HOSTS =
  '127.0.0.1 localhost\n10.0.0.100 shop.example.com\n10.0.0.254 authority.example.com\n';

const folder = temporaryDirectory();
const rootCertificate = join(folder, 'authority/pki/authorities/local/root.crt');
const [caddyfile, keepalived] = samplesOf('docs/operate/three-machines.md', 'text');

/** Caddy's own ACME server stands in for a public authority. */
const AUTHORITY = `{
  admin off
  skip_install_trust
  storage file_system ${folder}/authority
}
authority.example.com {
  tls internal
  acme_server
}`;
const WITH_AUTHORITY = `{
  acme_ca https://authority.example.com/acme/local/directory
  acme_ca_root ${rootCertificate}
}
`;
/** In place of the units. systemd.ts runs that of the node. */
const MACHINE = `mount -t tmpfs none /run
until [ -e ${rootCertificate} ]; do sleep 0.2; done
caddy run --config ${folder}/Caddyfile --adapter caddyfile &
keepalived --dont-fork --log-console --no-syslog --vrrp --use-file ${folder}/keepalived.conf &
mkdir state
mount --bind state /mnt
set -a
. ${folder}/run.env
KONTIKI_ADDRESS=10.0.0.$1
exec ${root}/build/kontiki/bin/kontiki run --dir /mnt/app --ready /seats --port-variable SHOP_PORT -- ${folder}/seats`;

await step(`the runtime and the files in ${folder}`, () => {
  execFileSync('npm', ['run', 'runtime'], { cwd: root, stdio: 'inherit' });
  const source = join(import.meta.dirname, 'runtime/seats.c');
  execFileSync('cc', ['-static', '-o', join(folder, 'seats'), source]);
  const variables = textOf('deploy/systemd/run.env').replace(/^RUN=.*/m, 'SHOP_DATA=/mnt/app');
  writeFiles(folder, {
    'machine.sh': MACHINE,
    'run.env': replaced(
      variables,
      '_FILE=/etc/kontiki/secret',
      `=${randomBytes(32).toString('hex')}`,
    ),
    'authority.conf': AUTHORITY,
    Caddyfile: WITH_AUTHORITY + caddyfile!.text,
    'keepalived.conf': keepalived!.text,
  });
});
{
  await using lab = await Lab.machines(join(folder, 'lab'), join(folder, 'machine.sh'), HOSTS);
  const command = `exec caddy run --config ${folder}/authority.conf --adapter caddyfile 2>${folder}/authority.log`;
  const authority = lab.spawn([...lab.withMounts, 'bash', '-c', command]);
  try {
    await eventually('the authority has a certificate', () => existsSync(rootCertificate));
    await loseTheAddress(lab);
  } finally {
    authority.kill('SIGKILL');
  }
}
removeDirectory(folder);

async function loseTheAddress(lab: Lab): Promise<void> {
  const acknowledged: string[] = [];
  const request = (method: string, path: string) => {
    const flags = [
      '--silent',
      '--fail',
      '--max-time',
      '10',
      '--connect-timeout',
      '5',
      '--cacert',
      rootCertificate,
    ];
    return lab
      .run([...lab.withMounts, 'curl', ...flags, '-X', method, `https://shop.example.com${path}`])
      .catch(() => null);
  };
  const writeAndCheck = async (): Promise<void> => {
    for (let n = 0; n < 10; n++) {
      const seat = `seat${acknowledged.length}`;
      await eventually(
        'a write is acknowledged',
        async () => (await request('PUT', `/seats/${seat}`)) !== null,
      );
      if (n === 0) console.log(`  served after ${Math.round(performance.now() - changedAt)} ms`);
      acknowledged.push(seat);
    }
    const rows = JSON.parse(
      (await eventually('the seats are read', () => request('GET', '/seats')))!,
    );
    assert.deepEqual(rows.map(({ id }: { id: string }) => id).sort(), acknowledged.toSorted());
  };
  const onMachine = (n: number, ...command: string[]) =>
    lab.run([...lab.withMounts, 'ip', 'netns', 'exec', `machine${n}`, ...command]);
  const onlyHolder = () =>
    eventually('one machine has the address, and the cluster is healthy', async () => {
      const addresses = await Promise.all(MACHINES.map(n => onMachine(n, 'ip', 'address')));
      const holders = MACHINES.filter((_, i) => addresses[i]!.includes('10.0.0.100/'));
      const status = await kontiki(1, 'status').catch(() => '');
      return holders.length === 1 && status.startsWith('healthy') && holders[0];
    }) as Promise<number>;
  const kontiki = (n: number, ...args: string[]) =>
    onMachine(n, join(root, 'build/kontiki/bin/kontiki'), ...args, '--url=http://127.0.0.1:3001');

  let changedAt = performance.now();
  const change = (name: string, work: () => Promise<unknown>) =>
    step(name, async () => {
      await work();
      changedAt = performance.now();
      await writeAndCheck();
    });
  await step('the first writes', writeAndCheck);
  const cutOffAndReturn = async (n: number, role: string): Promise<void> => {
    // The machine keeps its carrier, as when a switch further away fails.
    await change(`machine ${n}, which has ${role}, is cut off`, () =>
      lab.run(['ip', 'link', 'set', `cable${n}`, 'nomaster']),
    );
    await change('it returns', () =>
      lab.run(['ip', 'link', 'set', `cable${n}`, 'master', 'switch']),
    );
  };
  await cutOffAndReturn(await onlyHolder(), 'the address');
  await onlyHolder();
  const [, active] = /active=10\.0\.0\.(\d)/.exec(await kontiki(1, 'status'))!;
  await cutOffAndReturn(Number(active), 'the application');
  const holder = await onlyHolder();
  await change(`Caddy ends on machine ${holder}, which has the address`, () =>
    onMachine(holder, 'caddy', 'stop'),
  );
}
