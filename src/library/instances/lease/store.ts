// The calls to a store's lease methods. The store is the user's code, and may fail, hang or return nonsense.

import type { Clock } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { CheckpointStore } from '../../stores/checkpoint-options.ts';
import { PROBLEM_LENGTH_MAX, StoreCalls } from '../base/store-calls.ts';
import type { LeaseEffect, LeaseInput } from './io.ts';
import { decodeLease, encodeLease, type LeaseRecord } from './record.ts';

type StoreCall = LeaseEffect & { readonly kind: 'load' | 'save' };

export class LeaseStore {
  readonly #store: CheckpointStore;
  readonly #calls: StoreCalls;

  constructor(store: CheckpointStore, clock: Clock, leaseMs: number) {
    this.#store = store;
    this.#calls = new StoreCalls(clock, leaseMs);
  }

  /** Never rejects. */
  async perform(call: StoreCall): Promise<LeaseInput> {
    try {
      return await this.#calls.limited(signal => this.#call(call, signal));
    } catch (error) {
      return { kind: 'failed', problem: messageOf(error).slice(0, PROBLEM_LENGTH_MAX) };
    }
  }

  /** Null if there is no intact record, or the store fails. */
  async read(): Promise<LeaseRecord | null> {
    const result = await this.perform({ kind: 'load' });
    return result.kind === 'loaded' && result.record !== 'damaged' ? result.record : null;
  }

  stop(): void {
    this.#calls.stop();
  }

  async #call(call: StoreCall, signal: AbortSignal): Promise<LeaseInput> {
    if (call.kind === 'save') {
      const lease = { revision: call.revision, value: encodeLease(call.record) };
      const isSaved: unknown = await this.#store.saveLease(lease, { signal });
      if (typeof isSaved === 'boolean') return { kind: 'saved', isSaved };
      throw new Error('saveLease() must compare the revision, and return true or false');
    }
    const stored = await this.#store.loadLease({ signal });
    if (stored === null) return { kind: 'loaded', revision: 0, record: null };
    // A missing `return` must not pass for an empty store.
    if (!Number.isSafeInteger(stored?.revision) || typeof stored.value !== 'string')
      throw new Error('loadLease() must return { revision: number, value: string }, or null');
    return { kind: 'loaded', revision: stored.revision, record: decodeLease(stored.value) };
  }
}
