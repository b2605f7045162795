// The calls, entries and snapshots behind the clients' operations. They explain a failure, and never decide one.

import type { AppliedLog } from '../cluster/applied-log.ts';
import type { ClientOperation } from '../cluster/history.ts';
import type { Reply, Request } from '../service-skeleton.ts';

export interface StartedEntry {
  readonly index: number;
  readonly command: string;
}

/** The reply of a handle(), and the state of its server at that moment. */
export interface Answer {
  readonly reply: Reply;
  /** The entry that the server has started in the event in which this request arrived. */
  readonly entry: StartedEntry | undefined;
  /** Whether the server has started any entry since the request arrived. */
  readonly hasStarted: boolean;
  readonly lastApplied: number;
  /** The index of the last snapshot that the server has restored while the request waited. */
  readonly restored: number | undefined;
}

/** One `host.call()` of a client. */
export interface Attempt {
  readonly operation: ClientOperation;
  readonly server: number;
  readonly request: Request;
  readonly sentMs: number;
  /** More than one if the network has duplicated the request. */
  readonly entries: StartedEntry[];
  /** Set when the call resolves. Null stands for a loss. */
  answer?: Answer | null;
}

export interface Restore {
  readonly server: number;
  readonly index: number;
}

export class Trace {
  readonly attempts: Attempt[] = [];
  readonly restores: Restore[] = [];
  /** Each command that a service has started, and the operation for which it did so if that is known. */
  readonly commands = new Map<string, ClientOperation | undefined>();
  /** The entries that were started in a later event than that of a request, as a service with batches does. */
  readonly deferred: StartedEntry[] = [];
  /** The times from `start()` to `apply()` on the same server. */
  readonly raftMs: number[] = [];
  /** The first operation that has returned at once, while its call was on the way. */
  unawaited: ClientOperation | undefined;
  readonly #applied: AppliedLog;

  constructor(applied: AppliedLog) {
    this.#applied = applied;
  }

  attemptsOf(operation: ClientOperation): Attempt[] {
    return this.attempts.filter(attempt => attempt.operation === operation);
  }

  /** Returns the call whose reply has told the client that the operation has taken effect. */
  successOf(operation: ClientOperation): Attempt | undefined {
    return this.attemptsOf(operation).find(({ answer }) => answer?.reply.ok);
  }

  isCommitted({ index, command }: StartedEntry): boolean {
    return this.#applied.commandAt(index) === command;
  }

  /** Returns the indexes of the committed entries that are known to hold the operation, in ascending order. */
  indexesOf(operation: ClientOperation): number[] {
    const entries = [
      ...this.attemptsOf(operation).flatMap(({ entries: all }) => all),
      ...this.deferred.filter(({ command }) => hasWrite(command, operation)),
    ];
    const indexes = entries.filter(entry => this.isCommitted(entry)).map(({ index }) => index);
    return [...new Set(indexes)].sort((a, b) => a - b);
  }
}

/** Recognizes a write in a command that is JSON. */
function hasWrite(command: string, { input }: ClientOperation): boolean {
  return (
    input.kind !== 'get' &&
    [input.key, input.value].every(text => command.includes(JSON.stringify(text)))
  );
}
