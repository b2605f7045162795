// What a sample of a server's data holds: written to a cluster of any build, and read back from one as
// plain JSON. Only calls of the wire are used, so that the same code asks an old build and today's.

import { createHash } from 'node:crypto';
import {
  decodeMembersResponse,
  encodeMemberListRequest,
} from '../../../src/etcd/api/cluster-codec.ts';
import type { KeyValue } from '../../../src/etcd/api/common.ts';
import { Code } from '../../../src/etcd/api/errors.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { SESSION_METADATA } from '../../../src/etcd/api/store.ts';
import {
  decodeAppendResponse,
  decodeOpenSessionResponse,
  encodeAppendRequest,
} from '../../../src/etcd/api/store-codec.ts';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { ClientError } from '../../../src/etcd/client/client-error.ts';
import { op, prefixRange, when } from '../../../src/etcd/client/operations.ts';
import { GrpcChannel } from '../../../src/etcd/grpc/client/channel.ts';

interface StoredKey {
  readonly key: string;
  readonly value: string;
  readonly create: number;
  readonly mod: number;
  readonly version: number;
  readonly lease: string;
}

/** What became of the keys at one revision; the first one that is kept has all of them. */
interface StoredRevision {
  readonly revision: number;
  readonly puts: readonly StoredKey[];
  readonly deleted: readonly string[];
}

interface StoredSession {
  readonly session: number;
  /** Each was answered with the length of the whole value, and a revision. */
  readonly appends: readonly { number: number; revision: number; length: number }[];
}

interface Contents {
  readonly revision: number;
  readonly compacted: number;
  readonly revisions: readonly StoredRevision[];
  readonly leases: readonly { id: string; ttl: number; keys: readonly string[] }[];
  readonly members: readonly { id: string; name: string; isLearner: boolean }[];
}

export interface ServerData extends Contents {
  readonly sessions: readonly StoredSession[];
}

const SESSION_KEY = 'appended';
const LEASE_SECONDS = 1_000_000_000;
const SHOWN_CHARS = 60;
const KEYS = 120;
const text = new TextDecoder('utf-8', { fatal: true });
const all = prefixRange('');

/** Keys of all kinds, with a past of which a part is compacted. Resolves to the sessions it has used. */
export async function writeServerData(endpoint: string): Promise<StoredSession[]> {
  await using client = new EtcdClient({ endpoints: [endpoint] });
  await client.put('replaced', 'first');
  for (let i = 0; i < KEYS; i++) await client.put(`key/${i}`, `value ${i}`);
  for (let i = 0; i < KEYS; i += 3) await client.put(`key/${i}`, `second value ${i}`);
  for (let i = 0; i < KEYS; i += 5) await client.delete(`key/${i}`);
  await writeOddKeys(client);
  const { header } = await client.put('before compaction', 'x');
  await writeLeases(client);
  await client.delete(prefixRange('key/1'));
  await client.compact(header!.revision, { physical: true });
  for (let i = 0; i < KEYS; i += 10) await client.put(`key/${i}`, `third value ${i}`);
  return writeSession(endpoint);
}

/** Writes that a process which is killed right after them has in its log alone. */
export async function writeLast(endpoint: string): Promise<void> {
  await using client = new EtcdClient({ endpoints: [endpoint] });
  await client.delete('replaced');
  for (let i = 0; i < 8; i++) await client.put(`last/${i}`, `last value ${i}`);
}

async function writeOddKeys(client: EtcdClient): Promise<void> {
  await client.put('large', 'large value '.repeat(20_000));
  await client.put('ünï/😀', 'ü');
  await client.put(Uint8Array.of(0, 255, 254), Uint8Array.of(0, 128, 255));
  await client.put('empty', '');
  for (const end of ['b', 'a', 'c']) await client.put('long/'.repeat(500) + end, end);
  await client.txn({
    compare: [when.version('replaced', '>', 0)],
    success: [op.put('replaced', 'second'), op.delete('empty'), op.put('in a transaction', 'yes')],
  });
}

async function writeLeases(client: EtcdClient): Promise<void> {
  for (const id of [7001n, 7002n]) {
    const isGranted = await whereKnown(client.leases.grant(LEASE_SECONDS, { id }));
    if (isGranted === null) return;
    await client.put(`leased/${id}`, 'while the lease lasts', { lease: id });
  }
}

async function writeSession(endpoint: string): Promise<StoredSession[]> {
  const channel = GrpcChannel.connect(endpoint);
  try {
    const { path } = methods.store.openSession;
    const answer = await whereKnown(channel.request(path, new Uint8Array(0)));
    if (answer === null) return [];
    const { session } = decodeOpenSessionResponse(answer);
    const appends = [];
    for (let number = 1; number <= 5; number++) {
      appends.push({ number, ...(await append(channel, session, number)) });
    }
    return [{ session, appends }];
  } finally {
    channel.close();
  }
}

/** Sends every write of the sessions again. What they answer now. */
export async function repeatSessions(
  endpoint: string,
  sessions: readonly StoredSession[],
): Promise<StoredSession[]> {
  const channel = GrpcChannel.connect(endpoint);
  try {
    const repeated = [];
    for (const { session, appends } of sessions) {
      const again = [];
      for (const { number } of appends) {
        again.push({ number, ...(await append(channel, session, number)) });
      }
      repeated.push({ session, appends: again });
    }
    return repeated;
  } finally {
    channel.close();
  }
}

async function append(channel: GrpcChannel, session: number, number: number) {
  const bytes = new TextEncoder();
  const request = { key: bytes.encode(SESSION_KEY), value: bytes.encode(`${number},`) };
  const metadata = { [SESSION_METADATA]: `${session}/${number}` };
  const body = toBytes(encodeAppendRequest, request);
  const answer = await channel.request(methods.store.append.path, body, { metadata });
  const { header, length } = decodeAppendResponse(answer);
  return { revision: header!.revision, length };
}

/** Everything that one member answers. */
export async function readContents(endpoint: string): Promise<Contents> {
  await using client = new EtcdClient({ endpoints: [endpoint] });
  const { header } = await client.range(all, { countOnly: true });
  const revision = header!.revision;
  const revisions: StoredRevision[] = [];
  let later: readonly StoredKey[] | null = null;
  let at = revision;
  for (; at > 0; at--) {
    const keys = await keysAt(client, at);
    if (later !== null) revisions.unshift({ revision: at + 1, ...difference(keys ?? [], later) });
    if (keys === null) break;
    later = keys;
  }
  const [leases, members] = await Promise.all([readLeases(client), readMembers(endpoint)]);
  return { revision, compacted: at + 1, revisions, leases, members };
}

/** Null for a revision that is compacted. */
async function keysAt(client: EtcdClient, revision: number): Promise<StoredKey[] | null> {
  try {
    return (await client.range(all, { revision })).kvs.map(storedKey);
  } catch (error) {
    if (error instanceof ClientError && error.code === Code.OUT_OF_RANGE) return null;
    throw error;
  }
}

function difference(before: readonly StoredKey[], after: readonly StoredKey[]) {
  const mods = new Map(before.map(({ key, mod }) => [key, mod]));
  const puts = after.filter(({ key, mod }) => mods.get(key) !== mod);
  const left = new Set(after.map(({ key }) => key));
  const deleted = before.map(({ key }) => key).filter(key => !left.has(key));
  return { puts, deleted };
}

function storedKey(kv: KeyValue): StoredKey {
  return {
    key: shown(kv.key),
    value: shown(kv.value),
    create: kv.createRevision,
    mod: kv.modRevision,
    version: kv.version,
    lease: String(kv.lease),
  };
}

/** Long ones by their hash. */
function shown(bytes: Uint8Array): string {
  try {
    if (bytes.length <= SHOWN_CHARS) return text.decode(bytes);
  } catch {
    return `hex ${Buffer.from(bytes).toString('hex')}`;
  }
  const hash = createHash('sha256').update(bytes).digest('hex');
  return `${bytes.length} bytes, SHA-256 ${hash}`;
}

async function readLeases(client: EtcdClient): Promise<Contents['leases']> {
  const ids = (await whereKnown(client.leases.list())) ?? [];
  const leases = ids.map(async id => {
    const lease = await client.leases.get(id);
    return { id: String(id), ttl: lease!.grantedTtl, keys: lease!.keys.map(shown) };
  });
  return (await Promise.all(leases)).sort((a, b) => (a.id < b.id ? -1 : 1));
}

async function readMembers(endpoint: string): Promise<Contents['members']> {
  const channel = GrpcChannel.connect(endpoint);
  try {
    const request = toBytes(encodeMemberListRequest, { linearizable: true });
    const answer = await channel.request(methods.cluster.memberList.path, request);
    const { members } = decodeMembersResponse(answer);
    return members.map(({ id, name, isLearner }) => ({ id: id.toString(16), name, isLearner }));
  } finally {
    channel.close();
  }
}

/** Null when the server does not know the call. */
async function whereKnown<T>(answer: Promise<T>): Promise<T | null> {
  try {
    return await answer;
  } catch (error) {
    if ((error as { code?: number }).code === Code.UNIMPLEMENTED) return null;
    throw error;
  }
}
