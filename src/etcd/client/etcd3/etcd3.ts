import { Readable } from 'node:stream';
import type { EtcdClient } from '../client.ts';
import { Backend, type Mock, settingsOf } from './backend.ts';
import { Namespace } from './namespace.ts';
import type { CallOptions, IOptions } from './options.ts';
import {
  AUTH,
  type AuthClient,
  CLUSTER,
  type ClusterClient,
  MAINTENANCE,
  type MaintenanceClient,
} from './services.ts';
import { Role, User } from './users.ts';
import { toEtcd3 } from './wire.ts';

/** The interface of npm's etcd3 over an EtcdClient. */
export class Etcd3 extends Namespace {
  readonly auth: AuthClient;
  readonly cluster: ClusterClient;
  readonly maintenance: MaintenanceClient & { snapshot(options?: CallOptions): Promise<Readable> };

  constructor(options?: IOptions) {
    super(new Backend(options ?? {}), Buffer.alloc(0));
    this.auth = this.backend.service('Auth', AUTH);
    this.cluster = this.backend.service('Cluster', CLUSTER);
    const snapshot = async (call?: CallOptions) => Readable.from(this.#snapshot(call));
    this.maintenance = { ...this.backend.service('Maintenance', MAINTENANCE), snapshot };
  }

  /** The underlying EtcdClient, on the same connections, for migrating gradually. Not part of etcd3. */
  get native(): EtcdClient {
    return this.backend.client;
  }

  user(name: string): User {
    return new User(this.auth, name);
  }

  role(name: string): Role {
    return new Role(this.auth, name);
  }

  async getUsers(): Promise<User[]> {
    return (await this.auth.userList()).users.map(name => this.user(name));
  }

  async getRoles(): Promise<Role[]> {
    return (await this.auth.roleList()).roles.map(name => this.role(name));
  }

  /** Calls go to `mock.exec` until unmock(). Watches still go to the server. */
  mock<T extends Mock>(mock: T): T {
    this.backend.mock = mock;
    return mock;
  }

  unmock(): void {
    this.backend.mock = null;
  }

  /** Ends watches and lease renewals. Leases and locks that were not revoked remain until their TTL expires. */
  close(): void {
    this.backend.close();
  }

  async *#snapshot(options: CallOptions | undefined): AsyncGenerator<object> {
    for await (const part of this.native.snapshot(settingsOf(options))) yield toEtcd3(part);
  }
}
