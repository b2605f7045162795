// The interfaces that a user implements to embed a node: the state machine, and the codecs for its commands, results
// and snapshots.

import type { Codec } from '../../../core/base/json-codec.ts';
import type { LogIndex, Term } from '../../../core/engine/raft/types.ts';
import type { TraceContext } from '../formats/envelope.ts';

export { jsonCodec } from '../../../core/base/json-codec.ts';

/** The command's position in the log. It is the same on every node, so it is safe to use in the state. */
export interface ApplyContext {
  readonly index: LogIndex;
  readonly term: Term;
  /** The trace context passed to propose(), if any. Use it for spans, not in the state. */
  readonly trace?: TraceContext;
}

/** Command versioning for rolling upgrades, in which new nodes have commands that old nodes don't know. */
export interface Versioned<Command> {
  /**
   * The highest command version that this apply() supports. Raise it whenever apply() gains a command or handles one
   * differently. Default 1.
   */
  readonly commandVersion?: number;
  /**
   * Returns the version that introduced a command, starting at 1. The command is refused with VERSION_AHEAD until all
   * members support that version. A node that does not support it stops before applying the command.
   */
  versionOf?(command: Command): number;
  /**
   * The lowest `commandVersion` that can restore this version's snapshots. A node with an older version stops with
   * VERSION_AHEAD when it meets one. Without this declaration it restores the snapshot, and reports a warning.
   */
  readonly snapshotReadableFrom?: number;
}

/**
 * A replicated state machine. apply() must be deterministic: it may depend only on the state, the command and the
 * context, with no clock, randomness, I/O or promises.
 *
 * apply() refuses a command by throwing an Error or your own subclass of it. The caller gets a RefusedError, and nobody
 * else is affected. Only objectMachine() takes changes back, so validate before the first change. After a TypeError, RangeError or other
 * built-in error, every node rebuilds its state without the command. That is correct, but as slow as a restart.
 */
export interface StateMachine<Command, Result, State> extends Versioned<Command> {
  apply(command: Command, context: ApplyContext): Result;
  /**
   * Returns the whole state. It is serialized synchronously, before the next command is applied and before anything
   * else runs in this process. For a state of more than a few hundred kB, see StateMachineInParts.
   */
  snapshot(): State;
  restore(state: State): void;
}

/**
 * A state machine whose state is too large to serialize or restore at once without blocking the event loop. Snapshots
 * are written and read in parts of about a millisecond each (roughly 10 kB to 100 kB), and other work runs between the
 * parts. The rules for apply() are those of StateMachine.
 */
export interface StateMachineInParts<Command, Result, Part> extends Versioned<Command> {
  apply(command: Command, context: ApplyContext): Result;
  /**
   * Returns the state as of this call, in parts. The parts are pulled over many turns of the event loop while apply()
   * continues, and this method must ensure that later commands do not show in them. Iterate over a shallow copy
   * (`[...map]`, about 0.1 s for a million entries), or over an immutable structure, which needs no copy. The first
   * part is pulled immediately, so a generator may make its copy before its first `yield`. Each part is serialized when
   * it is yielded, and is not retained.
   */
  snapshotParts(): Iterable<Part>;
  /**
   * Replaces the state with the one built from the parts, in order. Read all parts into a new structure and swap it in
   * only at the end: reads see the old state meanwhile, and the iterator throws if the snapshot is corrupt. apply() is
   * not called until the promise resolves.
   */
  restoreParts(parts: AsyncIterable<Part>): Promise<void>;
}

/** Any state machine; use it as `M extends AnyStateMachine`. */
export type AnyStateMachine =
  StateMachine<never, unknown, unknown> | StateMachineInParts<never, unknown, unknown>;
export type CommandOf<M extends AnyStateMachine> = Parameters<M['apply']>[0];
export type ResultOf<M extends AnyStateMachine> = ReturnType<M['apply']>;
/** A command, from which the compiler can infer its `type` if it is one of an objectMachine(). */
export type OfType<Command, Type> =
  Command | ('~result' extends keyof Command ? Command & { readonly type: Type } : never);
/** The result of the commands of this type if they are those of an objectMachine(), and `Result` otherwise. */
export type ResultFor<Command, Result, Type> = string extends keyof Command
  ? Result
  : '~result' extends keyof Command
    ? Extract<OwnResult<Command, Type>, Result>
    : Result;
type OwnResult<Command, Type> = Command extends { type: Type; '~result'?: () => infer Own }
  ? Own
  : never;
export type StateOf<M extends AnyStateMachine> = M extends { snapshot(): infer State }
  ? State
  : never;
export type PartOf<M extends AnyStateMachine> = M extends { snapshotParts(): Iterable<infer Part> }
  ? Part
  : never;

/**
 * Makes an async apply() a type error. `Promised` is inferred only from an apply() that returns a promise. A condition
 * on the machine's type would also reject functions that are generic in their machine.
 */
export type Synchronous<Promised> = {
  apply(command: never, context: ApplyContext): PromiseLike<Promised> | NonPromise;
} & ([Promised] extends [NotPromised]
  ? unknown
  : { readonly 'apply() must not be async or return a promise': never });
export type NotPromised = { readonly isNotPromised: true };
type NonPromise = NonNullable<unknown> | null | undefined | void;

/** Whether snapshots are taken in parts. A machine with both interfaces writes parts, and restores either kind. */
export function snapshotsInParts(
  machine: AnyStateMachine,
): machine is StateMachineInParts<never, unknown, unknown> {
  return 'snapshotParts' in machine && 'restoreParts' in machine;
}

/** Serialization of commands, results and snapshots. Each defaults to jsonCodec, and must be the same on all nodes. */
export interface Codecs<M extends AnyStateMachine> {
  readonly command?: Codec<CommandOf<M>>;
  readonly result?: Codec<ResultOf<M>>;
  /** Encodes the value that snapshot() returns. */
  readonly state?: Codec<StateOf<M>>;
  /** Encodes each part that snapshotParts() yields. */
  readonly part?: Codec<PartOf<M>>;
}

export function typeOf(command: unknown): unknown {
  return (command as { readonly type?: unknown } | null | undefined)?.type;
}
