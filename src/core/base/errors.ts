// The one error type that callers of a node see. Every failed write says whether it can still take
// effect, because that decides if the caller may simply try again.

/**
 * What is known about the effect of a call that has failed.
 * - `not-applied`: the command did not take effect and never will; trying again is safe.
 * - `unknown`: it may have taken effect, or may still do; only a session can repeat it safely.
 */
export type Outcome = 'not-applied' | 'unknown';

export type ErrorCode =
  /** The call needs the leader, and this node is not the leader. Try again, or ask the leader. */
  | 'NOT_LEADER'
  /**
   * No leader is known or reachable, or this node has not joined a cluster or has no state yet. The text names the
   * unreachable nodes and why. Try again; if it lasts, check that a majority runs.
   */
  | 'NO_LEADER'
  /** Too many calls are pending, or the state machine is too far behind. Try again after a pause. */
  | 'OVERLOADED'
  /** The command exceeds the maximum size of a log entry: split it. Or a limit of stored schedules is reached. */
  | 'TOO_LARGE'
  /** No answer came within the time limit. Look at `outcome` before you repeat a write. */
  | 'TIMEOUT'
  /** The node was closed, or has failed with the error in `cause`. Ask another node. */
  | 'STOPPED'
  /** The call's `signal` was aborted; its reason is the `cause`. A write may still take effect. */
  | 'ABORTED'
  /** The leader that had the command is gone or out of reach. Look at `outcome` before you repeat it. */
  | 'LEADER_CHANGED'
  /** The node caught up by a snapshot and never saw the command's result. Read the state, or use a session. */
  | 'RESULT_LOST'
  /** The cluster has closed or evicted the session. The next command of `node.session()` opens a new one. */
  | 'SESSION_EXPIRED'
  /** The session no longer remembers this command. Do not repeat it; read the state. */
  | 'SEQUENCE_TOO_OLD'
  /** Leadership is being handed over. Try again at once. */
  | 'TRANSFER_IN_PROGRESS'
  /** The chosen node is not a voter, or did not take over in time. Choose a running voter that has caught up. */
  | 'TRANSFER_FAILED'
  /** Another change of members is in progress. Try again once it is done. */
  | 'MEMBERSHIP_IN_PROGRESS'
  /** The leader is new and has committed nothing yet. Try again in a moment. */
  | 'MEMBERSHIP_NOT_READY'
  /** The members have changed since this node read them. Read them again and decide again. */
  | 'MEMBERSHIP_CONFLICT'
  /** The change removes a node that is not a member, leaves no voter or contradicts itself. Correct it. */
  | 'MEMBERSHIP_INVALID'
  /** The learner lacks too many entries to vote. Try again when it has caught up. */
  | 'MEMBERSHIP_LEARNER_BEHIND'
  /** The new member does not answer at its address, or another node does. Start it, or correct the address. */
  | 'MEMBER_NOT_FOUND'
  /** This node was removed from its cluster and has ended. To come back it needs an empty data directory. */
  | 'REMOVED'
  /** The disk is full, and the node has stopped. Make room and start it again. */
  | 'STORAGE_FULL'
  /** A read, write or sync failed, and the node has stopped. Check the disk and start it again. A node also stops if its log or database is deleted, moved or replaced while it runs. */
  | 'STORAGE_FAILED'
  /**
   * Stored data is damaged; the text names the file. If that is the node's own and a majority is healthy, treat the node
   * as one that lost its disk. If it is a backup or a segment of one, the node's disk is fine: restore an earlier point.
   */
  | 'STORAGE_CORRUPT'
  /** The process may not read and write its data directory. Correct its owner, mode or mount. */
  | 'STORAGE_DENIED'
  /** Another node uses this data directory. Stop it, or give each node a directory of its own. */
  | 'STORAGE_LOCKED'
  /** The data belongs to another node or cluster. Correct the id or the directory. */
  | 'STORAGE_MISMATCH'
  /** A newer release has written the data, which is intact. Start that release or a later one. */
  | 'STORAGE_VERSION'
  /**
   * The node lacks writes that it had acknowledged: an old copy was put back, or its disk lies about syncs. Treat it
   * as one that lost its disk.
   */
  | 'STORAGE_LOST'
  /**
   * The node met two leaders of one term and has stopped: a member has forgotten its vote, or runs twice. Keep the
   * data of all members, and find that member.
   */
  | 'TWO_LEADERS'
  /**
   * This node and its leader hold different histories. It has stopped and keeps its data: choose which history to keep.
   */
  | 'HISTORY_DIVERGED'
  /** The node can't listen at its address. Free the port, or correct `peers` or `listen`. */
  | 'TRANSPORT_FAILED'
  /**
   * The state machine failed in a way that the node can't undo, or failed a check of `devCluster()`. Correct the
   * method that the text names.
   */
  | 'MACHINE_FAILED'
  /** A bug in Kontiki has stopped the node. Start it again, and report the error with its stack. */
  | 'INTERNAL'
  /**
   * An option or argument is missing, misspelled, or of the wrong kind. Or a call of SQL is in the wrong place, such as a
   * write on the outer database within a transaction. The text says what to change.
   */
  | 'INVALID_OPTION'
  /** The command can't be encoded. Use plain data, or a codec of your own. */
  | 'INVALID_COMMAND'
  /** The command was applied, but its result can't be encoded. Do not repeat it; correct `apply()`. */
  | 'INVALID_RESULT'
  /**
   * The snapshot can't be encoded: the node keeps running, and its log grows until `snapshot()` is corrected. Or the
   * backups do not reach the time or index of a restore: choose another.
   */
  | 'INVALID_STATE'
  /** `apply()` threw. The error is a `RefusedError` with the message that was thrown. */
  | 'REFUSED'
  /** The idempotency key belongs to a different command. Use a new key for each request. With the outcome `unknown`, the result of its first call is no longer kept. */
  | 'KEY_REUSED'
  /** The command's index is in `skipCommands`, so no node applies it. */
  | 'COMMAND_SKIPPED'
  /** A command or snapshot needs a `commandVersion` that some member lacks. Update all members. */
  | 'VERSION_AHEAD'
  /** The stream of `changes()` has a gap. Read the state again, then begin a new stream. */
  | 'READER_TOO_SLOW'
  /**
   * This node's `apply()` answered differently from most others, and the node has stopped. Correct `apply()`, call
   * `repair()` on a running node, and start this one.
   */
  | 'NON_DETERMINISTIC_APPLY'
  /**
   * Another caller held the lock for all of `waitMs`. Or a transaction did not get the write lock in time, because
   * another held it or the database is overloaded. Try later, or wait longer.
   */
  | 'LOCK_HELD'
  /**
   * The lock has expired, and another caller may hold it: stop the work. Or a transaction has lost the write lock or its
   * snapshot, and has changed nothing: try it again.
   */
  | 'LOCK_LOST';

export class KontikiError extends Error {
  readonly code: ErrorCode;
  readonly outcome: Outcome;
  /** The message without the code. */
  readonly text: string;

  /** `text` says what happened and what to do next. */
  constructor(code: ErrorCode, outcome: Outcome, text: string, options?: { cause?: unknown }) {
    super(`${code}: ${text}`, options);
    this.name = 'KontikiError';
    this.code = code;
    this.outcome = outcome;
    this.text = text;
  }

  /** Returns this error with another outcome, as a copy if the outcome differs. */
  withOutcome(outcome: Outcome): KontikiError {
    return outcome === this.outcome ? this : copyWith(outcome, this);
  }
}

recogniseCopies(KontikiError, 'KontikiError');

/**
 * Makes `instanceof` accept the same class of another copy of this package. Next.js bundles one copy for the
 * instrumentation and one for the routes, and joinCluster() gives both the same node.
 */
export function recogniseCopies(type: { readonly prototype: Error }, name: string): void {
  const brand = Symbol.for(`kontiki.${name}`);
  Object.defineProperty(type.prototype, brand, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // Subclasses inherit this method.
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      return brand in Object(value);
    },
  });
}

/** Outside of the class: bundlers rename a class that refers to itself, and stacks would show that name. */
function copyWith(outcome: Outcome, error: KontikiError): KontikiError {
  return new KontikiError(error.code, outcome, error.text, { cause: error });
}

/** The error for calls on a node that was stopped. */
export function stoppedError(outcome: Outcome): KontikiError {
  const text = outcome === 'unknown' ? 'was stopped before the answer was known' : 'has stopped';
  return new KontikiError('STOPPED', outcome, `the node ${text}. Ask another node.`);
}

/** The error for calls on a node that has failed with `error`, or was stopped if `error` is null. */
export function endedError(error: KontikiError | null, outcome: Outcome): KontikiError {
  if (error === null) return stoppedError(outcome);
  return new KontikiError('STOPPED', outcome, `the node failed: ${error.message}`, {
    cause: error,
  });
}

/** The message of any thrown value: a string, null, or an object without toString(). */
export function messageOf(error: unknown): string {
  try {
    // Node gives this error no message when a connection fails at each address of a host.
    if (error instanceof AggregateError && error.message === '')
      return [...new Set(error.errors.map(messageOf))].join('; ') || error.name;
    return String(error instanceof Error ? error.message : error);
  } catch {
    return 'an error without a text';
  }
}

/** The error and the chain of its causes, outermost first. */
export function causesOf(error: unknown): Error[] {
  const chain: Error[] = [];
  for (let next = error; next instanceof Error && !chain.includes(next); next = next.cause) {
    chain.push(next);
  }
  return chain;
}

/** Transient errors, after which a session retries the command under the same sequence number. */
export const TRANSIENT_CODES: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'TIMEOUT',
  'LEADER_CHANGED',
  'RESULT_LOST',
  'NO_LEADER',
  'NOT_LEADER',
  'OVERLOADED',
  'TRANSFER_IN_PROGRESS',
]);
