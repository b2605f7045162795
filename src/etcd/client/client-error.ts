// The client's error type, and the rules that decide whether a failed write may have taken effect.

import { Code, EtcdError, etcdErrors, kontikiErrors } from '../api/errors.ts';

/** The outcome of a failed write. */
export type Outcome =
  /** The write certainly had no effect. It is safe to retry. */
  | 'not-applied'
  /** The write may have taken effect, or may still do so. Read the key, or repeat it under a condition. */
  | 'unknown'
  /** The write took effect once, but its answer was too long to be kept. Do not repeat it. */
  | 'applied';

/** The error of a failed call. `code` is its gRPC status. */
export class ClientError extends EtcdError {
  override readonly name = 'ClientError';
  /** Whether a failed write took effect; null for calls that change nothing. */
  readonly outcome: Outcome | null;
  /** The endpoint of the last attempt; empty if no attempt was made. */
  readonly endpoint: string;

  constructor(failure: {
    readonly code: number;
    readonly text: string;
    readonly outcome: Outcome | null;
    readonly endpoint: string;
  }) {
    super(failure);
    this.outcome = failure.outcome;
    this.endpoint = failure.endpoint;
  }

  withOutcome(outcome: Outcome): ClientError {
    return copyOf(this, { outcome });
  }

  withText(text: string): ClientError {
    return copyOf(this, { text });
  }

  /** The server's error message, unchanged. */
  get text(): string {
    return this.message;
  }
}

/** Kept outside the class: bundlers rename a class that refers to itself, and that name would show in stack traces. */
function copyOf(
  { code, text, outcome, endpoint, cause }: ClientError,
  other: { readonly text?: string; readonly outcome?: Outcome },
): ClientError {
  const error = new ClientError({ code, text, outcome, endpoint, ...other });
  error.cause = cause;
  return error;
}

/** etcd's error when Raft drops a proposal, for example during a leader change. */
export const DROPPED = 'raft proposal dropped';
/** etcd 3.4's error for a token issued before the last change to users or roles. */
export const OLD_TOKEN = 'auth: revision in header is old';

/** Errors that mean the request was not applied, although their status codes don't show that. */
const REFUSAL_TEXTS: ReadonlySet<string> = new Set([
  etcdErrors.noLeader.text,
  etcdErrors.notSupportedForLearner.text,
  etcdErrors.unhealthy.text,
  DROPPED,
  OLD_TOKEN,
]);

/** Status codes with which etcd rejects a request without applying it. */
const REFUSALS: ReadonlySet<number> = new Set([
  Code.INVALID_ARGUMENT,
  Code.NOT_FOUND,
  Code.PERMISSION_DENIED,
  Code.RESOURCE_EXHAUSTED,
  Code.FAILED_PRECONDITION,
  Code.OUT_OF_RANGE,
  Code.UNAUTHENTICATED,
]);

/** Whether the server does not know the RPC. Kontiki's own UNIMPLEMENTED errors have a prefix, and don't count. */
export function isUnknownCall(error: unknown): error is ClientError {
  const isMissing = error instanceof ClientError && error.code === Code.UNIMPLEMENTED;
  return isMissing && !error.text.startsWith('kontiki: ');
}

/** Whether gRPC rejected the response for its size, as opposed to the server rejecting the request. */
export function isAnswerTooLarge(error: unknown): boolean {
  return (
    error instanceof ClientError &&
    error.code === Code.RESOURCE_EXHAUSTED &&
    !error.message.startsWith('etcdserver: ')
  );
}

/**
 * Decides from its error whether a failed write took effect. The message prefix matters, because gRPC uses the same
 * codes: its RESOURCE_EXHAUSTED can mean that the response, not the request, was too large.
 */
export function outcomeOf(error: { code: number; message: string; sent: boolean }): Outcome {
  if (!error.sent) return 'not-applied';
  if (error.message === kontikiErrors.answerTooLong.text) return 'applied';
  if (error.code === Code.UNIMPLEMENTED) return 'not-applied';
  if (REFUSAL_TEXTS.has(error.message)) return 'not-applied';
  // etcd applies the write that exceeds its quota, and still returns this error.
  if (error.message === etcdErrors.noSpace.text) return 'unknown';
  const refused = REFUSALS.has(error.code) && /^(etcdserver|kontiki): /.test(error.message);
  return refused ? 'not-applied' : 'unknown';
}
