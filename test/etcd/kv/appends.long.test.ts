// Appends keep the database's pages full. LMDB skips a wrong one without an error, so the tables are compared with a model.

import { spawnSync } from 'node:child_process';
import { crc32 } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { type Backend, Table } from '../../../src/etcd/kv/backend/backend.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { LmdbBackend } from '../../../src/etcd/kv/lmdb/backend.ts';
import { systemDatabaseHost } from '../../../src/etcd/kv/lmdb/system-host.ts';
import { revisionKey } from '../../../src/etcd/kv/mvcc/record.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { testDirectory } from '../../support/directories.ts';
import { sampledInCi } from '../../support/proof.ts';
import { diesDuring, newVolume, SimulatedMachine } from '../../support/simulated-machine.ts';
import { applyGroup, recordsOf, runGroups, SMALL_LIMITS } from './append-workload.ts';

const seeds = (inCi: number) =>
  sampledInCi(
    Array.from({ length: 10 * inCi }, (_, i) => i + 1),
    seed => seed <= inCi,
  );
const url = (path: string) => JSON.stringify(new URL(path, import.meta.url).href);
const KILLED_WRITER = `
import { LmdbBackend } from ${url('../../../src/etcd/kv/lmdb/backend.ts')};
import { systemDatabaseHost as host } from ${url('../../../src/etcd/kv/lmdb/system-host.ts')};
import { runGroups, SMALL_LIMITS } from ${url('./append-workload.ts')};
const [directory, seed, count] = process.argv.slice(1);
await runGroups(new LmdbBackend(host, directory, SMALL_LIMITS), host.clock, Number(seed), Number(count));
process.kill(process.pid, 'SIGKILL');
`;

function expectModel(backend: Backend, seed: number): void {
  const model = new MemoryBackend();
  for (let index = 1; index <= backend.durable.index; index++) applyGroup(model, seed, index);
  const lines = (of: Backend) =>
    recordsOf(of).map(
      ([table, key, value]) => `${table} ${key.subarray(0, 3)} ${crc32(key)} ${crc32(value)}`,
    );
  expect(lines(backend)).toEqual(lines(model));
}

describe('the tables equal the model', () => {
  test.each(seeds(10))('after each power loss of a simulated machine (seed %i)', async seed => {
    const machine = new SimulatedMachine();
    const random = new Prng(seed);
    let volume = newVolume(seed);
    let reached = 0;
    for (let crash = 0; crash < 10; crash++) {
      const host = machine.start(volume);
      const backend = new LmdbBackend(host, '/', SMALL_LIMITS);
      expect(backend.durable.index).toBeGreaterThanOrEqual(reached);
      expectModel(backend, seed);
      await diesDuring(host, 1 + random.below(60), () => runGroups(backend, host.clock, seed, 40));
      reached = backend.durable.index;
      host.process.die();
      volume = volume.clone();
    }
    expect(reached).toBeGreaterThan(0);
  });

  test.each(seeds(1))(
    'after each kill of a real process (seed %i)',
    async seed => {
      const directory = testDirectory();
      for (const count of [7, 60, 23, 110, 41]) {
        const args = ['--input-type=module', '-e', KILLED_WRITER];
        const ended = spawnSync(process.execPath, [...args, directory, `${seed}`, `${count}`], {
          encoding: 'utf8',
        });
        expect(ended.signal, ended.stderr).toBe('SIGKILL');
        const backend = new LmdbBackend(systemDatabaseHost, directory);
        expectModel(backend, seed);
        await backend.close();
      }
    },
    120_000,
  );
});

test('pages are full after writes, a restart, a defragmentation and a replacement', async () => {
  const directory = testDirectory();
  /** Three of these records fill a page of 4 KiB. */
  const value = new Uint8Array(1300);
  const perStart = 3000;
  const expectFull = (backend: Backend, records: number) =>
    expect(backend.size().inUseBytes / (records * value.length)).toBeLessThan(1.15);
  for (const start of [0, 1]) {
    const backend = new LmdbBackend(systemDatabaseHost, directory);
    for (let index = start * perStart + 1; index <= (start + 1) * perStart; index++) {
      backend.put(Table.LOG, revisionKey(index, 0), value, true);
      backend.commit({ term: 1, index });
      if (index % 500 === 0) await backend.flush();
    }
    expectFull(backend, (start + 1) * perStart);
    await backend.close();
  }
  const backend = new LmdbBackend(systemDatabaseHost, directory);
  await backend.defragment();
  expectFull(backend, 2 * perStart);
  const replacement = await backend.replace();
  for (const record of recordsOf(backend)) replacement.put(...record);
  await replacement.finish(backend.durable);
  expectFull(backend, 2 * perStart);
  await backend.close();
});
