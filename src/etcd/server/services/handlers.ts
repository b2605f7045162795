// Wrappers for request handlers. Every request goes through the scheduler, so that thousands of requests in one packet
// can't delay heartbeats.

import { etcdErrors } from '../../api/errors.ts';
import type { ServerCall } from '../../grpc/calls.ts';
import { Status } from '../../grpc/status.ts';
import type { Member } from '../member/member.ts';
import { failKnown, guarded, refuse } from '../member/replies.ts';

export type Handle<C, R = void> = (call: C, message: Uint8Array) => R;

/** The heap that a waiting request takes beside its bytes. A request of a stream can have as few as five bytes. */
export const REQUEST_HEAP_BYTES = 384;

/** Charges a request that waits to its connection. A client with too many of them has to pause. */
export function holdRequest({ connection }: ServerCall, message: Uint8Array): void {
  connection.holdWaiting(message.length + REQUEST_HEAP_BYTES);
}

export function releaseRequest({ connection }: ServerCall, message: Uint8Array): void {
  connection.holdWaiting(-message.length - REQUEST_HEAP_BYTES);
}

/** Runs a handler through the scheduler. The requests of one connection are handled in order, across all its calls. */
export function scheduled<C extends ServerCall>(
  { work, logger, kv }: Member,
  handle: Handle<C>,
): Handle<C> {
  const serve = guarded(handle);
  // A failed node's store closes before its connections do. Reject the call so that the client tries another member.
  const run: Handle<C> = (call, message) =>
    kv.isClosed ? refuse(call, etcdErrors.stopped) : serve(call, message);
  const runLater: Handle<C> = (call, message) => {
    releaseRequest(call, message);
    try {
      if (!call.ended) run(call, message);
    } catch (error) {
      logger.error('a handler failed', { path: call.path, error: String(error) });
      call.fail(Status.INTERNAL, 'internal error');
    }
  };
  return (call, message) => {
    if (work.hasTimeFor(call.connection)) return run(call, message);
    holdRequest(call, message);
    work.enqueue(call.connection, () => runLater(call, message));
  };
}

/** Wraps an async handler. The request's bytes are charged to the connection until the handler settles. */
export function asyncHandler<C extends ServerCall>(
  member: Member,
  handle: Handle<C, Promise<void>>,
): Handle<C> {
  return (call, message) => {
    holdRequest(call, message);
    void handle(call, message)
      .catch(failCallOnError(member, call))
      .finally(() => releaseRequest(call, message));
  };
}

/** Returns a rejection handler that fails the call with the error. */
export function failCallOnError({ logger }: Member, call: ServerCall): (error: unknown) => void {
  return error => {
    if (failKnown(call, error)) return;
    logger.error('a handler failed', { path: call.path, error: String(error) });
    call.fail(Status.INTERNAL, 'internal error');
  };
}
