// Batches the lease renewals of all this member's clients. Only one log entry is in flight at a time, because adjacent
// entries are applied in one go. Renewals that arrive meanwhile go into the next entry.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { encodeRenewal, type RenewResult } from '../../kv/commands/lease-commands.ts';
import type { Member } from '../member/member.ts';

/** About two milliseconds to apply and answer. */
const ENTRY_RENEWALS_MAX = 128;

/** Receives the result of each renewal, in the order of its requests. */
export interface RenewalSink {
  /** `ttl` in seconds; 0 for a lease that does not exist any more. */
  renewed(id: bigint, ttl: number, revision: number): void;
  renewalFailed(error: KontikiError): void;
}

interface Renewal {
  readonly id: bigint;
  readonly sink: RenewalSink;
}

export class Renewals implements ProposalSink {
  readonly #driver: Member['driver'];
  #waiting: Renewal[] = [];
  /** The renewals of the entry in flight. */
  #inFlight: readonly Renewal[] = [];
  /** Guards against reentry, because a rejected proposal fails before propose() returns. */
  #isProposing = false;

  constructor(driver: Member['driver']) {
    this.#driver = driver;
  }

  renew(id: bigint, sink: RenewalSink): void {
    this.#waiting.push({ id, sink });
    this.#proposeNext();
  }

  applied(result: unknown): void {
    const { revision, ttls } = result as RenewResult;
    const inFlight = this.#inFlight;
    this.#inFlight = [];
    for (let i = 0; i < inFlight.length; i++) {
      const { id, sink } = inFlight[i]!;
      sink.renewed(id, ttls[i]!, revision);
    }
    this.#proposeNext();
  }

  failed(error: KontikiError): void {
    const sinks = new Set(this.#inFlight.map(({ sink }) => sink));
    this.#inFlight = [];
    for (const sink of sinks) sink.renewalFailed(error);
    this.#proposeNext();
  }

  #proposeNext(): void {
    if (this.#isProposing) return;
    this.#isProposing = true;
    while (this.#inFlight.length === 0 && this.#waiting.length > 0) {
      this.#inFlight = this.#waiting.splice(0, ENTRY_RENEWALS_MAX);
      this.#driver.propose(encodeRenewal(this.#inFlight.map(({ id }) => id)), this);
    }
    this.#isProposing = false;
  }
}
