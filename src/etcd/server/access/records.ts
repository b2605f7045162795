// Users, roles and alarms as they are stored: named records in the table META, so they reach the disk and
// other members together with the keys. Users and roles have the bytes that etcd's snapshots have.
//
//     a:settings  a:user:NAME  a:since:NAME  a:role:NAME  a:alarms

import { textOf } from '../../../core/base/bytes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import { type Backend, Table, type View } from '../../kv/backend/backend.ts';
import { copyOf, prefixEnd } from '../../kv/bytes.ts';

export const USER = 'user:';
export const ROLE = 'role:';

export function recordKey(name: string): Uint8Array {
  return new TextEncoder().encode(`a:${name}`);
}

export function readRecord(view: View, name: string): Uint8Array | undefined {
  return view.get(Table.META, recordKey(name));
}

/** Writes a record, or removes it if `value` is null. */
export function writeRecord(backend: Backend, name: string, value: Uint8Array | null): void {
  const key = recordKey(name);
  const isThere = backend.peek(Table.META, key) !== undefined;
  if (value !== null) backend.put(Table.META, key, copyOf(value), !isThere);
  else if (isThere) backend.remove(Table.META, key);
}

export function readJson<T>(view: View, name: string, otherwise: T): T {
  const bytes = readRecord(view, name);
  return bytes === undefined ? otherwise : JSON.parse(textOf(bytes));
}

export function writeJson(backend: Backend, name: string, value: unknown): void {
  writeRecord(backend, name, value === null ? null : utf8Of(JSON.stringify(value)));
}

/** Lists the names of the records with this prefix, without the prefix, in byte order. */
export function recordNames(view: View, prefix: string): string[] {
  const from = recordKey(prefix);
  const names: string[] = [];
  const cursor = view.scan(Table.META, from, prefixEnd(from));
  while (cursor.next()) names.push(textOf(cursor.key.subarray(from.length)));
  cursor.close();
  return names;
}
