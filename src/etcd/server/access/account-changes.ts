// The log commands that change users and roles. Each is a tag followed by the client's request, with its password
// hashed. The errors, and the rules for when the auth revision advances, are etcd's.

import { bytesOfBase64 } from '../../../core/base/base64.ts';
import { hexOf } from '../../../core/base/bytes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import type * as users from '../../api/auth.ts';
import * as userCodec from '../../api/auth-codec.ts';
import type * as roles from '../../api/auth-roles.ts';
import * as roleCodec from '../../api/auth-roles-codec.ts';
import { type ErrorStatus, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { compareBytes, EMPTY } from '../../kv/bytes.ts';
import { rangeBound } from '../../kv/mvcc/version-reader.ts';
import { keyField } from '../audit/audit-log.ts';
import type { Fields } from '../config/logger.ts';
import { NAME_BYTES_MAX } from '../formats/caller-header.ts';
import type { Accounts } from './accounts.ts';
import { ROOT } from './rights.ts';
import { withPermissionsOf } from './role-record.ts';

type Refusal = ErrorStatus | null;
type KeyRange = Pick<roles.Permission, 'key' | 'rangeEnd'>;

export interface AccountChange {
  /** The command's first byte. It is stored in logs and must never change. */
  readonly tag: number;
  apply(accounts: Accounts, request: Uint8Array): Refusal;
  /** Returns the request's fields for the audit log. Throws a ProtoError for a malformed request. */
  describe(request: Uint8Array): Fields;
}

function change<T>(
  tag: number,
  decode: (request: Uint8Array) => T,
  apply: (accounts: Accounts, request: T) => Refusal,
  describe: (request: T) => Fields = () => ({}),
): AccountChange {
  return {
    tag,
    apply: (accounts, request) => apply(accounts, decode(request)),
    describe: request => describe(decode(request)),
  };
}

const nameOnly = ({ name }: { name: string }): Fields => ({ name });
const rangeFields = ({ key, rangeEnd }: KeyRange): Fields => ({
  ...keyField('key', key),
  ...keyField('rangeEnd', rangeEnd),
});

export const ACCOUNT_CHANGES = {
  authEnable: change(0x90, () => null, enable),
  authDisable: change(0x91, () => null, disable),
  userAdd: change(0x92, userCodec.decodeAuthUserAddRequest, addUser, nameOnly),
  userDelete: change(0x93, userCodec.decodeAuthUserDeleteRequest, deleteUser, nameOnly),
  userChangePassword: change(
    0x94,
    userCodec.decodeAuthUserChangePasswordRequest,
    changePassword,
    nameOnly,
  ),
  userGrantRole: change(
    0x95,
    userCodec.decodeAuthUserGrantRoleRequest,
    grantRole,
    ({ user, role }) => ({ name: user, role }),
  ),
  userRevokeRole: change(
    0x96,
    userCodec.decodeAuthUserRevokeRoleRequest,
    revokeRole,
    ({ name, role }) => ({ name, role }),
  ),
  roleAdd: change(0x97, roleCodec.decodeAuthRoleAddRequest, addRole, ({ name }) => ({
    role: name,
  })),
  roleDelete: change(0x98, roleCodec.decodeAuthRoleDeleteRequest, deleteRole, ({ role }) => ({
    role,
  })),
  roleGrantPermission: change(
    0x99,
    roleCodec.decodeAuthRoleGrantPermissionRequest,
    grantPermission,
    ({ name, perm }) => ({
      role: name,
      ...(perm && { access: ['read', 'write', 'readwrite'][perm.permType], ...rangeFields(perm) }),
    }),
  ),
  roleRevokePermission: change(
    0x9a,
    roleCodec.decodeAuthRoleRevokePermissionRequest,
    revokePermission,
    request => ({ role: request.role, ...rangeFields(request) }),
  ),
  tokenSecret: change(0x9b, hexOf, storeSecret),
} as const;

function enable(accounts: Accounts): Refusal {
  const root = accounts.user(ROOT);
  if (root === null) return etcdErrors.rootUserNotFound;
  if (!root.roles.includes(ROOT)) return etcdErrors.rootRoleNotFound;
  if (!accounts.settings.isOn) accounts.set({ isOn: true });
  return null;
}

function disable(accounts: Accounts): Refusal {
  if (!accounts.settings.isOn) return null;
  accounts.set({ isOn: false, secret: '' });
  return accounts.bumpRevision();
}

/** Stores the token secret. Several members may propose one, and the first wins. */
function storeSecret(accounts: Accounts, secret: string): Refusal {
  if (accounts.settings.isOn && accounts.settings.secret === '') accounts.set({ secret });
  return null;
}

function addUser(accounts: Accounts, request: users.AuthUserAddRequest): Refusal {
  const name = utf8Of(request.name);
  if (name.length === 0) return etcdErrors.userEmpty;
  if (name.length > NAME_BYTES_MAX) return kontikiErrors.nameTooLong;
  if (accounts.user(request.name) !== null) return etcdErrors.userExists;
  const options = request.options ?? { noPassword: false };
  accounts.putUser(request.name, { name, password: EMPTY, roles: [], options });
  return changePassword(accounts, request);
}

function changePassword(
  accounts: Accounts,
  { name, hashedPassword }: users.AuthUserChangePasswordRequest,
): Refusal {
  const user = accounts.user(name);
  if (user === null) return etcdErrors.userNotFound;
  const password = user.options?.noPassword ? EMPTY : bytesOfBase64(hashedPassword);
  accounts.putUser(name, { ...user, password });
  accounts.invalidateTokens(name);
  return accounts.bumpRevision();
}

function deleteUser(accounts: Accounts, { name }: users.AuthUserDeleteRequest): Refusal {
  if (accounts.settings.isOn && name === ROOT) return etcdErrors.invalidAuthManagement;
  if (accounts.user(name) === null) return etcdErrors.userNotFound;
  accounts.putUser(name, null);
  return accounts.bumpRevision();
}

function grantRole(
  accounts: Accounts,
  { user: name, role }: users.AuthUserGrantRoleRequest,
): Refusal {
  const user = accounts.user(name);
  if (user === null) return etcdErrors.userNotFound;
  if (role !== ROOT && accounts.role(role) === null) return etcdErrors.roleNotFound;
  if (user.roles.includes(role)) return null;
  // Keep the roles sorted by bytes: etcd binary-searches this list if it restores a snapshot of this store.
  const sorted = [...user.roles, role].sort((a, b) => compareBytes(utf8Of(a), utf8Of(b)));
  accounts.putUser(name, { ...user, roles: sorted });
  return accounts.bumpRevision();
}

function revokeRole(accounts: Accounts, request: users.AuthUserRevokeRoleRequest): Refusal {
  const isRoot = request.name === ROOT && request.role === ROOT;
  if (accounts.settings.isOn && isRoot) return etcdErrors.invalidAuthManagement;
  return removeRoleFromUser(accounts, request) ?? accounts.bumpRevision();
}

function removeRoleFromUser(
  accounts: Accounts,
  { name, role }: users.AuthUserRevokeRoleRequest,
): Refusal {
  const user = accounts.user(name);
  if (user === null) return etcdErrors.userNotFound;
  if (!user.roles.includes(role)) return etcdErrors.roleNotGranted;
  accounts.putUser(name, { ...user, roles: user.roles.filter(other => other !== role) });
  return null;
}

function addRole(accounts: Accounts, { name }: roles.AuthRoleAddRequest): Refusal {
  if (name === '') return etcdErrors.roleEmpty;
  if (utf8Of(name).length > NAME_BYTES_MAX) return kontikiErrors.nameTooLong;
  if (accounts.role(name) !== null) return etcdErrors.roleExists;
  accounts.putRole(name, { name: utf8Of(name), keyPermission: [] });
  return accounts.bumpRevision();
}

function deleteRole(accounts: Accounts, { role }: roles.AuthRoleDeleteRequest): Refusal {
  if (accounts.settings.isOn && role === ROOT) return etcdErrors.invalidAuthManagement;
  if (accounts.role(role) === null) return etcdErrors.roleNotFound;
  accounts.putRole(role, null);
  for (const name of accounts.userNames()) removeRoleFromUser(accounts, { name, role });
  return accounts.bumpRevision();
}

function grantPermission(
  accounts: Accounts,
  { name, perm }: roles.AuthRoleGrantPermissionRequest,
): Refusal {
  if (perm === null) return etcdErrors.permissionNotGiven;
  if (!isRange(perm)) return etcdErrors.invalidAuthManagement;
  return changePermissions(accounts, name, perm.key, permissions => {
    const all = permissions.map(other => (isSameRange(other, perm) ? perm : other));
    return all.includes(perm) ? all : [...all, perm];
  });
}

function revokePermission(
  accounts: Accounts,
  request: roles.AuthRoleRevokePermissionRequest,
): Refusal {
  return changePermissions(accounts, request.role, request.key, permissions => {
    const rest = permissions.filter(other => !isSameRange(other, request));
    return rest.length === permissions.length ? null : rest;
  });
}

/** `change` gets the role's permissions that begin at `key`. It returns null if the one to revoke is missing. */
function changePermissions(
  accounts: Accounts,
  role: string,
  key: Uint8Array,
  change: (permissions: roles.Permission[]) => roles.Permission[] | null,
): Refusal {
  const record = accounts.roleRecord(role);
  if (record === undefined) return etcdErrors.roleNotFound;
  const changed = withPermissionsOf(record, key, change);
  if (changed === null) return etcdErrors.permissionNotGranted;
  accounts.putRoleRecord(role, changed);
  return accounts.bumpRevision();
}

function isRange({ key, rangeEnd }: KeyRange): boolean {
  const to = rangeBound(key, rangeEnd);
  return key.length > 0 && (to === null || compareBytes(key, to) < 0);
}

function isSameRange(a: KeyRange, b: KeyRange): boolean {
  return compareBytes(a.key, b.key) === 0 && compareBytes(a.rangeEnd, b.rangeEnd) === 0;
}
