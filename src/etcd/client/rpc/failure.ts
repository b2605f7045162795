// One failed attempt of a call: whether a retry may help, and which error the caller gets.

import { Code, etcdErrors, plainErrors } from '../../api/errors.ts';
import { RESET_BY_SERVER } from '../../grpc/client/calls.ts';
import { ClientError, DROPPED, outcomeOf } from '../client-error.ts';

export const ABORTED = 'the call was aborted';
/** The error text for calls on a closed client. */
export const CLOSED = 'the client is closed';

/** Whether a failure is transient: caused by one server, a proxy or a temporary condition, not by the request. */
export function isTransient({
  code,
  message,
}: {
  readonly code: number;
  readonly message: string;
}): boolean {
  if (code === Code.UNAVAILABLE || message.startsWith(RESET_BY_SERVER)) return true;
  return message === etcdErrors.tooManyRequests.text || message === DROPPED;
}

export class Failure {
  readonly code: number;
  readonly message: string;
  /** False if no server can have received the request. */
  readonly sent: boolean;

  constructor(code: number, message: string, sent: boolean) {
    // etcd 3.4 reports some deadlines with the code UNKNOWN.
    this.code = message === plainErrors.deadlineExceeded.text ? Code.DEADLINE_EXCEEDED : code;
    this.message = message;
    this.sent = sent;
  }

  get isTimeout(): boolean {
    return this.code === Code.DEADLINE_EXCEEDED;
  }

  get isLearnerRefusal(): boolean {
    return this.message === etcdErrors.notSupportedForLearner.text;
  }

  /**
   * Whether the next call should try another server, because this one is down, unresponsive, leaderless or a learner.
   */
  get needsFailover(): boolean {
    return isTransient(this) || this.isTimeout || this.isLearnerRefusal;
  }

  toError(writes: boolean, endpoint: string): ClientError {
    const outcome = writes ? outcomeOf(this) : null;
    return new ClientError({ code: this.code, text: this.message, outcome, endpoint });
  }

  /** The error for a call that its caller aborted. It includes the previous failure, if there was one. */
  aborted(writes: boolean, endpoint: string, { reason }: AbortSignal): ClientError {
    const text = this.code === Code.CANCELED ? ABORTED : `${ABORTED} (${this.message})`;
    const error = new Failure(Code.CANCELED, text, this.sent).toError(writes, endpoint);
    error.cause = reason;
    return error;
  }

  /**
   * The error when the deadline passes after this failure. "Too many requests" keeps its code, so that programs back
   * off.
   */
  asTimeout(): Failure {
    if (this.isTimeout || this.message === etcdErrors.tooManyRequests.text) return this;
    const { code, text } = plainErrors.deadlineExceeded;
    return new Failure(code, `${text} (${this.message})`, this.sent);
  }
}
