// A large store of a real etcd goes into Kontiki and back into etcd. All three must show clients the same, and
// no process of Kontiki may need more than 300 MB for it. Linux only: memory is read from /proc.
//
//     npx tsx test/platforms/etcd-tools/snapshot-round-trip.ts [--megabytes 1024] [--value-bytes 4000] [--etcd newest]

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { newestEtcd } from '../../support/newest-etcd.ts';
import { serverCommand } from '../../support/process-program.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { fillStore, KEEP_REVISION, restoreArguments } from '../../support/snapshots.ts';
import { storeDigest } from '../../support/store-digest.ts';

const MEGABYTES_MAX = 300;
const START_MS_MAX = 300_000;

const { values } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '1024' },
    'value-bytes': { type: 'string', default: '4000' },
    etcd: { type: 'string', default: 'etcd' },
  },
});
const [etcd, etcdutl] =
  values.etcd === 'newest' ? [newestEtcd(), newestEtcd('etcdutl')] : [values.etcd, 'etcdctl'];
const [node, main] = (await serverCommand()) as [string, string];

/** `RssAnon` is what a process needs. `RssFile` is page cache of mapped files, which the system takes back. */
function megabytesOf(pid: number, kind: 'RssAnon' | 'RssFile'): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Math.round((Number(new RegExp(`${kind}:\\s+(\\d+)`).exec(status)?.[1] ?? 0) * 1024) / 1e6);
}

/** Runs a command of Kontiki, and watches its memory and that of the server which it asks. */
async function measured(what: string, args: readonly string[], server?: number): Promise<void> {
  const startedAt = performance.now();
  const child = spawn(node, [main, ...args], { stdio: ['ignore', 'ignore', 'inherit'] });
  const pids = Object.entries({ command: child.pid!, ...(server && { server }) });
  const peaks = pids.map(([name, pid]) => ({ name, pid, own: 0, mapped: 0 }));
  const timer = setInterval(() => {
    for (const peak of peaks) {
      peak.own = Math.max(peak.own, megabytesOf(peak.pid, 'RssAnon'));
      peak.mapped = Math.max(peak.mapped, megabytesOf(peak.pid, 'RssFile'));
    }
  }, 20);
  const [code] = await once(child, 'exit').finally(() => clearInterval(timer));
  const memory = peaks.map(({ name, own, mapped }) => `${name} ${own} MB (${mapped} MB mapped)`);
  console.log(
    `${what}: ${((performance.now() - startedAt) / 1000).toFixed(1)} s, ${memory.join(', ')}`,
  );
  assert.equal(code, 0);
  assert(
    peaks.every(({ own }) => own < MEGABYTES_MAX),
    'memory is bounded',
  );
}

async function roundTrip(): Promise<void> {
  const options = { size: 1, flags: ['--quota-backend-bytes', String(8 * 2 ** 30)] };
  await using first = await ProcessCluster.start({ ...options, command: [etcd] });
  await using ours = await ProcessCluster.create(options);
  await using last = await ProcessCluster.create({ ...options, command: [etcd] });
  const into = join(first.directory, 'in.db');
  const out = join(ours.directory, 'out.db');
  const valueBytes = Number(values['value-bytes']);
  const compacted = await fillStore(first.endpoints, {
    keys: (Number(values.megabytes) * 2 ** 20) / valueBytes,
    valueBytes,
  });
  const expected = await storeDigest(first.endpoints[0]!, compacted);
  await measured('save from etcd', ['snapshot', 'save', into, '--endpoints', ...first.endpoints]);
  await first.killAll();

  await measured('restore into Kontiki', [...restoreArguments(into, ours), KEEP_REVISION]);
  await ours.restart(0, START_MS_MAX);
  await measured(
    'save from Kontiki',
    ['snapshot', 'save', out, '--endpoints', ...ours.endpoints],
    ours.member(0).pid,
  );
  assert.deepEqual(await storeDigest(ours.endpoints[0]!, compacted), expected);

  execFileSync(etcdutl, ['snapshot', 'status', out], { stdio: 'pipe' });
  execFileSync(etcdutl, restoreArguments(out, last), { stdio: 'pipe' });
  await last.restart(0, START_MS_MAX);
  assert.deepEqual(await storeDigest(last.endpoints[0]!, compacted), expected);
  await using client = new EtcdClient({ endpoints: last.endpoints, deadlineMs: START_MS_MAX });
  await client.compact(expected.revision, { physical: true });
  const sizes = [into, out]
    .map(file => `${Math.round(statSync(file).size / 1e6)} MB`)
    .join(' in, ');
  console.log(
    `equal in etcd ${(await client.status()).version}: ${expected.keys} keys; ${sizes} out`,
  );
}

await roundTrip();
