// The size of the database, for the quota and for reports. Asking LMDB with each write would cost too much.

import type { Clock } from '../../../core/base/clock.ts';
import type { BackendSize } from '../../kv/backend/backend.ts';
import type { KvMachine } from '../../kv/kv-machine.ts';

const AGE_MS_MAX = 200;

type Store = Pick<KvMachine, 'size' | 'flush' | 'backlogBytes'>;

export class StoreSize {
  readonly #clock: Clock;
  readonly #kv: Store;
  #size: BackendSize = { totalBytes: 0, inUseBytes: 0 };
  #measuredAt = Number.NEGATIVE_INFINITY;
  #isFlushing = false;

  constructor(clock: Clock, kv: Store) {
    this.#clock = clock;
    this.#kv = kv;
  }

  /** Returns the cached size. Free pages are reused, and only a defragmentation shrinks the file. */
  get(): BackendSize {
    const now = this.#clock.now();
    if (now - this.#measuredAt > AGE_MS_MAX) {
      this.#measuredAt = now;
      this.#size = this.#kv.size();
    }
    return this.#size;
  }

  invalidate(): void {
    this.#measuredAt = Number.NEGATIVE_INFINITY;
  }

  /**
   * Whether less than `bytes` is in use. Unflushed changes are not counted, so they are flushed if they may reach the
   * limit.
   */
  isBelow(bytes: number): boolean {
    const room = bytes - this.get().inUseBytes;
    if (room > 0 && this.#kv.backlogBytes >= room) this.#flush();
    return room > 0;
  }

  #flush(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    const done = (): void => {
      this.#isFlushing = false;
      this.invalidate();
    };
    // A store that can't write stops its node by itself.
    this.#kv.flush().then(done, done);
  }
}
