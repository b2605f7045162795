// All that clients can see of a server's store, small enough to compare however large the store is.

import { createHash, type Hash } from 'node:crypto';
import { encodeKeyValue } from '../../src/etcd/api/common-codec.ts';
import { toBytes } from '../../src/etcd/api/proto-writer.ts';
import { EtcdClient } from '../../src/etcd/client/index.ts';

const EVERYTHING = { key: '\0', rangeEnd: '\0' };
const PAGE_KEYS = 500;

export interface StoreDigest {
  readonly revision: number;
  readonly keys: number;
  readonly leases: readonly string[];
  /** Of the keys now and at the compacted revision, and of all events between. */
  readonly hash: string;
  readonly isCompacted: boolean;
}

export async function storeDigest(endpoint: string, compacted: number): Promise<StoreDigest> {
  await using client = new EtcdClient({ endpoints: [endpoint], deadlineMs: 60_000 });
  const { header, count: keys } = await client.range(EVERYTHING, { countOnly: true });
  const { revision } = header!;
  const hash = createHash('sha256');
  for (const at of [compacted, revision]) await hashKeys(client, { revision: at, keys }, hash);
  if (revision > compacted) await hashEvents(client, { from: compacted + 1, to: revision }, hash);
  const older = await client.get('any', { revision: compacted - 1 }).catch(String);
  const isCompacted = /compacted/.test(String(older));
  return { revision, keys, leases: await leasesOf(client), hash: hash.digest('hex'), isCompacted };
}

/** In ranges that divide the keys of fillStore(). With a limit instead, each page would count all keys behind it. */
async function hashKeys(
  client: EtcdClient,
  { revision, keys }: { revision: number; keys: number },
  hash: Hash,
): Promise<void> {
  const ends = Array.from({ length: keys / PAGE_KEYS }, (_, i) => `key/${i * PAGE_KEYS}`).sort();
  let { key } = EVERYTHING;
  for (const rangeEnd of [...ends, EVERYTHING.rangeEnd]) {
    const { kvs } = await client.range({ key, rangeEnd }, { revision });
    for (const kv of kvs) hash.update(toBytes(encodeKeyValue, kv));
    key = rangeEnd;
  }
}

async function hashEvents(
  client: EtcdClient,
  { from, to }: { from: number; to: number },
  hash: Hash,
): Promise<void> {
  for await (const { events } of client.watch(EVERYTHING, { startRevision: from, prevKv: true })) {
    for (const { type, kv, prevKv } of events) {
      hash.update(type).update(toBytes(encodeKeyValue, kv));
      if (prevKv !== null) hash.update(toBytes(encodeKeyValue, prevKv));
    }
    if (events.at(-1)?.kv?.modRevision === to) return;
  }
}

async function leasesOf(client: EtcdClient): Promise<string[]> {
  const lines: string[] = [];
  for (const id of await client.leases.list()) {
    const { grantedTtl, keys } = (await client.leases.get(id))!;
    lines.push(`${id} ${grantedTtl} ${keys.map(key => Buffer.from(key).toString('hex')).sort()}`);
  }
  return lines.sort();
}
