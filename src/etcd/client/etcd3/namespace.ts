// The key-value calls of the etcd3 adapter, for all keys or for those under a prefix.

import type { Backend } from './backend.ts';
import { Election } from './election.ts';
import { type ILeaseOptions, Lease } from './lease.ts';
import { Lock } from './lock.ts';
import { type Key, type Rangable, Range } from './range.ts';
import { MultiRangeBuilder, SingleRangeBuilder } from './reads.ts';
import { KV, type KVClient, LEASE, type LeaseClient } from './services.ts';
import { type ISTMOptions, SoftwareTransaction } from './stm.ts';
import { WatchBuilder } from './watcher.ts';
import { bufferOf } from './wire.ts';
import { ComparatorBuilder, type Condition, DeleteBuilder, PutBuilder } from './writes.ts';

export class Namespace {
  readonly prefix: Buffer;
  /** The raw KV service. It does not add the namespace's prefix to keys. */
  readonly kv: KVClient;
  readonly leaseClient: LeaseClient;
  /** @internal */
  readonly backend: Backend;

  protected constructor(backend: Backend, prefix: Buffer) {
    this.backend = backend;
    this.prefix = prefix;
    this.kv = backend.service('KV', KV);
    this.leaseClient = backend.service('Lease', LEASE);
  }

  get(key: Key): SingleRangeBuilder {
    return new SingleRangeBuilder(this, { key: bufferOf(key), limit: 1 });
  }

  getAll(): MultiRangeBuilder {
    return new MultiRangeBuilder(this, {}).all();
  }

  put(key: Key): PutBuilder {
    return new PutBuilder(this, { key: bufferOf(key) });
  }

  delete(): DeleteBuilder {
    return new DeleteBuilder(this, {});
  }

  if(...condition: Condition): ComparatorBuilder {
    return new ComparatorBuilder(this).and(...condition);
  }

  stm(options: Partial<ISTMOptions> = {}): SoftwareTransaction {
    return new SoftwareTransaction(this, options);
  }

  watch(): WatchBuilder {
    return new WatchBuilder(this.backend.client.namespace(this.prefix));
  }

  lease(seconds: number, options: ILeaseOptions = {}): Lease {
    return new Lease(this, seconds, options);
  }

  lock(key: Key): Lock {
    return new Lock(this, key);
  }

  election(name: string, seconds?: number): Election {
    return new Election(this, name, seconds);
  }

  range(keys: Rangable): Range {
    return Range.from(keys);
  }

  namespace(prefix: Key): Namespace {
    return new Namespace(this.backend, Buffer.concat([this.prefix, bufferOf(prefix)]));
  }
}
