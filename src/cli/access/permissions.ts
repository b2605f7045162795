// The permissions of roles: their key ranges from the command line, and their output.

import type { Grant } from '../../etcd/client/access.ts';
import { type KeyRange, keyRange, prefixRange, rangeOf } from '../../etcd/client/operations.ts';
import { usageError } from '../terminal/report.ts';
import { asLines } from '../terminal/result.ts';
import { formatTable, printable, printableBytes } from '../terminal/table.ts';
import { utf8OrNull } from '../terminal/values.ts';

export interface RangeFlags {
  readonly prefix: boolean;
  readonly fromKey: boolean;
}

export interface Role {
  readonly name: string;
  readonly grants: readonly Grant[];
}

export function parseRange(
  { prefix, fromKey }: RangeFlags,
  key: string,
  end: string | undefined,
): KeyRange {
  if ([prefix, fromKey, end !== undefined].filter(Boolean).length > 1)
    throw usageError('Give only one of END, --prefix and --from-key.');
  if (prefix) return prefixRange(key);
  // The smallest key is a zero byte.
  if (fromKey || end) return keyRange(key || '\0', end);
  if (key === '') throw usageError('The key is empty.', ["--prefix ''     means all keys"]);
  return rangeOf(key);
}

export function isEmptyRange({ key, rangeEnd }: KeyRange): boolean {
  return rangeEnd.length > 0 && !isZero(rangeEnd) && Buffer.compare(key, rangeEnd) >= 0;
}

export function describeRange({ key, rangeEnd }: KeyRange): string {
  const start = printableBytes(key);
  if (rangeEnd.length === 0) return `key ${start}`;
  if (isZero(rangeEnd)) return key.length === 0 || isZero(key) ? 'all keys' : `from key ${start}`;
  if (Buffer.compare(prefixRange(key).rangeEnd, rangeEnd) === 0) return `prefix ${start}`;
  return `range [${start}, ${printableBytes(rangeEnd)})`;
}

function isZero(bytes: Uint8Array): boolean {
  return bytes.length === 1 && bytes[0] === 0;
}

export function jsonRange({
  key,
  rangeEnd,
}: KeyRange): Record<keyof KeyRange | 'encoding', string> {
  const encoding = utf8OrNull(key) === null || utf8OrNull(rangeEnd) === null ? 'base64' : 'utf8';
  const encode = (bytes: Uint8Array) => Buffer.from(bytes).toString(encoding);
  return { key: encode(key), rangeEnd: encode(rangeEnd), encoding };
}

export function jsonPermissions(roles: readonly Role[]): object[] {
  return roles.flatMap(({ name, grants }) =>
    grants.map(grant => ({ role: name, access: grant.access, ...jsonRange(grant) })),
  );
}

export function formatPermissions(roles: readonly Role[]): { plain: string; table: string } {
  const rows = roles.flatMap(({ name, grants }) =>
    grants.length === 0
      ? [[printable(name), 'none', 'no keys']]
      : grants.map(grant => [printable(name), grant.access, describeRange(grant)]),
  );
  return {
    plain: asLines(rows.map(row => row.join('\t'))),
    table: formatTable(['ROLE', 'ACCESS', 'KEYS'], rows),
  };
}
