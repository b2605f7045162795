// Manages users, roles and authentication. Once authentication is enabled, changes need a user with the root role.

import { type KeyRange, type Keys, rangeOf } from './operations.ts';
import type { Caller, CallSettings } from './rpc/caller.ts';
import { type Call, calls } from './rpc/calls.ts';

export type Access = 'read' | 'write' | 'readwrite';

/** A role's permission for a key or a range of keys. */
export interface Grant extends KeyRange {
  readonly access: Access;
}

/** Indexed by the API's permission type. */
const ACCESS: readonly Access[] = ['read', 'write', 'readwrite'];
const TEXT_FIELDS = ['name', 'user', 'role', 'password'];

/**
 * Makes the call after checking its string fields, so that an unset environment variable can't become an empty
 * password.
 */
async function checkedCall<Q extends object, A>(
  caller: Caller,
  call: Call<Q, A>,
  request: Q,
  settings?: CallSettings,
): Promise<A> {
  for (const [field, value] of Object.entries(request)) {
    if (TEXT_FIELDS.includes(field) && typeof value !== 'string')
      throw new TypeError(`the ${field} must be a string, not ${typeof value}`);
  }
  return caller.call(call, request, settings);
}

export class Users {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Adds a user. With a null password, the user can authenticate only by the common name of a client certificate. */
  async add(name: string, password: string | null, settings?: CallSettings): Promise<void> {
    const noPassword = password === null;
    const request = {
      name,
      password: noPassword ? '' : password,
      options: { noPassword },
      hashedPassword: '',
    };
    await checkedCall(this.#caller, calls.userAdd, request, settings);
  }

  async delete(name: string, settings?: CallSettings): Promise<void> {
    await checkedCall(this.#caller, calls.userDelete, { name }, settings);
  }

  /** The names of all users. */
  async list(settings?: CallSettings): Promise<string[]> {
    return (await checkedCall(this.#caller, calls.userList, {}, settings)).users;
  }

  /** Changes a user's password, and invalidates the user's tokens. */
  async setPassword(name: string, password: string, settings?: CallSettings): Promise<void> {
    await checkedCall(
      this.#caller,
      calls.userChangePassword,
      { name, password, hashedPassword: '' },
      settings,
    );
  }

  /** The names of a user's roles. */
  async roles(name: string, settings?: CallSettings): Promise<string[]> {
    return (await checkedCall(this.#caller, calls.userGet, { name }, settings)).roles;
  }

  async grant(user: string, role: string, settings?: CallSettings): Promise<void> {
    await checkedCall(this.#caller, calls.userGrantRole, { user, role }, settings);
  }

  async revoke(name: string, role: string, settings?: CallSettings): Promise<void> {
    await checkedCall(this.#caller, calls.userRevokeRole, { name, role }, settings);
  }
}

export class Roles {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  async add(name: string, settings?: CallSettings): Promise<void> {
    await checkedCall(this.#caller, calls.roleAdd, { name }, settings);
  }

  async delete(role: string, settings?: CallSettings): Promise<void> {
    await checkedCall(this.#caller, calls.roleDelete, { role }, settings);
  }

  /** The names of all roles. */
  async list(settings?: CallSettings): Promise<string[]> {
    return (await checkedCall(this.#caller, calls.roleList, {}, settings)).roles;
  }

  async grants(role: string, settings?: CallSettings): Promise<Grant[]> {
    const { perm } = await checkedCall(this.#caller, calls.roleGet, { role }, settings);
    return perm.map(({ key, rangeEnd, permType }) => ({
      key,
      rangeEnd,
      access: ACCESS[permType]!,
    }));
  }

  /** Grants a role access to the keys, replacing its previous permission for exactly these keys. */
  async grant(name: string, access: Access, keys: Keys, settings?: CallSettings): Promise<void> {
    const permType = ACCESS.indexOf(access);
    if (permType < 0)
      throw new TypeError(`access must be one of ${ACCESS.join(', ')}, not ${access}`);
    await checkedCall(
      this.#caller,
      calls.roleGrantPermission,
      { name, perm: { permType, ...rangeOf(keys) } },
      settings,
    );
  }

  /** Revokes a permission. `keys` must match those of an earlier grant(). */
  async revoke(role: string, keys: Keys, settings?: CallSettings): Promise<void> {
    await checkedCall(
      this.#caller,
      calls.roleRevokePermission,
      { role, ...rangeOf(keys) },
      settings,
    );
  }
}

export class Auth {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Enables authentication, after which every call needs a user. The user root must exist and have the root role. */
  async enable(settings?: CallSettings): Promise<void> {
    await this.#caller.call(calls.authEnable, {}, settings);
  }

  async disable(settings?: CallSettings): Promise<void> {
    await this.#caller.call(calls.authDisable, {}, settings);
  }

  /** Whether authentication is enabled. Needs etcd 3.5 or newer. */
  async isEnabled(settings?: CallSettings): Promise<boolean> {
    return (await this.#caller.call(calls.authStatus, {}, settings)).enabled;
  }
}
