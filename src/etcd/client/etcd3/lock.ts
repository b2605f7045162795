// lock(): one empty key attached to the holder's lease, as in etcd3, so that it excludes processes that use either
// client.

import { EtcdLockFailedError } from './errors.ts';
import type { Lease } from './lease.ts';
import type { Namespace } from './namespace.ts';
import type { CallOptions } from './options.ts';
import type { Key } from './range.ts';
import { bufferOf } from './wire.ts';

export class Lock {
  readonly #space: Namespace;
  readonly #key: Buffer;
  #seconds = 30;
  #options: CallOptions | undefined;
  #lease: Lease | null = null;

  constructor(space: Namespace, key: Key) {
    this.#space = space;
    this.#key = bufferOf(key);
  }

  /** How long the lock stays after its process has died. Default 30 s. */
  ttl(seconds: number): this {
    if (this.#lease?.revoked() === false) throw new Error('ttl() must come before acquire()');
    this.#seconds = seconds;
    return this;
  }

  options(options: CallOptions): this {
    this.#options = options;
    return this;
  }

  /** Does not wait: rejects with an EtcdLockFailedError when the lock is held. */
  async acquire(): Promise<this> {
    const lease = this.#space.lease(this.#seconds, this.#options);
    // A second acquire() that fails must not make release() forget the lease of the first.
    if (this.#lease?.revoked() !== false) this.#lease = lease;
    try {
      await this.#take(await lease.grant());
    } catch (error) {
      await lease.revoke(this.#options).catch(() => {}); // it ends with its time
      throw error;
    }
    this.#lease = lease;
    return this;
  }

  async leaseId(): Promise<string | null> {
    return this.#lease?.grant() ?? null;
  }

  release(): Promise<void> {
    if (this.#lease === null) throw new Error('release() must come after acquire()');
    return this.#lease.revoke();
  }

  /** Holds the lock while `work` runs. */
  async do<T>(work: () => T | Promise<T>): Promise<T> {
    await this.acquire();
    try {
      return await work();
    } finally {
      await this.release();
    }
  }

  async #take(lease: string): Promise<void> {
    const space = this.#space;
    const key = this.#key;
    const free = space.if(key, 'Create', '==', 0).options(this.#options);
    const { succeeded, responses } = await free
      .then(space.put(key).lease(lease))
      .else(space.get(key))
      .commit();
    // A transaction that was sent twice finds the key of its first attempt.
    if (succeeded || responses[0]?.response_range.kvs[0]?.lease === lease) return;
    throw new EtcdLockFailedError(`Failed to acquire a lock on ${key}`);
  }
}
