// lease(): granted at once, and renewed until it is revoked, released or lost.

import { EventEmitter } from 'node:events';
import { onAbort } from '../../../core/base/abort.ts';
import type { Timer } from '../../../core/base/clock.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { pause } from '../pause.ts';
import type { CallSettings } from '../rpc/caller.ts';
import { settingsOf } from './backend.ts';
import { emitIsolated } from './emit.ts';
import { EtcdLeaseInvalidError } from './errors.ts';
import type { ILeaseKeepAliveResponse } from './messages.ts';
import type { Namespace } from './namespace.ts';
import type { CallOptions } from './options.ts';
import type { Key } from './range.ts';
import type { KVClient } from './services.ts';
import { translated } from './translate-error.ts';
import { bufferOf } from './wire.ts';
import { PutBuilder } from './writes.ts';

export const LeaseState = { Pending: 0, Alive: 1, Revoked: 2 } as const;
export type LeaseState = (typeof LeaseState)[keyof typeof LeaseState];

export interface ILeaseOptions extends CallOptions {
  /** False: only keepaliveOnce() renews it. Default true. */
  autoKeepAlive?: boolean;
}

interface LeaseEvents {
  lost: [error: Error];
  keepaliveEstablished: [];
  keepaliveFired: [];
  keepaliveSucceeded: [response: ILeaseKeepAliveResponse];
  keepaliveFailed: [error: Error];
}

const RETRY_MS = 100;

export class Lease extends EventEmitter<LeaseEvents> {
  readonly #space: Namespace;
  readonly #id: Promise<string>;
  readonly #over = new AbortController();
  readonly #lostAfterTtls: number;
  #isGranted = false;
  #expiry: Timer | null = null;

  /**
   * @param lostAfterTtls The number of TTLs without a renewal after which the lease counts as lost. The default exceeds
   * 1 because a new leader restarts every lease's TTL.
   */
  constructor(space: Namespace, seconds: number, options: ILeaseOptions, lostAfterTtls = 2) {
    super();
    if (!(seconds >= 1))
      throw new RangeError(`a lease's TTL must be at least 1 second, not ${seconds}`);
    this.#space = space;
    this.#lostAfterTtls = lostAfterTtls;
    this.#id = this.#begin(seconds, options);
    this.#id.catch(error => this.#lose(error));
  }

  get state(): LeaseState {
    if (this.revoked()) return LeaseState.Revoked;
    return this.#isGranted ? LeaseState.Alive : LeaseState.Pending;
  }

  /** Resolves to the lease's id. */
  grant(): Promise<string> {
    return this.#id;
  }

  /** Puts a key that is attached to the lease. */
  put(key: Key): PutBuilder {
    const { kv, prefix } = this.#space;
    const put: KVClient['put'] = (...call) =>
      kv.put(...call).catch(error => {
        if (error instanceof EtcdLeaseInvalidError) this.#lose(error);
        throw error;
      });
    return new PutBuilder({ prefix, kv: { ...kv, put } }, { key: bufferOf(key) }).lease(this.#id);
  }

  keepaliveOnce(options?: CallOptions): Promise<ILeaseKeepAliveResponse> {
    return this.#renew(settingsOf(options));
  }

  /** Stops renewing the lease. Its keys remain until the TTL expires. */
  release(): void {
    this.#expiry?.cancel();
    this.#over.abort();
  }

  /** Revokes the lease, which deletes its keys. */
  async revoke(options?: CallOptions): Promise<void> {
    this.release();
    const ID = await this.#id.catch(() => null);
    if (ID === null) return;
    await this.#space.leaseClient
      .leaseRevoke({ ID }, { ...options, repeat: 'always' })
      .catch(error => {
        if (!(error instanceof EtcdLeaseInvalidError)) throw error;
      });
  }

  revoked(): boolean {
    return this.#over.signal.aborted;
  }

  async #begin(seconds: number, { autoKeepAlive, ...options }: ILeaseOptions): Promise<string> {
    const { ID, TTL } = await this.#space.leaseClient.leaseGrant({ TTL: seconds }, options);
    this.#isGranted = true;
    if (autoKeepAlive !== false && this.#space.backend.mock === null)
      void this.#keepAlive(Number(TTL) * 1000);
    return ID;
  }

  async #keepAlive(ttlMs: number): Promise<void> {
    const forget = onAbort(this.#space.backend.closed, () => this.release());
    this.#expireAfter(performance.now(), ttlMs);
    for (let worked = false; !this.revoked();) {
      worked = await this.#renewOnce(ttlMs, worked);
      await pause(worked ? ttlMs / 3 : RETRY_MS, this.#over.signal);
    }
    forget();
  }

  async #renewOnce(ttlMs: number, workedBefore: boolean): Promise<boolean> {
    const askedAt = performance.now();
    emitIsolated(() => this.emit('keepaliveFired'));
    try {
      const response = await this.#renew({ deadlineMs: 0 });
      this.#expireAfter(askedAt, ttlMs);
      if (!workedBefore) emitIsolated(() => this.emit('keepaliveEstablished'));
      emitIsolated(() => this.emit('keepaliveSucceeded', response));
      return true;
    } catch (error) {
      if (!this.revoked()) emitIsolated(() => this.emit('keepaliveFailed', error as Error));
      return false;
    }
  }

  async #renew(settings: CallSettings): Promise<ILeaseKeepAliveResponse> {
    const ID = await this.#id;
    const seconds = await this.#space.backend.client.leases
      .renew(BigInt(ID), settings)
      .catch(error => Promise.reject(translated(error)));
    if (seconds > 0) return { ID, TTL: String(seconds) };
    const error = new EtcdLeaseInvalidError(`the lease ${ID} is expired or revoked`);
    this.#lose(error);
    throw error;
  }

  #expireAfter(since: number, ttlMs: number): void {
    this.#expiry?.cancel();
    if (this.revoked()) return;
    const leftMs = Math.max(0, since + ttlMs * this.#lostAfterTtls - performance.now());
    const lose = () =>
      this.#lose(new EtcdLeaseInvalidError('no server has renewed the lease in time'));
    this.#expiry = systemClock.after(leftMs, lose);
  }

  #lose(error: Error): void {
    if (this.revoked()) return;
    this.release();
    // Programs react to 'lost' by creating a new lease, which would loop forever on a closed client.
    if (!this.#space.backend.closed.aborted) emitIsolated(() => this.emit('lost', error));
  }
}
