// Damaged backup files. The checksum is skipped, as with --skip-hash-check, so the damage reaches the readers.

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemHost } from '../../../src/core/base/system-host.ts';
import { encodeUser } from '../../../src/etcd/api/auth-codec.ts';
import { encodeKeyValue } from '../../../src/etcd/api/common-codec.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { StoreImport } from '../../../src/etcd/kv/mvcc/store-import.ts';
import { type BoltEntry, SnapshotError } from '../../../src/etcd/server/backup/bolt-format.ts';
import { writeBolt } from '../../../src/etcd/server/backup/bolt-writer.ts';
import {
  COMPACTION_DONE,
  encodeLease,
  encodeRevision,
} from '../../../src/etcd/server/backup/etcd-records.ts';
import { restoreSnapshot } from '../../../src/etcd/server/backup/restore.ts';
import { withSnapshot } from '../../../src/etcd/server/backup/snapshot-file.ts';
import { systemServerHost } from '../../../src/etcd/server/system-host.ts';
import { suiteDirectory } from '../../support/directories.ts';
import { fuzz, type Mutator } from './fuzz.ts';

const PAGE_BYTES = 4096;
const directory = suiteDirectory();

const entry = (key: string, value: Uint8Array): BoltEntry => ({ key: Buffer.from(key), value });

/** Three keys with many versions, enough for a branch page. */
const CHANGES = Array.from({ length: 60 }, (_, i): BoltEntry => {
  const kv = {
    key: Buffer.from(`key${i % 3}`),
    value: Buffer.alloc(40),
    lease: BigInt(i % 2),
    createRevision: 2 + (i % 3),
    modRevision: 2 + i,
    version: 1 + Math.floor(i / 3),
  };
  return { key: encodeRevision({ main: 2 + i, sub: 0 }), value: toBytes(encodeKeyValue, kv) };
});
const ROOT = {
  name: Buffer.from('root'),
  password: Buffer.from('x'),
  roles: ['root'],
  options: null,
};
const PARTS = writeBolt({
  key: () => [CHANGES],
  lease: () => [[entry('1', encodeLease({ id: 1n, ttl: 60 }))]],
  meta: () => [[entry(COMPACTION_DONE, encodeRevision({ main: 20, sub: 0 }))]],
  auth: () => [[entry('authEnabled', Uint8Array.of(1))]],
  authUsers: () => [[entry('root', toBytes(encodeUser, ROOT))]],
});
const SAMPLE = Buffer.concat([...PARTS].flatMap(part => part?.bytes ?? []));
/** Most of a page is padding. */
const USED = [...SAMPLE.keys()].filter(at => SAMPLE[at] !== 0);

function damaged(mutator: Mutator): Buffer {
  const bytes = Buffer.from(SAMPLE);
  for (let edits = 1 + mutator.below(2); edits > 0; edits--) {
    const inHeader = mutator.below(bytes.length / PAGE_BYTES) * PAGE_BYTES + mutator.below(64);
    const at = mutator.pick([inHeader, mutator.pick(USED), mutator.pick(USED) - mutator.below(4)]);
    const value = mutator.pick([0, 1, 0x7f, 0xff, mutator.below(256)]);
    bytes.fill(value, at, Math.min(bytes.length, at + mutator.pick([1, 1, 1, 4])));
  }
  return mutator.below(20) === 0 ? bytes.subarray(0, mutator.below(bytes.length)) : bytes;
}

function saved(bytes: Buffer): string {
  const path = join(directory, 'backup.db');
  writeFileSync(path, bytes);
  return path;
}

const pause = async () => {};
const isTyped = (error: unknown) => error instanceof SnapshotError;

fuzz('backup file, read into memory', {
  inputs: 150,
  make: damaged,
  parse: bytes =>
    withSnapshot(systemHost, saved(bytes), async file => {
      const summary = await file.check({ skipHashCheck: true }, pause);
      const backend = new MemoryBackend();
      file.copyAccountsTo(backend);
      const target = new StoreImport(backend);
      for (const { id, ttl } of file.leases()) target.leases.grant(id, ttl);
      for (const change of [...file.changes()].flat())
        if (change.kv.key.length > 0) target.add(change);
      target.finish(summary);
    }),
  isTyped,
});

fuzz('backup file, restored', {
  inputs: 8,
  make: damaged,
  parse(bytes) {
    const dataDir = join(directory, 'data');
    const self = { id: 1, name: 'a', peerUrls: ['http://127.0.0.1:2380'] };
    const cluster = { clusterId: 1, self, members: [self] };
    const settings = {
      dataDir,
      cluster,
      bumpRevision: 0,
      skipHashCheck: true,
      dropPermissions: false,
    };
    rmSync(dataDir, { recursive: true, force: true });
    return withSnapshot(systemHost, saved(bytes), file =>
      restoreSnapshot(systemServerHost, file, settings, pause),
    );
  },
  isTyped,
});
