// user() and role().

import { fieldsOf } from './builder.ts';
import type { CallOptions } from './options.ts';
import { type Key, Range } from './range.ts';
import type { AuthClient } from './services.ts';
import type { Permission } from './wire.ts';

export interface IPermissionResult {
  permission: keyof typeof Permission;
  range: Range;
}

export type IPermissionRequest =
  IPermissionResult | { permission: keyof typeof Permission; key: Key };

const keysOf = (grant: IPermissionRequest) => fieldsOf('key' in grant ? grant.key : grant.range);
const nameOf = (one: string | Named) => (typeof one === 'string' ? one : one.name);

abstract class Named {
  readonly name: string;
  protected readonly auth: AuthClient;

  constructor(auth: AuthClient, name: string) {
    this.auth = auth;
    this.name = name;
  }

  protected async after(change: Promise<unknown>): Promise<this> {
    await change;
    return this;
  }
}

export class Role extends Named {
  create(options?: CallOptions): Promise<this> {
    return this.after(this.auth.roleAdd({ name: this.name }, options));
  }

  delete(options?: CallOptions): Promise<this> {
    return this.after(this.auth.roleDelete({ role: this.name }, options));
  }

  async grant(
    grants: IPermissionRequest | IPermissionRequest[],
    options?: CallOptions,
  ): Promise<this> {
    for (const one of [grants].flat()) {
      const perm = { permType: one.permission, ...keysOf(one) };
      await this.auth.roleGrantPermission({ name: this.name, perm }, options);
    }
    return this;
  }

  async revoke(
    grants: IPermissionRequest | IPermissionRequest[],
    options?: CallOptions,
  ): Promise<this> {
    for (const one of [grants].flat()) {
      await this.auth.roleRevokePermission({ role: this.name, ...keysOf(one) }, options);
    }
    return this;
  }

  async permissions(options?: CallOptions): Promise<IPermissionResult[]> {
    const { perm } = await this.auth.roleGet({ role: this.name }, options);
    return perm.map(one => ({
      permission: one.permType,
      range: new Range(one.key, one.range_end),
    }));
  }

  addUser(user: string | User, options?: CallOptions): Promise<this> {
    return this.after(this.auth.userGrantRole({ user: nameOf(user), role: this.name }, options));
  }

  removeUser(user: string | User, options?: CallOptions): Promise<this> {
    return this.after(this.auth.userRevokeRole({ name: nameOf(user), role: this.name }, options));
  }
}

export class User extends Named {
  create(password: string, options?: CallOptions): Promise<this> {
    return this.after(this.auth.userAdd({ name: this.name, password }, options));
  }

  setPassword(password: string, options?: CallOptions): Promise<this> {
    return this.after(this.auth.userChangePassword({ name: this.name, password }, options));
  }

  delete(options?: CallOptions): Promise<this> {
    return this.after(this.auth.userDelete({ name: this.name }, options));
  }

  async roles(options?: CallOptions): Promise<Role[]> {
    const { roles } = await this.auth.userGet({ name: this.name }, options);
    return roles.map(name => new Role(this.auth, name));
  }

  addRole(role: string | Role, options?: CallOptions): Promise<this> {
    return this.after(this.auth.userGrantRole({ user: this.name, role: nameOf(role) }, options));
  }

  removeRole(role: string | Role, options?: CallOptions): Promise<this> {
    return this.after(this.auth.userRevokeRole({ name: this.name, role: nameOf(role) }, options));
  }
}
