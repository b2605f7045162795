import { expect, test } from 'vitest';
import {
  append,
  apply,
  bytes,
  EVERYTHING,
  put,
  remove,
  text,
} from '../../../../test/support/kv-commands.ts';
import { decodeKeyValue } from '../../api/common-codec.ts';
import { etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { emptyRangeRequest } from '../../api/kv-codec.ts';
import type { RangeResult } from '../../api/results.ts';
import { MemoryBackend } from '../backend/memory.ts';
import { KvMachine } from '../kv-machine.ts';
import { REWRITTEN_BYTES_MAX } from './append.ts';

function valueAt(machine: KvMachine, key: string, revision = 0) {
  const request = { ...emptyRangeRequest(), key: bytes(key), revision };
  const [found] = (machine.range(request) as RangeResult).encodedKvs;
  return found === undefined ? null : text(decodeKeyValue(found).value);
}

test('an append begins a key or goes on with it, and each has a revision of its own', () => {
  const machine = new KvMachine(new MemoryBackend());
  expect(apply(machine, append('k', 'ab'), append('k', 'c'), append('k', ''))).toEqual([
    { revision: 2, length: 2 },
    { revision: 3, length: 3 },
    { revision: 4, length: 3 },
  ]);
  expect([2, 3, 4].map(revision => valueAt(machine, 'k', revision))).toEqual(['ab', 'abc', 'abc']);
  apply(machine, remove('k'), append('k', 'new'));
  expect(valueAt(machine, 'k')).toBe('new');
});

test('a value that is too long to be written anew for each append, or no key, is refused and changes nothing', () => {
  const machine = new KvMachine(new MemoryBackend());
  apply(machine, put('k', 'x'.repeat(REWRITTEN_BYTES_MAX)));
  const length = REWRITTEN_BYTES_MAX + 2;
  expect(apply(machine, append('k', 'yz'))).toEqual([{ revision: 3, length }]);
  const refused = [kontikiErrors.tooLongToAppend, etcdErrors.emptyKey];
  expect(apply(machine, append('k', 'a'), append('', 'a'))).toEqual(refused);
  expect(machine.store.revision).toBe(3);
  const all = machine.range({ ...emptyRangeRequest(), ...EVERYTHING, countOnly: true });
  expect(all).toMatchObject({ count: 1 });
});
