// The reference model of users and roles. It shares only tags and codecs with the server.

import * as userCodec from '../../../../../etcd/api/auth-codec.ts';
import type { Permission } from '../../../../../etcd/api/auth-roles.ts';
import * as roleCodec from '../../../../../etcd/api/auth-roles-codec.ts';
import { ACCOUNT_CHANGES } from '../../../../../etcd/server/access/account-changes.ts';
import { rangeOf, type TextRange } from './messages.ts';

export interface Grant extends TextRange {
  readonly read: boolean;
  readonly write: boolean;
}

interface User {
  /** Null for a user that can have no password. */
  readonly hash: string | null;
  readonly roles: readonly string[];
  /** The revision at which the password was set. */
  readonly since: number;
}

export interface AccountsModel {
  readonly isOn: boolean;
  readonly revision: number;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, readonly Grant[]>;
}

/** Returns null for a change that must be refused. */
type Change = (before: AccountsModel, request: Uint8Array) => AccountsModel | null;

const CHANGES: Record<keyof typeof ACCOUNT_CHANGES, Change> = {
  tokenSecret: before => before,
  authEnable: before =>
    before.users.get('root')?.roles.includes('root') ? { ...before, isOn: true } : null,
  authDisable: before =>
    before.isOn ? { ...before, isOn: false, revision: before.revision + 1 } : before,
  userAdd(before, request) {
    const { name, hashedPassword, options } = userCodec.decodeAuthUserAddRequest(request);
    if (name === '' || before.users.has(name)) return null;
    const hash = options?.noPassword ? null : atob(hashedPassword);
    return withUser(before, name, { hash, roles: [], since: before.revision + 1 });
  },
  userDelete(before, request) {
    const { name } = userCodec.decodeAuthUserDeleteRequest(request);
    return !before.users.has(name) || (before.isOn && name === 'root')
      ? null
      : withUser(before, name, null);
  },
  userChangePassword(before, request) {
    const { name, hashedPassword } = userCodec.decodeAuthUserChangePasswordRequest(request);
    const user = before.users.get(name);
    if (user === undefined) return null;
    const hash = user.hash === null ? null : atob(hashedPassword);
    return withUser(before, name, { ...user, hash, since: before.revision + 1 });
  },
  userGrantRole(before, request) {
    const { user: name, role } = userCodec.decodeAuthUserGrantRoleRequest(request);
    const user = before.users.get(name);
    if (user === undefined || (role !== 'root' && !before.roles.has(role))) return null;
    return user.roles.includes(role)
      ? before
      : withUser(before, name, { ...user, roles: [...user.roles, role].sort() });
  },
  userRevokeRole(before, request) {
    const { name, role } = userCodec.decodeAuthUserRevokeRoleRequest(request);
    const user = before.users.get(name);
    if (!user?.roles.includes(role) || (before.isOn && name === 'root' && role === 'root'))
      return null;
    return withUser(before, name, withoutRole(user, role));
  },
  roleAdd(before, request) {
    const { name } = roleCodec.decodeAuthRoleAddRequest(request);
    return name === '' || before.roles.has(name) ? null : withRole(before, name, []);
  },
  roleDelete(before, request) {
    const { role } = roleCodec.decodeAuthRoleDeleteRequest(request);
    if (!before.roles.has(role) || (before.isOn && role === 'root')) return null;
    const users = new Map([...before.users].map(([name, user]) => [name, withoutRole(user, role)]));
    return withRole({ ...before, users }, role, null);
  },
  roleGrantPermission(before, request) {
    const { name, perm } = roleCodec.decodeAuthRoleGrantPermissionRequest(request);
    const grants = before.roles.get(name);
    if (grants === undefined || perm === null) return null;
    return withRole(before, name, [...withoutRange(grants, rangeOf(perm)), grantOf(perm)]);
  },
  roleRevokePermission(before, request) {
    const revoked = roleCodec.decodeAuthRoleRevokePermissionRequest(request);
    const grants = before.roles.get(revoked.role) ?? [];
    const rest = withoutRange(grants, rangeOf(revoked));
    return rest.length === grants.length ? null : withRole(before, revoked.role, rest);
  },
};

export const CHANGE_BY_TAG: ReadonlyMap<number, Change> = new Map(
  Object.entries(ACCOUNT_CHANGES).map(([name, { tag }]) => [
    tag,
    CHANGES[name as keyof typeof CHANGES],
  ]),
);

export function grantOf(permission: Permission): Grant {
  return {
    ...rangeOf(permission),
    read: permission.permType !== 1,
    write: permission.permType !== 0,
  };
}

/** Returns a copy in which the key has this value, or is absent for null. */
export function withEntry<K, V>(
  map: ReadonlyMap<K, V>,
  key: K,
  value: V | null,
): ReadonlyMap<K, V> {
  const copy = new Map(map);
  if (value === null) copy.delete(key);
  else copy.set(key, value);
  return copy;
}

function withUser(before: AccountsModel, name: string, user: User | null): AccountsModel {
  return { ...before, revision: before.revision + 1, users: withEntry(before.users, name, user) };
}

function withRole(before: AccountsModel, name: string, grants: Grant[] | null): AccountsModel {
  return { ...before, revision: before.revision + 1, roles: withEntry(before.roles, name, grants) };
}

function withoutRole(user: User, role: string): User {
  return { ...user, roles: user.roles.filter(other => other !== role) };
}

function withoutRange(grants: readonly Grant[], { key, rangeEnd }: TextRange): Grant[] {
  return grants.filter(grant => grant.key !== key || grant.rangeEnd !== rangeEnd);
}
