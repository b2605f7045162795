// The interface of a durable state machine whose transactions run on one node, and whose writes all nodes repeat.

import type { Stamp } from '../formats/stamp.ts';

/** The property of such a machine. It is shared by all copies of the package. */
export const TRANSACTION_ENGINE: unique symbol = Symbol.for('kontiki.transactionEngine');

/** The recorded writes of one transaction. */
export interface Writes {
  /** Their size in the log. */
  readonly bytes: number;
  /** They need a log entry of their own, which the machine must get as a batch of its own. */
  readonly runsAlone: boolean;
}

/** An open transaction. No read and no copy of the machine may see what it writes. */
export interface Draft {
  /** Ends it, and returns null if it has written nothing. Throws if it can't commit, and must then be rolled back. */
  finish(): Writes | null;
  rollBack(): void;
  /** Makes the draft one that began with `isLong`. All earlier transactions must be committed. */
  becomeLong?(): void;
  /** Names it in a message, without its values. */
  describe(): string;
}

export interface TransactionEngine<D extends Draft = Draft> {
  /** While this is a promise, no draft is begun, used or finished. Never rejects. */
  readonly paused: Promise<void> | null;
  /** Whether a flush of the machine would make a long transaction run again. */
  readonly hasLongDraft?: boolean;
  /** One node makes nearly all transactions, so the others need not learn of each commit at once. */
  readonly hasOneWriter?: boolean;
  /**
   * @param earlier Returns the finished transactions that are not committed yet. The draft sees their writes.
   * @param isLong The transaction has announced a hold, and is the only one of its batch.
   */
  begin(stamp: Stamp, earlier: () => readonly Writes[], isLong: boolean): D;
  /** Records the time for which a transaction has had the write lock. One without a statement may have no draft. */
  held?(draft: D | null, ms: number): void;
  /** Discards the effects of all drafts. */
  discard(): void;
  /** Returns the value for the log, which jsonCodec can encode. */
  pack(transactions: readonly Writes[]): unknown;
  /** Repeats packed transactions. Throws if one does not go as it did in its draft. */
  repeat(packed: unknown): void;
  /**
   * Applies a command that has neither a draft nor the write lock, because it checks its own conditions. It must change nothing
   * that the writes of a concurrent draft depend on. Returns the reply.
   */
  applyDirect?(command: Uint8Array): number;
}
