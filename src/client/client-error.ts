// Why a call failed, and for a write the one thing its caller must know: can it have happened?

import { Code, EtcdError, etcdErrors, kontikiErrors } from '../api/errors.ts';

/** The outcome of a failed write. */
export type Outcome =
  /** The write certainly had no effect. It is safe to retry. */
  | 'not-applied'
  /** The write may have taken effect, or may still do so. Read the key, or repeat it under a condition. */
  | 'unknown'
  /** The write took effect once, but its answer was too long to be kept. Do not repeat it. */
  | 'applied';

/** A call has failed. `code` is its gRPC status. */
export class ClientError extends EtcdError {
  override readonly name = 'ClientError';
  /** null for calls that change nothing. */
  readonly outcome: Outcome | null;
  /** The endpoint that was asked last; empty if none was. */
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

  /** The server's words, unchanged. */
  get text(): string {
    return this.message;
  }
}

/** Outside of the class: bundlers give another name to one that speaks of itself, and stacks would show it. */
function copyOf(
  { code, text, outcome, endpoint, cause }: ClientError,
  other: { readonly text?: string; readonly outcome?: Outcome },
): ClientError {
  const error = new ClientError({ code, text, outcome, endpoint, ...other });
  error.cause = cause;
  return error;
}

/** etcd's Raft has not taken a proposal, as during a change of leader. */
export const DROPPED = 'raft proposal dropped';
/** etcd 3.4's words for a token from before the last change of users or roles. */
export const OLD_TOKEN = 'auth: revision in header is old';

/** Refusals whose codes alone do not say so. */
const REFUSAL_TEXTS: ReadonlySet<string> = new Set([
  etcdErrors.noLeader.text,
  etcdErrors.notSupportedForLearner.text,
  etcdErrors.unhealthy.text,
  DROPPED,
  OLD_TOKEN,
]);

/** Codes by which etcd refuses a request for what it says, before or instead of applying it. */
const REFUSALS: ReadonlySet<number> = new Set([
  Code.INVALID_ARGUMENT,
  Code.NOT_FOUND,
  Code.PERMISSION_DENIED,
  Code.RESOURCE_EXHAUSTED,
  Code.FAILED_PRECONDITION,
  Code.OUT_OF_RANGE,
  Code.UNAUTHENTICATED,
]);

/** The server has no such call; Kontiki's own refusals of that code say why. */
export function isUnknownCall(error: unknown): error is ClientError {
  const isMissing = error instanceof ClientError && error.code === Code.UNIMPLEMENTED;
  return isMissing && !error.text.startsWith('kontiki: ');
}

/** The RPC layers refuse an answer for its size, not the server the request. */
export function isAnswerTooLarge(error: unknown): boolean {
  return (
    error instanceof ClientError &&
    error.code === Code.RESOURCE_EXHAUSTED &&
    !error.message.startsWith('etcdserver: ')
  );
}

/**
 * What a failed write's error says about its effect. The prefix matters: the same codes come from
 * the RPC layers too, where RESOURCE_EXHAUSTED can mean that the answer, not the request, was too
 * large.
 */
export function outcomeOf(error: { code: number; message: string; sent: boolean }): Outcome {
  if (!error.sent) return 'not-applied';
  if (error.message === kontikiErrors.answerTooLong.text) return 'applied';
  if (error.code === Code.UNIMPLEMENTED) return 'not-applied';
  if (REFUSAL_TEXTS.has(error.message)) return 'not-applied';
  // etcd applies the writes that take it over its quota, and answers them with this error all the same.
  if (error.message === etcdErrors.noSpace.text) return 'unknown';
  const refused = REFUSALS.has(error.code) && /^(etcdserver|kontiki): /.test(error.message);
  return refused ? 'not-applied' : 'unknown';
}
