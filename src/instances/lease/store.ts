// The calls to a store's lease methods. The store is the user's code, and may fail, hang or return nonsense.

import { onAbort } from '../../base/abort.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { CheckpointStore } from '../../stores/checkpoint-options.ts';
import { PROBLEM_LENGTH_MAX } from '../core/status.ts';
import type { LeaseEffect, LeaseInput } from './io.ts';
import { decodeLease, encodeLease } from './record.ts';

type StoreCall = LeaseEffect & { readonly kind: 'load' | 'save' };

/** The time limit consists of this many timers in a row, so a pause or a long turn of the event loop uses up only one. */
const SLICES = 25;

export class LeaseStore {
  readonly #store: CheckpointStore;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  #inFlight: AbortController | null = null;

  constructor(store: CheckpointStore, clock: Clock, timeoutMs: number) {
    this.#store = store;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** One call at a time. Never rejects. */
  async perform(call: StoreCall): Promise<LeaseInput> {
    const controller = new AbortController();
    const { signal } = controller;
    let timer: Timer | undefined;
    const wait = (slices: number): void => {
      if (slices > 0) timer = this.#clock.after(this.#timeoutMs / SLICES, () => wait(slices - 1));
      else controller.abort(this.#timeoutError());
    };
    wait(SLICES);
    this.#inFlight = controller;
    try {
      return await new Promise<LeaseInput>((resolve, reject) => {
        onAbort(signal, () => reject(signal.reason));
        this.#call(call, signal).then(resolve, reject);
      });
    } catch (error) {
      return { kind: 'failed', problem: messageOf(error).slice(0, PROBLEM_LENGTH_MAX) };
    } finally {
      timer?.cancel();
      this.#inFlight = null;
    }
  }

  stop(): void {
    this.#inFlight?.abort(new Error('the instance has stopped'));
  }

  async #call(call: StoreCall, signal: AbortSignal): Promise<LeaseInput> {
    if (call.kind === 'save') {
      const lease = { revision: call.revision, value: encodeLease(call.record) };
      const isSaved: unknown = await this.#store.saveLease!(lease, { signal });
      if (typeof isSaved === 'boolean') return { kind: 'saved', isSaved };
      throw new Error('saveLease() must compare the revision, and return true or false');
    }
    const stored = await this.#store.loadLease!({ signal });
    if (stored === null) return { kind: 'loaded', revision: 0, record: null };
    // A missing `return` must not pass for an empty store.
    if (!Number.isSafeInteger(stored?.revision) || typeof stored.value !== 'string')
      throw new Error('loadLease() must return { revision: number, value: string }, or null');
    return { kind: 'loaded', revision: stored.revision, record: decodeLease(stored.value) };
  }

  #timeoutError(): Error {
    return new Error(`no answer within ${this.#timeoutMs} ms (a quarter of checkpoint.leaseMs)`);
  }
}
