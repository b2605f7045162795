// The state machine as the driver sees it, below the typed one that users write. It answers commands,
// then commits them: all that became applicable in one turn at once. Bytes and indexes only.

import type { Entry, LogId } from '../../raft/types.ts';

/**
 * The driver's own replicated bookkeeping, kept inside the machine's state and snapshots: names to
 * bytes; null removes a name.
 */
export type NameChanges = ReadonlyMap<string, Uint8Array | null>;

/**
 * The commands whose results this node needs: those with a waiting caller here, and those of sessions. Asked in log
 * order, while the commands are applied.
 */
export interface AwaitedResults {
  has(command: Entry): boolean;
}

export interface Machine {
  /** What the state includes. A durable machine starts above 0 after a restart. */
  readonly applied: LogId;
  /** The newest applied index whose state survives a crash; 0 for a machine in memory. */
  readonly durable: LogId;
  /** Bytes of applied changes that wait in memory for the machine's own disk; none when left out. */
  readonly backlogBytes?: number;
  /**
   * Applies commands and returns one result each, in order. Deterministic: no clock, no chance,
   * nothing but the state and the commands. Never throws for a command's content: a refusal is a
   * result. What it throws stops the node; a `diskProblem` on the error (errors.ts) says
   * that the machine's own disk is to blame.
   *
   * A machine whose results can be large need not make those that are not `awaited`: what a command
   * costs a replica then follows from what it changes, not from what its caller wants to see.
   *
   * Null when a command takes longer than a turn of the event loop may. Then resume() is called, in
   * later turns and once a turn, until it gives the results. In between the machine is still at its
   * former index for all that ask: reads see no part of the command, close() gives it up, snapshot()
   * and restore() are not called.
   */
  apply(commands: readonly Entry[], awaited: AwaitedResults): unknown[] | null;
  /**
   * Back to the state before the first command. For a machine whose apply() throws a HalfAppliedError:
   * it is reset or restored, gets all commands again, and must then do without the one that broke it.
   */
  reset?(): Promise<void>;
  /** Only a machine whose apply() may return null needs it. */
  resume?(): unknown[] | null;
  /**
   * For a machine in another thread: resolves when resume() can give the results; null when no batch is in flight. No
   * command is refused because that thread is blocked for a while.
   */
  readonly working?: Promise<void> | null;
  /**
   * Follows the results of apply() or resume() in the same turn: from now on the state includes
   * everything up to `last`. The commands' changes, the names and the index reach the machine's disk
   * together or not at all.
   */
  commit(last: LogId, names: NameChanges): void;
  /** Makes all that is applied durable; resolves to the last durable entry. */
  flush(): Promise<LogId>;
  /** The bookkeeping names that start with `prefix`, in order. */
  bookkeeping(prefix: string): Iterable<[name: string, value: Uint8Array]>;
  /**
   * A consistent image of the state at `applied`, fixed now, streamed later in pieces of at most
   * 64 KiB while apply() goes on. Includes the bookkeeping. A KontikiError INVALID_STATE, thrown here
   * or by content(), says that there can be none now; the node goes on.
   */
  snapshot(): { readonly last: LogId; content(): AsyncIterable<Uint8Array> };
  /** False puts off a snapshot that is due; asked again after the next batch. A follower's need does not ask. */
  isReadyForSnapshot?(): boolean;
  /** Replaces the whole state by an image; atomic, also across a crash. */
  restore(last: LogId, content: AsyncIterable<Uint8Array>): Promise<void>;
  close(): Promise<void>;
}
