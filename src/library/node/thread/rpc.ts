// RPC between two threads. The calls and answers that gather until a flush are sent as one message, in order.

import { KontikiError, messageOf, type Outcome } from '../../../core/base/errors.ts';
import { HalfAppliedError } from '../../../core/engine/driver/errors.ts';

type Call = (...args: unknown[]) => unknown;
type Arguments<Call> = Call extends (...args: infer Args) => unknown ? Args : never;
type Answer<Call> = Call extends (...args: never[]) => infer Result ? Awaited<Result> : never;

const UNLIMITED: Limit = { until: Number.POSITIVE_INFINITY, outcome: 'unknown' };

/** A call, with the number 0 if the caller needs no answer; or the answer to a call. */
type Message =
  | readonly [number: number, name: string, args: readonly unknown[]]
  | readonly [number: number, isError: boolean, value: unknown];

export interface Limit {
  /** The deadline by which the other side answers, unless it is blocked. */
  readonly until: number;
  /** The outcome of the call if no answer comes in time. */
  readonly outcome: Outcome;
}

interface Waiter extends Limit {
  readonly resolve: (value: never) => void;
  readonly reject: (error: unknown) => void;
}

interface PackedError {
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
  readonly cause: PackedError | null;
  /** The fields of a KontikiError; null for other errors. */
  readonly own: Pick<KontikiError, 'code' | 'outcome' | 'text'> | null;
  readonly isHalfApplied: boolean;
  /** The code of another error, such as one of the storage or the system. */
  readonly code: string | undefined;
}

/**
 * One end of the RPC channel between the threads.
 * @typeParam Theirs The calls that the other side answers.
 */
export class RpcChannel<RemoteCalls> {
  readonly #post: (messages: readonly unknown[]) => void;
  readonly #scheduleFlush: (run: () => void) => void;
  #waiters = new Map<number, Waiter>();
  #answersSinceRenewal = 0;
  #handlers: readonly object[] = [];
  #outbox: Message[] = [];
  #lastCallId = 0;
  #end: ((outcome: Outcome) => KontikiError) | null = null;

  /** @param post Copies the messages to the other thread. It must not fail. */
  constructor(
    post: (messages: readonly unknown[]) => void,
    scheduleFlush: (flush: () => void) => void,
  ) {
    this.#post = post;
    this.#scheduleFlush = scheduleFlush;
  }

  /** Whether messages wait for a flush. */
  get hasUnsent(): boolean {
    return this.#outbox.length > 0;
  }

  /** Sets this side's handlers: a call goes to the first that has a method of its name. */
  serve(...handlers: readonly object[]): void {
    this.#handlers = handlers;
  }

  notify<Name extends keyof RemoteCalls & string>(
    name: Name,
    ...args: Arguments<RemoteCalls[Name]>
  ): void {
    this.#enqueue([0, name, args.map(packed)]);
  }

  /** Calls the other side. Rejects with its error, or once it has ended. */
  call<Name extends keyof RemoteCalls & string>(
    name: Name,
    ...args: Arguments<RemoteCalls[Name]>
  ): Promise<Answer<RemoteCalls[Name]>> {
    return this.callWithDeadline(UNLIMITED, name, ...args);
  }

  /** Like ask(), with a deadline that failOverdue() enforces. */
  callWithDeadline<Name extends keyof RemoteCalls & string>(
    { until, outcome }: Limit,
    name: Name,
    ...args: Arguments<RemoteCalls[Name]>
  ): Promise<Answer<RemoteCalls[Name]>> {
    return new Promise((resolve, reject) => {
      if (this.#end !== null) return reject(this.#end('not-applied'));
      const number = ++this.#lastCallId;
      this.#waiters.set(number, { until, outcome, resolve, reject });
      this.#enqueue([number, name, args.map(packed)]);
    });
  }

  receive(messages: readonly unknown[]): void {
    for (const message of messages as readonly Message[]) {
      if (typeof message[1] === 'string') void this.#answer(message[0], message[1], message[2]);
      else this.#answered(message[0], message[1], message[2]);
    }
  }

  /** Fails all calls because the other side is gone. Calls made after this are 'not-applied'. */
  end(errorOf: (outcome: Outcome) => KontikiError): void {
    this.#end ??= errorOf;
    for (const { outcome, reject } of this.#waiters.values()) reject(this.#end(outcome));
    this.#waiters.clear();
  }

  /** The other side is blocked: overdue calls fail with this error. */
  failOverdue(now: number, errorOf: (outcome: Outcome) => KontikiError): void {
    for (const [number, { until, outcome, reject }] of this.#waiters) {
      if (until > now) continue;
      this.#waiters.delete(number);
      reject(errorOf(outcome));
    }
  }

  async #answer(number: number, name: string, args: unknown): Promise<void> {
    try {
      const target = this.#handlers.find(one => name in one) as Record<string, Call>;
      // A call that needs no answer is not awaited, so such calls take effect in order, within this turn.
      const result = target[name]!(...(args as unknown[]).map(unpacked));
      if (number !== 0) this.#enqueue([number, false, packed(await result)]);
    } catch (error) {
      if (number === 0) throw error;
      this.#enqueue([
        number,
        true,
        packed(error instanceof Error ? error : new Error(String(error))),
      ]);
    }
  }

  #answered(number: number, isError: boolean, value: unknown): void {
    const waiter = this.#waiters.get(number);
    this.#waiters.delete(number);
    if (isError) waiter?.reject(unpacked(value));
    else waiter?.resolve(unpacked(value) as never);
    if (++this.#answersSinceRenewal > this.#waiters.size) this.#renewWaiters();
  }

  /**
   * Keeps the map in V8's young generation. An old map rehashes into old tables, and each discarded table keeps its calls,
   * with their arguments and results, alive until a full collection.
   */
  #renewWaiters(): void {
    this.#waiters = new Map(this.#waiters);
    this.#answersSinceRenewal = 0;
  }

  #enqueue(message: Message): void {
    if (this.#outbox.length === 0) this.#scheduleFlush(() => this.flush());
    this.#outbox.push(message);
  }

  /** Sends the queued messages now. */
  flush(): void {
    const batch = this.#outbox;
    this.#outbox = [];
    if (batch.length > 0 && this.#end === null) this.#post(batch);
  }
}

/**
 * Copies a small view of a large buffer. Posting an array to another thread clones its whole underlying buffer, and
 * bytes from the network or a file are often a small part of one.
 */
export function ownBytes(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength <= 2 * bytes.length ? bytes : new Uint8Array(bytes);
}

/** Prepares a value for the other thread. Errors need packing, because cloning loses their class. */
export function packed(value: unknown): unknown {
  if (value instanceof Uint8Array) return ownBytes(value);
  return value instanceof Error ? { packedError: packError(value) } : value;
}

export function unpacked(value: unknown): unknown {
  const { packedError } = (value ?? {}) as { packedError?: PackedError };
  return packedError === undefined ? value : unpackError(packedError);
}

function packError(error: Error): PackedError {
  const { name, message, stack, cause } = error;
  const { code } = error as { code?: unknown };
  const isOurs = error instanceof KontikiError;
  return {
    name,
    message,
    stack,
    cause: cause === undefined ? null : packError(asError(cause)),
    own: isOurs ? { code: error.code, outcome: error.outcome, text: error.text } : null,
    isHalfApplied: error instanceof HalfAppliedError,
    code: !isOurs && typeof code === 'string' ? code : undefined,
  };
}

function unpackError({
  name,
  message,
  stack,
  cause,
  own,
  isHalfApplied,
  code,
}: PackedError): Error {
  const options = cause === null ? {} : { cause: unpackError(cause) };
  const Class = isHalfApplied ? HalfAppliedError : KontikiError;
  const error =
    own === null
      ? new Error(message, options)
      : new Class(own.code, own.outcome, own.text, options);
  error.name = name;
  if (stack !== undefined) error.stack = stack;
  return code === undefined ? error : Object.assign(error, { code });
}

function asError(cause: unknown): Error {
  return cause instanceof Error ? cause : new Error(messageOf(cause));
}
