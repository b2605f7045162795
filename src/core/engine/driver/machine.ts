// The driver's interface to the state machine, below the typed one that users write. The machine computes the results
// of a batch of commands and then commits the batch, which is all that became applicable in one turn. It deals only in
// bytes and indexes.

import type { Entry, LogId, LogIndex } from '../raft/types.ts';

/**
 * The driver's own replicated bookkeeping, kept inside the machine's state and snapshots: names to
 * bytes; null removes a name.
 */
export type BookkeepingChanges = ReadonlyMap<string, Uint8Array | null>;

/**
 * The commands whose results this node needs: those with a waiting caller here, and those of sessions. Asked in log
 * order, while the commands are applied.
 */
export interface AwaitedResults {
  has(command: Entry): boolean;
}

export interface ClosingSnapshot {
  /** If set, the log after this index stays for a rollback, with the snapshot from which it continues. */
  readonly keepsLogAfter: LogIndex | null;
}

export interface Machine {
  /** The last entry that the state includes. A durable machine starts above 0 after a restart. */
  readonly applied: LogId;
  /** The newest applied index whose state survives a crash; 0 for a machine in memory. */
  readonly durable: LogId;
  /** Bytes of applied changes that wait in memory for the machine's own disk; none when left out. */
  readonly backlogBytes?: number;
  /**
   * The commands up to this index were made for an earlier schema, which a later program may be unable to replay. The log
   * is compacted to here at once, so that a new member gets a snapshot instead.
   */
  readonly obsoleteIndex?: LogIndex;
  /**
   * Applies commands and returns one result each, in order. Deterministic: it uses only the state and the commands,
   * with no clock or randomness. It never throws for a command's content: a refusal is a result. An exception stops the
   * node; a `diskProblem` on the error (errors.ts) says that the machine's own disk failed.
   *
   * A machine whose results can be large may skip those that are not `awaited`. A command's cost on a replica then
   * depends on what it changes, not on what its caller wants to see.
   *
   * Returns null when a command needs more than one turn of the event loop. resume() is then called once in each later
   * turn until it returns the results. Meanwhile the machine appears to be at its former index: reads see no part of
   * the command, close() abandons it, and snapshot() and restore() are not called.
   *
   * @param entries The whole batch, for a durable machine in another thread. A rebuild leaves it out.
   */
  apply(
    commands: readonly Entry[],
    awaited: AwaitedResults,
    entries?: readonly Entry[],
  ): unknown[] | null;
  /**
   * Resets to the state before the first command. Needed by a machine whose apply() throws a HalfAppliedError: it is
   * reset or restored, gets all commands again, and must then skip the one that broke it.
   */
  reset?(): Promise<void>;
  /** Whether none of the commands is the user's, so that no advice about their cost applies. */
  isInternal?(commands: readonly Entry[]): boolean;
  /**
   * Whether the entry must be the only one in its batch. A machine that has this also gets each configuration alone, so
   * the cluster format in its bookkeeping is the same for a command on every node.
   */
  readonly runsAlone?: ((entry: Entry) => boolean) | undefined;
  /** Whether the leader sends the entry's commit to all nodes at once, and not only to its proposer. */
  readonly isUrgent?: ((entry: Entry) => boolean) | undefined;
  /** Only a machine whose apply() may return null needs it. */
  resume?(): unknown[] | null;
  /** The command that resume() continues, if the machine knows it. The verdict names it when applying stalls. */
  readonly unfinishedIndex?: LogIndex | undefined;
  /**
   * For a machine in another thread, or one that has paused: resolves when resume() can give the results; null when no batch is in flight. No
   * command is refused because that thread is blocked for a while.
   */
  readonly working?: Promise<void> | null | undefined;
  /**
   * Follows the results of apply() or resume() in the same turn: from now on the state includes
   * everything up to `last`. The commands' changes, the names and the index reach the machine's disk
   * together or not at all.
   */
  commit(last: LogId, names: BookkeepingChanges): void;
  /**
   * For a machine in memory: sets a bookkeeping name whose value is encoded only if it is read. Part of the commit()
   * that follows in the same turn. `encode` returns the same bytes whenever it is called.
   */
  setLazily?(name: string, encode: () => Uint8Array): void;
  /** Makes all that is applied durable; resolves to the last durable entry. */
  flush(): Promise<LogId>;
  /** The bookkeeping names that start with `prefix`, in order. */
  bookkeeping(prefix: string): Iterable<[name: string, value: Uint8Array]>;
  /**
   * A consistent image of the state at `applied`, captured now and streamed later in pieces of at most 64 KiB while
   * apply() continues. Includes the bookkeeping. A KontikiError INVALID_STATE, thrown here or by content(), means that
   * no snapshot can be taken now; the node keeps running.
   */
  snapshot(): { readonly last: LogId; content(): AsyncIterable<Uint8Array> };
  /**
   * False postpones a due snapshot until it is asked again after the next batch. Not asked when a follower needs one.
   */
  isReadyForSnapshot?(): boolean;
  /** Whether a follower should rather get a new snapshot than the one of this index. */
  isSnapshotStale?(index: number): boolean;
  /**
   * Replaces the whole state by an image; atomic, also across a crash.
   *
   * @param isOptional The log has all entries of the image. The machine may decline it unchanged, with VERSION_AHEAD.
   */
  restore(last: LogId, content: AsyncIterable<Uint8Array>, isOptional?: boolean): Promise<void>;
  close(): Promise<void>;
}
