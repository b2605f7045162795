// The output gate of one epoch. A piece of an answer passes once everything that the application had committed before it
// is replicated, and a majority has confirmed the epoch after the request arrived.

import { onAbort } from '../../../core/base/abort.ts';
import type { RosterChange } from '../decisions/roster.ts';
import { Deposed, type PageWriter } from '../state/page-writer.ts';
import type { Changes } from './site.ts';

export interface GateParts {
  readonly changes: Changes;
  readonly writer: Pick<PageWriter, 'write' | 'tidy' | 'isTidy'>;
  /** Resolves once a majority has confirmed the epoch, at some time after the call. */
  confirm(): Promise<void>;
  /** Once it is aborted, nothing passes. The gate aborts it with its own errors. */
  readonly ended: AbortController;
}

/** The number of rounds that had begun when a request arrived. A round is a confirmation or a batch. */
export type Ticket = number;

interface Waiter {
  readonly batch: number;
  readonly ticket: Ticket;
  resolve(): void;
  reject(error: unknown): void;
}

/** For callers that wait only for the replication. */
const CONFIRMED: Ticket = -1;

export class Gate {
  readonly #parts: GateParts;
  readonly #batches = { wanted: 0, taken: 0, committed: 0 };
  readonly #rounds = { wanted: 0, begun: 0, confirmed: 0 };
  #waiters: Waiter[] = [];
  /** The pieces of one turn share a costly look at the changes. */
  #shared: { readonly settled: Promise<void>; readonly batch: Promise<number> } | null = null;
  #isWriting = false;
  #isConfirming = false;
  #alongside: RosterChange | undefined;

  constructor(parts: GateParts) {
    this.#parts = parts;
    const { signal } = parts.ended;
    onAbort(signal, () => {
      for (const { reject } of this.#waiters.splice(0)) reject(signal.reason);
    });
  }

  /** Whether it has closed because another node has taken over. */
  get isDeposed(): boolean {
    return this.#parts.ended.signal.reason instanceof Deposed;
  }

  /** Rule `first-batch`: replicates what the start has changed, as one batch with this change of the roster. */
  async open(alongside: RosterChange): Promise<void> {
    this.#alongside = alongside;
    await this.#wait(1, CONFIRMED);
  }

  /**
   * Call it before the application can see the request.
   * @param isEager Begins the confirmation now. Otherwise the batch with the request's writes may serve as one.
   */
  arrive(isEager: boolean): Ticket {
    const ticket = this.#rounds.begun;
    if (isEager) this.#wantRound(ticket);
    return ticket;
  }

  /** Returns null if what the application has sent so far may pass now, and otherwise a promise. Both can fail. */
  pass(ticket: Ticket = CONFIRMED): Promise<void> | null {
    const settled = this.#parts.changes.sharedLook?.();
    if (settled === undefined) return this.#passWith(this.#look(), ticket);
    if (this.#shared?.settled !== settled)
      this.#shared = { settled, batch: settled.then(() => this.#look()) };
    return this.#shared.batch.then(batch => this.#passWith(batch, ticket) ?? undefined);
  }

  /** Rule `audit`: as pass(), once the application has ended. */
  passLast(): Promise<void> | null {
    this.#parts.changes.rescan?.();
    return this.pass();
  }

  /** Returns the batch that has, or will have, everything that the application has committed so far. */
  #look(): number {
    const { changes, ended } = this.#parts;
    try {
      if (!ended.signal.aborted && changes.hasChanges) return this.#batches.taken + 1;
    } catch (error) {
      ended.abort(error);
    }
    return this.#batches.taken;
  }

  #passWith(batch: number, ticket: Ticket): Promise<void> | null {
    const { ended } = this.#parts;
    // Rule `epoch-end`: the gate never opens again.
    if (ended.signal.aborted) return Promise.reject(ended.signal.reason);
    const isOpen = batch <= this.#batches.committed && ticket < this.#rounds.confirmed;
    return isOpen ? null : this.#wait(batch, ticket);
  }

  #wait(batch: number, ticket: Ticket): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#parts.ended.signal.throwIfAborted();
      this.#waiters.push({ batch, ticket, resolve, reject });
      this.#batches.wanted = Math.max(this.#batches.wanted, batch);
      if (batch <= this.#batches.committed) this.#wantRound(ticket);
      else if (!this.#isWriting) this.#write().catch(error => this.#parts.ended.abort(error));
    });
  }

  /** Batches and the deletion of replaced rows take turns, so that neither waits for long. */
  async #write(): Promise<void> {
    const { changes, writer } = this.#parts;
    const batches = this.#batches;
    this.#isWriting = true;
    while (batches.wanted > batches.committed || !writer.isTidy) {
      if (batches.wanted > batches.committed) {
        const round = ++this.#rounds.begun;
        const alongside = this.#alongside;
        this.#alongside = undefined;
        batches.taken += 1;
        const hasCommitted = await writer.write(changes.take(), alongside);
        batches.committed = batches.taken;
        this.#completed(hasCommitted ? round : 0);
      }
      if (!writer.isTidy) await writer.tidy();
    }
    this.#isWriting = false;
  }

  #wantRound(after: Ticket): void {
    this.#rounds.wanted = Math.max(this.#rounds.wanted, after + 1);
    if (!this.#isConfirming) this.#confirm().catch(error => this.#parts.ended.abort(error));
  }

  async #confirm(): Promise<void> {
    const rounds = this.#rounds;
    this.#isConfirming = true;
    while (rounds.wanted > rounds.confirmed) {
      const round = ++rounds.begun;
      await this.#parts.confirm();
      this.#completed(round);
    }
    this.#isConfirming = false;
  }

  #completed(round: number): void {
    const rounds = this.#rounds;
    rounds.confirmed = Math.max(rounds.confirmed, round);
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) {
      const isReplicated = waiter.batch <= this.#batches.committed;
      if (isReplicated && waiter.ticket < rounds.confirmed) waiter.resolve();
      else {
        this.#waiters.push(waiter);
        if (isReplicated) this.#wantRound(waiter.ticket);
      }
    }
  }
}
