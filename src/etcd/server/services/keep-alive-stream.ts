// One stream of LeaseKeepAlive: an answer for each request, in order.

import type { KontikiError } from '../../../core/base/errors.ts';
import {
  decodeLeaseKeepAliveRequest,
  encodeLeaseKeepAliveResponse,
} from '../../api/lease-codec.ts';
import type { StreamCall } from '../../grpc/calls.ts';
import type { StatusCode } from '../../grpc/status.ts';
import { requires } from '../access/permission-checks.ts';
import type { Member } from '../member/member.ts';
import { refuse, statusOf } from '../member/replies.ts';
import { permittedMessages } from './permitted.ts';
import type { RenewalSink, Renewals } from './renewals.ts';

/** With this many unanswered requests the stream is paused, until half of them are answered. */
const UNANSWERED_MAX = 2000;

export class KeepAliveStream implements RenewalSink {
  readonly #member: Member;
  readonly #call: StreamCall;
  #unanswered = 0;
  #isHalfClosed = false;
  /** The client does not read its answers. */
  #isBlocked = false;
  #isPaused = false;

  constructor(member: Member, renewals: Renewals, call: StreamCall) {
    this.#member = member;
    this.#call = call;
    const ask = permittedMessages(member, call, requires.lease, (message, refusal) => {
      if (refusal === null) renewals.renew(decodeLeaseKeepAliveRequest(message).id, this);
      else refuse(call, refusal);
    });
    call.onMessage = message => {
      this.#unanswered += 1;
      ask(message);
      this.#updateFlow();
    };
    call.onHalfClose = () => {
      this.#isHalfClosed = true;
      this.#updateFlow();
    };
    call.onDrain = () => {
      this.#isBlocked = false;
      this.#updateFlow();
    };
  }

  renewed(id: bigint, ttl: number, revision: number): void {
    this.#unanswered -= 1;
    const response = { header: null, id, ttl };
    const message = this.#member.replies.message(revision, encodeLeaseKeepAliveResponse, response);
    if (!this.#call.send(message)) this.#isBlocked = true;
    this.#updateFlow();
  }

  renewalFailed(error: KontikiError): void {
    const { code, text } = statusOf(error);
    this.#call.end(code as StatusCode, text);
  }

  #updateFlow(): void {
    if (this.#call.ended) return;
    if (this.#isHalfClosed && this.#unanswered === 0) return this.#call.end();
    const max = this.#isPaused ? UNANSWERED_MAX / 2 : UNANSWERED_MAX;
    const isTooMuch = this.#isBlocked || this.#unanswered >= max;
    if (isTooMuch === this.#isPaused) return;
    this.#isPaused = isTooMuch;
    if (isTooMuch) this.#call.pause();
    else this.#call.resume();
  }
}
