// A user's effective rights: the permissions of all its roles, merged into key ranges.

import { type Permission, PermissionType } from '../../api/auth-roles.ts';
import { Table, type View } from '../../kv/backend/backend.ts';
import { compareBytes, EMPTY, prefixEnd } from '../../kv/bytes.ts';
import { leaseKey, readLeaseKey } from '../../kv/mvcc/record.ts';
import { rangeBound } from '../../kv/mvcc/version-reader.ts';

/** The name of the user that must exist to enable authentication, and of the role that may do everything. */
export const ROOT = 'root';
export const EVERYTHING: Permission = {
  permType: PermissionType.READWRITE,
  key: EMPTY,
  rangeEnd: Uint8Array.of(0),
};

interface Range {
  readonly from: Uint8Array;
  /** The exclusive end, or null if the range is unbounded. */
  to: Uint8Array | null;
}

class KeyRanges {
  /** Sorted, disjoint and not adjacent. */
  readonly #ranges: Range[] = [];

  constructor(permissions: readonly Permission[]) {
    for (const { key, rangeEnd } of permissions.toSorted((a, b) => compareBytes(a.key, b.key))) {
      const last = this.#ranges.at(-1);
      const to = rangeBound(key, rangeEnd);
      if (last === undefined || !reaches(last, key)) this.#ranges.push({ from: key, to });
      else if (!reaches(last, to)) last.to = to;
    }
  }

  /** Whether the key or range is covered. `rangeEnd` has the same meaning as in a request. */
  has(key: Uint8Array, rangeEnd: Uint8Array = EMPTY): boolean {
    const range = this.#rangeContaining(key);
    return range !== null && (rangeEnd.length === 0 || reaches(range, rangeBound(key, rangeEnd)));
  }

  /** Whether the key in `bytes[start, end)` is covered. */
  hasAt(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#rangeContaining(bytes, start, end) !== null;
  }

  /** The covered parts of `[from, to)`, in order. */
  *rangesWithin(from: Uint8Array, to: Uint8Array | null): Iterable<Readonly<Range>> {
    for (const range of this.#ranges) {
      if (to !== null && compareBytes(range.from, to) >= 0) return;
      const start = compareBytes(range.from, from) > 0 ? range.from : from;
      const end = reaches(range, to) ? to : range.to;
      if (end === null || compareBytes(start, end) < 0) yield { from: start, to: end };
    }
  }

  /** Whether all keys of the lease are covered. Reads one key per range, however many keys the lease has. */
  hasKeysOf(lease: bigint, view: View): boolean {
    if (lease === 0n || this.#rangeContaining(EMPTY)?.to === null) return true;
    for (let from: Uint8Array | null = EMPTY; from !== null;) {
      const key = firstKeyOf(lease, from, view);
      if (key === null) break;
      const range = this.#rangeContaining(key);
      if (range === null) return false;
      from = range.to;
    }
    return true;
  }

  #rangeContaining(bytes: Uint8Array, start = 0, end = bytes.length): Range | null {
    let low = 0;
    for (let high = this.#ranges.length; low < high;) {
      const middle = (low + high) >> 1;
      if (!isAbove(this.#ranges[middle]!.from, bytes, start, end)) low = middle + 1;
      else high = middle;
    }
    if (low === 0) return null;
    const range = this.#ranges[low - 1]!;
    return range.to === null || isAbove(range.to, bytes, start, end) ? range : null;
  }
}

function isAbove(bound: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  const length = Math.min(bound.length, end - start);
  for (let i = 0; i < length; i++)
    if (bound[i] !== bytes[start + i]) return bound[i]! > bytes[start + i]!;
  return bound.length > length;
}

function reaches({ to }: Range, end: Uint8Array | null): boolean {
  return to === null || (end !== null && compareBytes(end, to) <= 0);
}

function firstKeyOf(lease: bigint, from: Uint8Array, view: View): Uint8Array | null {
  const cursor = view.scan(Table.ATTACHED, leaseKey(lease, from), prefixEnd(leaseKey(lease)));
  const key = cursor.next() ? readLeaseKey(Uint8Array.from(cursor.key)).key : null;
  cursor.close();
  return key;
}

interface UserInfo {
  readonly user: string;
  readonly roles: readonly string[];
  /** The auth revision of the last password change. Tokens from earlier revisions are invalid. */
  readonly since: number;
}

export interface Rights extends UserInfo {
  readonly isRoot: boolean;
  readonly read: KeyRanges;
  readonly write: KeyRanges;
}

export function rightsFrom(info: UserInfo, permissions: readonly Permission[]): Rights {
  const isRoot = info.roles.includes(ROOT);
  const all = isRoot ? [EVERYTHING] : permissions;
  const rangesFor = (type: PermissionType): KeyRanges =>
    new KeyRanges(
      all.filter(({ permType }) => permType === type || permType === PermissionType.READWRITE),
    );
  return {
    ...info,
    isRoot,
    read: rangesFor(PermissionType.READ),
    write: rangesFor(PermissionType.WRITE),
  };
}
