// The cluster's users, roles and authentication settings. This is replicated state: only log commands change it.

import type { User } from '../../api/auth.ts';
import { decodeUser, encodeUser } from '../../api/auth-codec.ts';
import type { Role } from '../../api/auth-roles.ts';
import { decodeRole, encodeRole } from '../../api/auth-roles-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import type { Backend } from '../../kv/backend/backend.ts';
import {
  ROLE,
  readJson,
  readRecord,
  recordNames,
  USER,
  writeJson,
  writeRecord,
} from './records.ts';
import { type Rights, rightsFrom } from './rights.ts';

export interface AccountSettings {
  isOn: boolean;
  /** etcd's authRevision: it counts the changes of users and roles. */
  revision: number;
  /**
   * Signs simple tokens and binds sessions to users. Empty until first needed, and after authentication is disabled.
   */
  secret: string;
}

export const SETTINGS = 'settings';
export const INITIAL_SETTINGS: Readonly<AccountSettings> = { isOn: false, revision: 1, secret: '' };

export class Accounts {
  /** Replaced on every change, so a cached permission check is valid as long as this is the same object. */
  settings: Readonly<AccountSettings> = INITIAL_SETTINGS;
  /** Called on every change, while a batch is being applied. */
  onChange: (() => void) | null = null;
  readonly #backend: Backend;
  readonly #rights = new Map<string, Rights>();

  constructor(backend: Backend) {
    this.#backend = backend;
    this.reload();
  }

  reload(): void {
    this.settings = { ...readJson(this.#backend, SETTINGS, INITIAL_SETTINGS) };
    this.#rights.clear();
    this.onChange?.();
  }

  set(settings: Partial<AccountSettings>): void {
    writeJson(this.#backend, SETTINGS, { ...this.settings, ...settings });
    this.reload();
  }

  /** Increments the auth revision, which completes a change of users or roles. */
  bumpRevision(): null {
    this.set({ revision: this.settings.revision + 1 });
    return null;
  }

  userNames(): string[] {
    return recordNames(this.#backend, USER);
  }

  roleNames(): string[] {
    return recordNames(this.#backend, ROLE);
  }

  user(name: string): User | null {
    const bytes = readRecord(this.#backend, USER + name);
    return bytes === undefined ? null : decodeUser(bytes);
  }

  role(name: string): Role | null {
    const bytes = this.roleRecord(name);
    return bytes === undefined ? null : decodeRole(bytes);
  }

  roleRecord(name: string): Uint8Array | undefined {
    return readRecord(this.#backend, ROLE + name);
  }

  putUser(name: string, user: User | null): void {
    writeRecord(this.#backend, USER + name, user && toBytes(encodeUser, user));
    if (user === null) writeJson(this.#backend, `since:${name}`, null);
  }

  putRole(name: string, role: Role | null): void {
    this.putRoleRecord(name, role && toBytes(encodeRole, role));
  }

  putRoleRecord(name: string, record: Uint8Array | null): void {
    writeRecord(this.#backend, ROLE + name, record);
  }

  /** Invalidates the user's existing tokens, as part of the change in progress. */
  invalidateTokens(name: string): void {
    writeJson(this.#backend, `since:${name}`, this.settings.revision + 1);
  }

  rightsOf(user: string): Rights {
    return this.#rights.get(user) ?? this.#loadRights(user);
  }

  #loadRights(user: string): Rights {
    const roles = this.user(user)?.roles;
    if (roles === undefined) return rightsFrom({ user, roles: [], since: Infinity }, []);
    const since = readJson(this.#backend, `since:${user}`, 0);
    const permissions = roles.flatMap(role => this.role(role)?.keyPermission ?? []);
    const rights = rightsFrom({ user, roles, since }, permissions);
    this.#rights.set(user, rights);
    return rights;
  }
}
