// Changes the permissions in a stored role without decoding all of them, because a role may have thousands. They follow
// the role's name, sorted by key.

import { concatBytes } from '../../../core/base/bytes.ts';
import type { Permission } from '../../api/auth-roles.ts';
import { decodeRole, encodeRole } from '../../api/auth-roles-codec.ts';
import { ProtoReader } from '../../api/proto-reader.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { compareBytes, EMPTY } from '../../kv/bytes.ts';

const PERMISSION_FIELD = 2;

/** Returns the record with the permissions for `key` replaced by the result of `change`; null if that is null. */
export function withPermissionsOf(
  record: Uint8Array,
  key: Uint8Array,
  change: (permissions: Permission[]) => Permission[] | null,
): Uint8Array | null {
  const offsets = offsetsIn(record);
  const between = (from: number, to: number) =>
    decodeRole(record.subarray(offsets[from], offsets[to])).keyPermission;
  const orderAt = (i: number) => compareBytes(between(i, i + 1)[0]!.key, key);
  const from = firstWhere(offsets.length - 1, i => orderAt(i) >= 0);
  const to = firstWhere(offsets.length - 1, i => orderAt(i) > 0);
  const keyPermission = change(between(from, to));
  if (keyPermission === null) return null;
  const changed = toBytes(encodeRole, { name: EMPTY, keyPermission });
  return concatBytes([record.subarray(0, offsets[from]), changed, record.subarray(offsets[to])]);
}

/** The offset of each permission, and then that of the end. */
function offsetsIn(record: Uint8Array): number[] {
  const offsets: number[] = [];
  const reader = new ProtoReader(record);
  while (reader.position < record.length) {
    const { position } = reader;
    if (reader.next() === PERMISSION_FIELD) offsets.push(position);
    reader.skip();
  }
  offsets.push(record.length);
  return offsets;
}

/** Binary search for the first index that passes, or `count` if none does. */
function firstWhere(count: number, passes: (index: number) => boolean): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >> 1;
    if (passes(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
