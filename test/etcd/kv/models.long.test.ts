// The store and its watches against their models, on LMDB.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'vitest';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { LmdbBackend } from '../../../src/etcd/kv/lmdb/backend.ts';
import { systemDatabaseHost } from '../../../src/etcd/kv/lmdb/system-host.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { runStore } from './store-run.ts';
import { runWatches } from './watch-model.ts';

let directory: string;
let machine: KvMachine;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'kontiki-model-'));
  const options = { flushChangesMax: 50, flushIntervalMs: 1 };
  machine = new KvMachine(new LmdbBackend(systemDatabaseHost, directory, options));
});

afterEach(async () => {
  await machine.close();
  rmSync(directory, { recursive: true, force: true });
});

test.each(seedsIn('1-16'))('the store answers as the model does, seed %i', seed =>
  runStore(seed, seed % 8 === 0 ? 2500 : 500, machine),
);

test.each([10, 20])(
  'watchers get what a filtered list of all changes has, seed %i',
  async seed => void (await runWatches(seed, machine)),
);
