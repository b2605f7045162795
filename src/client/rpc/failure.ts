// One failed attempt of a call: whether another attempt may help, and what the caller is told.

import { Code, etcdErrors, plainErrors } from '../../api/errors.ts';
import { RESET_BY_SERVER } from '../../grpc/client/calls.ts';
import { ClientError, DROPPED, outcomeOf } from '../client-error.ts';

export const ABORTED = 'the call was aborted';
/** What a call is told that comes too late. */
export const CLOSED = 'the client is closed';

/** The fault is that of one server, a proxy or the moment, and not of the request. */
export function isPassing({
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
  /** false: surely no server has seen the request. */
  readonly sent: boolean;

  constructor(code: number, message: string, sent: boolean) {
    // etcd 3.4 reports some deadlines with the code UNKNOWN.
    this.code = message === plainErrors.deadlineExceeded.text ? Code.DEADLINE_EXCEEDED : code;
    this.message = message;
    this.sent = sent;
  }

  get isLate(): boolean {
    return this.code === Code.DEADLINE_EXCEEDED;
  }

  get isOfLearner(): boolean {
    return this.message === etcdErrors.notSupportedForLearner.text;
  }

  /** A server that is gone, without leader or mute: the next call should try another. */
  get leavesEndpoint(): boolean {
    return isPassing(this) || this.isLate || this.isOfLearner;
  }

  toError(writes: boolean, endpoint: string): ClientError {
    const outcome = writes ? outcomeOf(this) : null;
    return new ClientError({ code: this.code, text: this.message, outcome, endpoint });
  }

  /** Given up by its caller; what was in the way before is worth telling. */
  aborted(writes: boolean, endpoint: string, { reason }: AbortSignal): ClientError {
    const text = this.code === Code.CANCELED ? ABORTED : `${ABORTED} (${this.message})`;
    const error = new Failure(Code.CANCELED, text, this.sent).toError(writes, endpoint);
    error.cause = reason;
    return error;
  }

  /** The deadline has passed after this failure. An overloaded server keeps its code, by which programs slow down. */
  outOfTime(): Failure {
    if (this.isLate || this.message === etcdErrors.tooManyRequests.text) return this;
    const { code, text } = plainErrors.deadlineExceeded;
    return new Failure(code, `${text} (${this.message})`, this.sent);
  }
}
