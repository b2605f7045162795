// The size of LMDB's pages, which is that of the system's: 4 KiB on most, 16 KiB on Apple silicon.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LmdbBackend } from '../../src/etcd/kv/lmdb/backend.ts';
import { systemDatabaseHost } from '../../src/etcd/kv/lmdb/system-host.ts';
import { removeDirectory, temporaryDirectory } from './process-ports.ts';

const PAGE_SIZE_OFFSET = 48;

export async function lmdbPageBytes(): Promise<number> {
  const directory = temporaryDirectory();
  try {
    await new LmdbBackend(systemDatabaseHost, directory).close();
    return readFileSync(join(directory, 'state-1', 'data.mdb')).readUInt32LE(PAGE_SIZE_OFFSET);
  } finally {
    removeDirectory(directory);
  }
}
