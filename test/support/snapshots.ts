// What the tests of backups and their proof at a large size share.

import { randomBytes } from 'node:crypto';
import { EtcdClient, op, prefixRange } from '../../src/etcd/client/index.ts';
import type { ProcessCluster } from './processes.ts';

const KEYS_A_REVISION = 100;

/** Keys with leases, versions and deletions on both sides of a compaction. Resolves to its revision. */
export async function fillStore(
  endpoints: readonly string[],
  { keys, valueBytes }: { keys: number; valueBytes: number },
): Promise<number> {
  await using client = new EtcdClient({ endpoints, deadlineMs: 60_000 });
  for (let first = 0; first < keys; first += KEYS_A_REVISION) {
    const puts = Array.from({ length: KEYS_A_REVISION }, (_, i) =>
      op.put(`key/${first + i}`, randomBytes(valueBytes)),
    );
    await client.txn({ success: puts });
  }
  const compacted = await churn(client, 'key/11');
  await client.compact(compacted);
  await churn(client, 'key/12');
  return compacted;
}

async function churn(client: EtcdClient, deleted: string): Promise<number> {
  const { id: lease } = await client.leases.grant(36_000);
  await client.delete(prefixRange(deleted));
  await client.put(deleted, 'again', { lease });
  await client.put(Uint8Array.of(0xff, 0, 0xfe), '', { lease });
  await client.put('long'.repeat(1000), randomBytes(300_000));
  await Promise.all(Array.from({ length: 40 }, (_, i) => client.put('often', String(i))));
  return (await client.put('greeting', 'hello')).header!.revision;
}

/** For a restore of a snapshot after which nothing was written. */
export const KEEP_REVISION = '--bump-revision=0';

/** For kontiki, etcdutl and etcdctl alike. */
export function restoreArguments(file: string, { members }: ProcessCluster, number = 0): string[] {
  const { name, dataDir, peerUrl } = members[number]!;
  return [
    ...['snapshot', 'restore', file, '--name', name, '--data-dir', dataDir],
    ...['--initial-cluster', members.map(member => `${member.name}=${member.peerUrl}`).join(',')],
    ...['--initial-advertise-peer-urls', peerUrl],
    ...['--initial-cluster-token', `test-${new URL(members[0]!.clientUrl).port}`],
  ];
}
