// Makes the store of a stopped server differ from its peers', with valid checksums.

import { join } from 'node:path';
import { KvMachine } from '../../src/etcd/kv/kv-machine.ts';
import { LmdbBackend } from '../../src/etcd/kv/lmdb/backend.ts';
import { systemDatabaseHost } from '../../src/etcd/kv/lmdb/system-host.ts';
import { entry } from './core-cluster.ts';
import { put } from './kv-commands.ts';

export async function addStrayKey(dataDir: string): Promise<void> {
  const kv = new KvMachine(new LmdbBackend(systemDatabaseHost, join(dataDir, 'member/db')));
  const { index, term } = kv.applied;
  kv.apply([{ ...entry(index, term, 'command'), data: put('stray') }], { has: () => false });
  kv.commit({ index, term }, new Map());
  await kv.close();
}
