// Users and roles in etcd's snapshots. The token secret is omitted, so that a backup can't be used to forge tokens.
//
//     auth        authEnabled -> one byte; authRevision -> eight, big-endian
//     authUsers   name -> User
//     authRoles   name -> Role

import { textOf, viewOf } from '../../../core/base/bytes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import { decodeUser } from '../../api/auth-codec.ts';
import { decodeRole } from '../../api/auth-roles-codec.ts';
import type { Backend, View } from '../../kv/backend/backend.ts';
import { Accounts, INITIAL_SETTINGS, SETTINGS } from '../access/accounts.ts';
import { ROLE, readJson, readRecord, recordNames, USER } from '../access/records.ts';
import { ROOT } from '../access/rights.ts';
import { type BoltEntry, damaged, SnapshotError } from './bolt-format.ts';
import type { BoltReader } from './bolt-reader.ts';
import type { Buckets } from './bolt-writer.ts';

const REVISION_BYTES = 8;

export function accountBuckets(view: View): Buckets {
  const { isOn, revision } = readJson(view, SETTINGS, INITIAL_SETTINGS);
  if (!isOn && revision === INITIAL_SETTINGS.revision) return {};
  const value = new Uint8Array(REVISION_BYTES);
  viewOf(value).setBigUint64(0, BigInt(revision));
  const enabled = { key: utf8Of('authEnabled'), value: Uint8Array.of(Number(isOn)) };
  return {
    auth: () => [[enabled, { key: utf8Of('authRevision'), value }]],
    authUsers: () => entriesOf(view, USER),
    authRoles: () => entriesOf(view, ROLE),
  };
}

function* entriesOf(view: View, prefix: string): Generator<BoltEntry[]> {
  for (const name of recordNames(view, prefix))
    yield [{ key: utf8Of(name), value: readRecord(view, prefix + name)! }];
}

export function hasPermissions(bolt: BoltReader): boolean {
  return bolt.get('auth', 'authEnabled')?.[0] === 1;
}

export function copyAccounts(bolt: BoltReader, backend: Backend): void {
  const accounts = new Accounts(backend);
  for (const { key, value } of bolt.entries('authUsers'))
    accounts.putUser(textOf(key), decodeUser(value));
  for (const { key, value } of bolt.entries('authRoles'))
    accounts.putRole(textOf(key), decodeRole(value));
  accounts.set({ isOn: hasPermissions(bolt), revision: revisionOf(bolt) });
  if (!accounts.settings.isOn || accounts.rightsOf(ROOT).isRoot) return;
  throw new SnapshotError(
    'has permissions switched on and no user root: --drop-permissions restores it without them',
  );
}

function revisionOf(bolt: BoltReader): number {
  const bytes = bolt.get('auth', 'authRevision') ?? new Uint8Array(REVISION_BYTES);
  const revision =
    bytes.length === REVISION_BYTES ? Number(viewOf(bytes).getBigUint64(0)) : Number.NaN;
  if (!Number.isSafeInteger(revision))
    throw damaged('the revision of users and roles is malformed');
  return Math.max(INITIAL_SETTINGS.revision, revision);
}
