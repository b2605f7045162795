import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { Permission } from '../../api/auth-roles.ts';
import { encodeRole } from '../../api/auth-roles-codec.ts';
import { ProtoReader } from '../../api/proto-reader.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { compareBytes, EMPTY } from '../../kv/bytes.ts';
import { withPermissionsOf } from './role-record.ts';

const name = Buffer.from('role');
const recordOf = (all: Permission[]) =>
  toBytes(encodeRole, { name, keyPermission: all.toSorted((a, b) => compareBytes(a.key, b.key)) });

test('a changed role has the bytes that earlier releases store for it', async () => {
  const key = fc.uint8Array({ minLength: 1, maxLength: 2, max: 2 });
  const permission = fc.record({ permType: fc.nat(2), key, rangeEnd: fc.uint8Array() });
  const property = fc.property(fc.array(permission), permission, (all, added) => {
    const record = recordOf(all as Permission[]);
    const granted = withPermissionsOf(record, added.key, same => [...same, added as Permission]);
    expect([...granted!]).toEqual([...recordOf([...all, added] as Permission[])]);
    const others = all.filter(other => compareBytes(other.key, added.key) !== 0);
    expect([...withPermissionsOf(record, added.key, () => [])!]).toEqual([
      ...recordOf(others as Permission[]),
    ]);
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test('a change decodes only a few of many permissions', () => {
  const permission = (i: number) => ({ permType: 0, key: Buffer.from(`${i}`), rangeEnd: EMPTY });
  const record = recordOf(Array.from({ length: 5000 }, (_, i) => permission(i) as Permission));
  const reads = vi.spyOn(ProtoReader.prototype, 'bytes');
  withPermissionsOf(record, Buffer.from('2500'), () => []);
  expect(reads.mock.calls.length).toBeLessThan(50);
  reads.mockRestore();
});
