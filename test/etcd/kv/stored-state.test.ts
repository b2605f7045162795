// What the store writes and reads back: its counters, and a history that is imported from a backup.

import { expect, test, vi } from 'vitest';
import { decodeKeyValue } from '../../../src/etcd/api/common-codec.ts';
import { emptyRangeRequest } from '../../../src/etcd/api/kv-codec.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { RecordWriter } from '../../../src/etcd/kv/bytes.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import type { RangeJob } from '../../../src/etcd/kv/mvcc/range.ts';
import { StoreImport } from '../../../src/etcd/kv/mvcc/store-import.ts';
import { decodeState, encodeState, initialState } from '../../../src/etcd/kv/mvcc/store-state.ts';
import { apply, EVERYTHING, put } from '../../support/kv-commands.ts';
import { encoded, Generator } from './store-commands.ts';
import { decoded, fromLatin1, Model } from './store-model.ts';

test.each([0, 127, 128, 2 ** 31, 2 ** 35 + 1, Number.MAX_SAFE_INTEGER - 9])(
  'counters from %i on are read as they were written',
  from => {
    const large = {
      revision: from + 1,
      compactRevision: from,
      sweptRevision: from + 2,
      deadCount: from + 3,
      sweptTo: { main: from + 4, sub: from + 5 },
    };
    for (const state of [initialState(), large])
      expect(decodeState(encodeState(state, new RecordWriter()))).toEqual(state);
  },
);

test.each([1, 2])('an imported history answers and continues as its model does, seed %i', seed => {
  const model = new Model();
  const random = new Generator(seed, model);
  for (let i = 0; i < 200; i++) model.apply(random.command());
  const backend = new MemoryBackend();
  const target = new StoreImport(backend);
  for (const id of model.leases) target.leases.grant(id, 60);
  for (const [i, { revision: main, key, kv }] of model.versions.entries()) {
    const sub = i - model.versions.findIndex(({ revision }) => revision === main);
    target.add({
      revision: { main, sub },
      kv: kv ?? { ...decodeKeyValue(new Uint8Array()), key: fromLatin1(key), modRevision: main },
    });
  }
  target.finish({ revision: model.revision, compactRevision: model.compacted });
  backend.commit({ term: 1, index: 1 });
  const machine = new KvMachine(backend);
  for (let i = 0; i < 100; i++) {
    const range = random.range();
    const command = random.command();
    expect(decoded(machine.range(range))).toEqual(model.range(range));
    expect(decoded(apply(machine, encoded(command))[0])).toEqual(model.apply(command));
  }
});

test.each(['finished', 'abandoned'])(
  'a range that is %s releases the state that it has pinned',
  end => {
    const machine = new KvMachine(new MemoryBackend());
    apply(machine, put('a'), put('b'), put('c'));
    const pin = vi.spyOn(machine.store, 'pin');
    const job = machine.startRange({ ...emptyRangeRequest(), ...EVERYTHING }) as RangeJob;
    job.step(1);
    job.step(1);
    const release = vi.spyOn(pin.mock.results[0]!.value, 'release');
    if (end === 'finished') job.step(Infinity);
    else job.abandon();
    expect([pin.mock.calls.length, release.mock.calls.length]).toEqual([1, 1]);
  },
);
