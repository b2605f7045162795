// Builds and sends large responses in steps, so that other callers are served in between. The collected data is charged
// to the caller's connection until it is sent.

import type { ErrorStatus } from '../../api/errors.ts';
import type { ServerCall } from '../../grpc/calls.ts';
import { Status, type StatusCode } from '../../grpc/status.ts';
import { type Job, runSlice } from '../../kv/job.ts';
import { ResponseBudget } from '../../kv/mvcc/response-budget.ts';
import type { MemberHost } from '../member/host.ts';
import type { Member } from '../member/member.ts';
import type { Step } from '../scheduling/request-scheduler.ts';

const READ_BYTES_MAX = 256 * 1024 * 1024;
/** The keys read per step: about half a millisecond on an idle machine. */
const STEP_KEYS = 200;

/** The maximum response size. While a response is encoded, it is in memory twice. */
export function responseBytesMax({ heapBytes }: MemberHost): number {
  return Math.min(READ_BYTES_MAX, heapBytes / 8);
}

const TOO_LARGE = 'the answer is too large to be sent; read fewer keys at a time, with a limit';

/** A job that runs in steps and can be abandoned. */
export interface SlicedJob<T> extends Job<T> {
  abandon(): void;
}

export interface SlicedResponse<T> {
  readonly call: ServerCall;
  /** A lower size limit, for responses that are encoded in one step. */
  readonly bytesMax?: number;
  /** Whether the job continues a read at a revision for which the caller was authorized. */
  readonly isContinuation?: boolean;
  /** Starts the job once the caller is scheduled. The data it collects must fit the given budget. */
  begin(responseBudget: ResponseBudget): SlicedJob<T> | ErrorStatus;
  /** Sends the response, at once or in further steps. `bytes` is the size of the collected data. */
  answer(result: T, bytes: number): Step | null;
}

interface AnswerParts extends Pick<Member, 'host' | 'work'> {
  readonly callers: Pick<Member['callers'], 'reauthorize'>;
}

export function answerInSteps<T>(member: AnswerParts, answering: SlicedResponse<T>): void {
  member.work.runJob(answering.call.connection, new AnswerSteps(member, answering).first);
}

class AnswerSteps<T> {
  readonly #callers: AnswerParts['callers'];
  readonly #answering: SlicedResponse<T>;
  readonly #responseBudget: ResponseBudget;
  #job: SlicedJob<T> | null = null;
  #heldBytes = 0;

  constructor({ host, callers }: AnswerParts, answering: SlicedResponse<T>) {
    this.#callers = callers;
    this.#answering = answering;
    this.#responseBudget = new ResponseBudget(
      Math.min(responseBytesMax(host), answering.bytesMax ?? Infinity),
      host.oldSpaceBytes,
    );
  }

  readonly first: Step = () => this.#guarded(() => this.#begin());
  readonly #gather: Step = () => this.#guarded(() => this.#collect());

  #begin(): Step | null {
    const { call, isContinuation } = this.#answering;
    // A client can delay this step at will, by leaving earlier responses unread.
    const refusal = isContinuation ? null : this.#callers.reauthorize(call);
    const job = refusal ?? this.#answering.begin(this.#responseBudget);
    if ('text' in job) {
      call.fail(job.code as StatusCode, job.text);
      return null;
    }
    this.#job = job;
    return this.#collect();
  }

  #collect(): Step | null {
    const result = runSlice(this.#job!, STEP_KEYS);
    this.#hold(this.#responseBudget.memoryBytes);
    if (this.#responseBudget.isExceeded) {
      this.#answering.call.fail(Status.RESOURCE_EXHAUSTED, TOO_LARGE);
      return null;
    }
    if (result === null) return this.#gather;
    this.#job = null;
    return this.#then(this.#answering.answer(result, this.#responseBudget.bytes));
  }

  #then(step: Step | null): Step | null {
    return step === null ? null : () => this.#guarded(() => this.#then(step()));
  }

  /** Runs a step unless the call has ended, and cleans up after the last one. An error fails only this call. */
  #guarded(step: Step): Step | null {
    let next: Step | null = null;
    try {
      if (!this.#answering.call.ended) next = step();
    } catch (error) {
      this.#answering.call.fail(
        Status.INTERNAL,
        `the response could not be built: ${String(error)}`,
      );
    }
    if (next !== null) return next;
    this.#job?.abandon();
    this.#hold(0);
    return null;
  }

  #hold(bytes: number): void {
    if (bytes === this.#heldBytes) return;
    this.#answering.call.connection.holdUnsent(bytes - this.#heldBytes);
    this.#heldBytes = bytes;
  }
}
