// Rule `replacement` of the lease (docs/adr/0036) on a client. Each answer of the leader carries the terms for locks, so the terms
// are never older than the claim or renewal on which a grant relies.

import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { LockDelay } from '../../../core/base/lock-delay.ts';
import { NO_DATA } from '../../../core/engine/raft/types.ts';
import type { PendingCall } from '../calls/requests.ts';
import type { Applied } from '../guests/messages.ts';
import { lockWaitError } from '../lease/texts.ts';

interface PermitParts {
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  send(call: PendingCall): void;
}

const RETRY_MS = 20;
const UNRECORDED =
  "the cluster has not yet recorded this lock's ttlMs in the lease in its checkpoint store. Check that the store works, and try again.";

/** A client's record of the conditions on which it may be granted a lock. It is valid for one cluster. */
export class LockPermit {
  readonly #parts: PermitParts;
  #index = 0;
  #locksFrom = 0;
  #ttlMsMax: number | null = 0;
  #isAsking = false;

  constructor(parts: PermitParts) {
    this.#parts = parts;
  }

  answered({ sharedIndex, lockTerms }: Applied): void {
    // The answer of a former leader may arrive late.
    if (sharedIndex < this.#index) return;
    this.#index = sharedIndex;
    this.#locksFrom = this.#parts.clock.now() + (lockTerms?.waitMs ?? 0);
    this.#ttlMsMax = lockTerms?.ttlMsMax ?? null;
  }

  delay(ttlMs: number): LockDelay | null {
    const { clock, requestTimeoutMs } = this.#parts;
    const waitMs = () => this.#locksFrom - clock.now();
    if (waitMs() > 0) return { ms: waitMs(), graceMs: 0, error: () => lockWaitError(waitMs()) };
    if (this.#ttlMsMax === null || ttlMs <= this.#ttlMsMax) return null;
    this.#ask(ttlMs);
    const error = () => new KontikiError('NO_LEADER', 'not-applied', UNRECORDED);
    return { ms: RETRY_MS, graceMs: requestTimeoutMs, error };
  }

  #ask(lockTtlMs: number): void {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const ended = () => {
      this.#isAsking = false;
    };
    const sink = { applied: ended, failed: ended };
    this.#parts.send({ request: { do: 'read', lockTtlMs }, data: NO_DATA, sink });
  }
}
