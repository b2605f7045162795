// The production backend on the simulated LMDB, under the faults of its volume.

import { beforeEach, expect, test } from 'vitest';
import {
  diesDuring,
  newVolume,
  type SimulatedHost,
  SimulatedMachine,
} from '../../../../../test/support/simulated-machine.ts';
import { Table } from '../../../../etcd/kv/backend/backend.ts';
import { EMPTY } from '../../../../etcd/kv/bytes.ts';
import { LmdbBackend } from '../../../../etcd/kv/lmdb/backend.ts';
import { Prng } from '../../time/prng.ts';
import type { SimVolume } from '../files/volume.ts';

const KEYS = Array.from({ length: 10 }, (_, i) => Uint8Array.of(1, 2 * i));
let machine: SimulatedMachine;
/** Holds a database at index 1. At every index, each key has that index as its value. */
let image: SimVolume;

const open = (host: SimulatedHost) =>
  new LmdbBackend(host, '/', { partChangesMax: 4, copyChunkBytes: 12 });

function write(backend: LmdbBackend, index: number, bytes = 1): Promise<void> {
  for (const key of KEYS)
    backend.put(Table.LIVE, key, new Uint8Array(bytes).fill(index), index === 1);
  backend.commit({ term: 1, index });
  return backend.flush();
}

async function replace(backend: LmdbBackend): Promise<void> {
  const replacement = await backend.replace();
  for (const key of KEYS) replacement.put(Table.LIVE, key, Uint8Array.of(2));
  await replacement.finish({ term: 1, index: 2 });
}

function checkedIndex(volume: SimVolume): number {
  const backend = open(machine.start(volume));
  const values: number[] = [];
  for (const cursor = backend.scan(Table.LIVE, EMPTY, null); cursor.next();)
    values.push(cursor.value[0]!);
  expect(values).toEqual(KEYS.map(() => backend.durable.index));
  return backend.durable.index;
}

beforeEach(async () => {
  machine = new SimulatedMachine();
  image = newVolume();
  await write(open(machine.start(image)), 1);
});

test.each<[string, (backend: LmdbBackend) => Promise<unknown>]>([
  ['a write in parts', backend => write(backend, 2)],
  ['a replacement', replace],
  [
    'a defragmentation beside a write',
    backend => Promise.all([backend.defragment(), write(backend, 2)]),
  ],
])(
  '%s survives a crash at any step, and a power loss at any step of the next start',
  async (_, change) => {
    const found: number[] = [];
    for (let step = 1, died = true; died; step++) {
      const volume = image.clone();
      const host = machine.start(volume);
      died = await diesDuring(host, step, () => change(open(host)));
      host.process.die();
      found.push(checkedIndex(volume.clone()));
      for (let next = 1, diedAgain = true; diedAgain; next++) {
        const copy = volume.exactCopy();
        const restarted = machine.start(copy);
        diedAgain = await diesDuring(restarted, next, async () => open(restarted));
        for (let i = 0; i < 3; i++) expect(checkedIndex(copy.clone())).toBeGreaterThan(0);
      }
    }
    expect([found[0], found.at(-1)]).toEqual([1, 2]);
  },
);

test('a new database survives a power loss, even if a crash interrupted its creation', async () => {
  const openNew = (host: SimulatedHost) => new LmdbBackend(host, '/db');
  for (let step = 1, died = true; died; step++) {
    const volume = newVolume();
    const host = machine.start(volume);
    died = await diesDuring(host, step, async () => openNew(host));
    host.process.die();
    await write(openNew(machine.start(volume)), 1);
    for (let i = 0; i < 10; i++)
      expect(openNew(machine.start(volume.clone())).durable.index).toBe(1);
  }
});

test('a power loss keeps, loses or tears transactions without a sync', async () => {
  const options = { mapBytes: 0, viewsMax: 1, isOurs: false, isDurable: false };
  image.files.writeFileSync('/data.mdb', '');
  const openRoot = (volume: SimVolume) => machine.start(volume).lmdb.open('/', options);
  const outcome = () => {
    try {
      return [...openRoot(image.clone()).tableNames()].length;
    } catch (error) {
      return (error as Error).message;
    }
  };
  const outcomes = () => new Set(Array.from({ length: 50 }, outcome));
  const root = openRoot(image);
  root.openPlainTable('table');
  expect(outcomes()).toEqual(new Set([0, 1, 'the database is damaged: a page of it is lost']));
  await root.sync();
  expect(outcomes()).toEqual(new Set([1]));
});

test.each(['full', 'failed'])(
  'a write to a %s volume is reported and undone',
  async diskProblem => {
    const backend = open(machine.start(image));
    if (diskProblem === 'full') image.fill(30_000);
    else image.failNextSync = true;
    await expect(write(backend, 2, 5000)).rejects.toMatchObject({ diskProblem });
    image.fill(null);
    expect(checkedIndex(image)).toBe(1);
  },
);

test('bit rot in records, position and journal is detected, also at the next start', () => {
  const tables = new Set<string | undefined>();
  for (let seed = 0; seed < 100; seed++) {
    const volume = image.clone();
    const where = volume.rot(new Prng(seed), '/')!;
    tables.add(where.split(' ').at(-1));
    expect(() => checkedIndex(volume), where).toThrow('the database is damaged');
    expect(() => open(machine.start(volume)), where).toThrow('the database is damaged');
  }
  expect(tables).toEqual(new Set(['header', 'undo', `table-${Table.LIVE}`]));
  expect(checkedIndex(image)).toBe(1);
});
