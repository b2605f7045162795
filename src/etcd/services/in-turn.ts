// Every request takes part in the turn's budget: one connection's thousands of requests in one packet keep
// nobody's heartbeat waiting.

import { etcdErrors } from '../../api/errors.ts';
import type { ServerCall } from '../../grpc/calls.ts';
import { Status } from '../../grpc/status.ts';
import type { Member } from '../member/member.ts';
import { failKnown, guarded, refuse } from '../member/replies.ts';

export type Handle<C, R = void> = (call: C, message: Uint8Array) => R;

/** Requests of one connection are handled in their order, whichever calls they belong to. */
export function inTurn<C extends ServerCall>(
  { work, logger, kv }: Member,
  handle: Handle<C>,
): Handle<C> {
  const serve = guarded(handle);
  // A node that fails is closed before its connections are: other members may answer meanwhile.
  const run: Handle<C> = (call, message) =>
    kv.isClosed ? refuse(call, etcdErrors.stopped) : serve(call, message);
  const runLater: Handle<C> = (call, message) => {
    call.connection.holdUnsent(-message.length);
    try {
      if (!call.ended) run(call, message);
    } catch (error) {
      logger.error('a handler failed', { path: call.path, error: String(error) });
      call.fail(Status.INTERNAL, 'internal error');
    }
  };
  return (call, message) => {
    if (work.hasTimeFor(call.connection)) return run(call, message);
    call.connection.holdUnsent(message.length);
    work.begin(call.connection, () => runLater(call, message));
  };
}

/** The request is on the account of its caller until the handler has settled. */
export function awaited<C extends ServerCall>(
  member: Member,
  handle: Handle<C, Promise<void>>,
): Handle<C> {
  return (call, message) => {
    call.connection.holdWaiting(message.length);
    void handle(call, message)
      .catch(failing(member, call))
      .finally(() => call.connection.holdWaiting(-message.length));
  };
}

/** Ends a call with the reason for which its promise was rejected. */
export function failing({ logger }: Member, call: ServerCall): (error: unknown) => void {
  return error => {
    if (failKnown(call, error)) return;
    logger.error('a handler failed', { path: call.path, error: String(error) });
    call.fail(Status.INTERNAL, 'internal error');
  };
}
