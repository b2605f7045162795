// Mixed work of three users on a cluster whose leaders are killed, and the final state rebuilt from the audit
// log of each member.

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { EtcdClient } from '../../src/etcd/client/client.ts';
import { op, prefixRange } from '../../src/etcd/client/operations.ts';
import { text } from './kv-commands.ts';
import { pause, until } from './process-wait.ts';
import { clientOptions, TlsCluster } from './tls-cluster.ts';

const USERS = ['billing', 'search', 'deploy'];
const OLDER_FILES = 100;
const PAUSE_MS = 150;

export interface AuditLine {
  readonly op: string;
  readonly revision: number;
  readonly key?: string;
  readonly via?: string;
  readonly user: string;
  readonly address: string;
}

type Work = (client: EtcdClient, key: string) => Promise<unknown>;

const WORK: readonly Work[] = [
  (client, key) => client.put(key, 'value'),
  (client, key) => client.append(key, '+'),
  (client, key) => client.delete(key),
  (client, key) => client.txn({ success: [op.put(`${key}/a`, ''), op.put(`${key}/b`, '')] }),
  (client, key) => client.delete(prefixRange(`${key}/`)),
  async (client, key) => client.put(key, '', { lease: (await client.leases.grant(2)).id }),
  async (client, key) => (await client.lock(`${key}.lock`, { ttlMs: 5000 })).release(),
];

/** The lines of all files, the oldest first. */
export function auditLines(path: string): AuditLine[] {
  const older = Array.from({ length: OLDER_FILES }, (_, i) => `${path}.${OLDER_FILES - i}`);
  const files = [...older, path].filter(existsSync);
  const lines = files.flatMap(file => readFileSync(file, 'utf8').split('\n'));
  return lines.filter(line => line.endsWith('}')).map(line => JSON.parse(line));
}

/** Rejects unless the logs give the final state. A leader is killed in the middle of each round. */
export async function auditedWork(plan: { rounds: number; roundMs: number }) {
  await using cluster = await TlsCluster.start(dataDir => [
    ...[`--audit-log=${dataDir}.audit`, '--auto-compaction-retention=1m'],
    ...['--audit-log-maxsize=1', `--audit-log-maxbackups=${OLDER_FILES}`],
  ]);
  const clients = USERS.map(user => new EtcdClient(clientOptions(cluster.accessOf(user))));
  try {
    for (let round = 0; round < plan.rounds; round++) {
      const killing = pause(plan.roundMs / 2).then(async () =>
        cluster.restart(await cluster.killLeader()),
      );
      await Promise.all([
        killing,
        ...clients.map((client, i) => work(client, USERS[i]!, plan.roundMs)),
      ]);
    }
    return await compare(cluster, clients[0]!);
  } finally {
    await Promise.all(clients.map(client => client.close()));
  }
}

async function work(client: EtcdClient, user: string, ms: number): Promise<void> {
  for (let i = 0, end = performance.now() + ms; i < WORK.length || performance.now() < end; i++) {
    // A call that fails with its leader may have been applied: the log has to tell.
    await WORK[i % WORK.length]!(client, `${user}/${randomInt(500)}`).catch(() => {});
    await pause(PAUSE_MS);
  }
}

async function compare({ processes }: TlsCluster, client: EtcdClient) {
  await until(
    'all leases have ended',
    async () => (await client.leases.list()).length === 0,
    60_000,
  );
  const { revision } = (await client.put(`${USERS[0]}/last`, '')).header!;
  const stored = (await client.getAll('')).map(
    kv => [text(kv.key), [kv.createRevision, kv.modRevision, kv.version]] as const,
  );
  const read = () => processes.members.map(({ dataDir }) => auditLines(`${dataDir}.audit`));
  await until('the logs are written', () => read().every(log => log.at(-1)!.revision === revision));
  const whole = read().filter(log => log.every(line => line.op !== 'gap'));
  for (const log of [...whole, read().flat()]) assert.deepEqual(rebuilt(log), new Map(stored));
  return {
    revision,
    keys: stored.length,
    lines: read().map(log => log.length),
    withoutGap: whole.length,
  };
}

/** For each key the revision that created it, the one that changed it last, and its version. */
function rebuilt(log: readonly AuditLine[]): Map<string, readonly number[]> {
  const keys = new Map<string, readonly number[]>();
  const changes = log.filter(line => line.op === 'put' || line.op === 'delete');
  const once = new Map(changes.map(line => [`${line.revision} ${line.key}`, line]));
  for (const line of [...once.values()].sort((a, b) => a.revision - b.revision)) {
    checkCaller(line);
    const [created = line.revision, , version = 0] = keys.get(line.key!) ?? [];
    if (line.op === 'put') keys.set(line.key!, [created, line.revision, version + 1]);
    else keys.delete(line.key!);
  }
  return keys;
}

function checkCaller({ key, via, user, address }: AuditLine): void {
  if (via === 'leaseExpiry') return assert.equal(user, '');
  assert.equal(user, key!.split('/')[0]);
  assert.match(address, /^127\.0\.0\.1:\d+$/);
}
