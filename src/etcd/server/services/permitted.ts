// Authorizes each request before it reaches its service. A member catches up before it rejects a call, because the
// user, token or permission may just have been created through another member.

import { type ErrorStatus, kontikiErrors } from '../../api/errors.ts';
import type { ServerCall, StreamCall } from '../../grpc/calls.ts';
import { tokenOf } from '../access/callers.ts';
import { type PermissionCheck, requires } from '../access/permission-checks.ts';
import type { Member } from '../member/member.ts';
import { failWith, refuse } from '../member/replies.ts';
import {
  failCallOnError,
  type Handle,
  holdRequest,
  releaseRequest,
  scheduled,
} from './handlers.ts';
import { caughtUp, failIfNoLeader, readLinearizable } from './linearizable-reads.ts';

/** Holds calls back until the member has caught up once: before that, even its authentication settings are old. */
export function afterCatchUp<C extends ServerCall>(member: Member, handle: Handle<C>): Handle<C> {
  const later = scheduled(member, handle);
  return (call, message) => {
    if (member.barrier.isOpen) return handle(call, message);
    holdRequest(call, message);
    passesBarrier(member, call)
      .finally(() => releaseRequest(call, message))
      .then(hasPassed => hasPassed && !call.ended && later(call, message))
      .catch(failCallOnError(member, call));
  };
}

/** Resolves to false when the member has not caught up in time; the call has then failed. */
function passesBarrier(member: Member, call: ServerCall): Promise<boolean> {
  return new Promise(resolve => {
    if (!member.barrier.isOpen && failIfNoLeader(member, call)) return resolve(false);
    member.barrier.whenOpen({
      ready: () => resolve(true),
      failed: error => {
        failWith(call, error);
        resolve(false);
      },
    });
  });
}

/**
 * Wraps a handler with a permission check. Root-only calls always catch up first, because many of them write no command
 * that would be checked again at apply time.
 */
export function permitted<C extends ServerCall>(
  member: Member,
  need: PermissionCheck,
  handle: Handle<C>,
): Handle<C> {
  const { callers } = member;
  const decide = scheduled<C>(member, (call, message) => {
    const refusal = callers.admit(call, need, message);
    if (refusal === null) handle(call, message);
    else refuse(call, refusal);
  });
  return (call, message) => {
    if (!callers.isAuthEnabled) return handle(call, message);
    if (need !== requires.root && callers.admit(call, need, message) === null)
      return handle(call, message);
    decideLater(member, call, message, decide);
  };
}

/** Makes a follower catch up before a membership change. With a stale log it might consider authentication disabled. */
export function whenCurrent<C extends ServerCall>(member: Member, handle: Handle<C>): Handle<C> {
  const later = scheduled(member, handle);
  return (call, message) => {
    if (member.driver.isLeader || member.driver.leader === 0) handle(call, message);
    else readLinearizable(member, call, () => later(call, message));
  };
}

function decideLater<C extends ServerCall>(
  member: Member,
  call: C,
  message: Uint8Array,
  decide: Handle<C>,
): void {
  holdRequest(call, message);
  refreshAuthState(member, call)
    .finally(() => releaseRequest(call, message))
    .then(() => call.ended || decide(call, message))
    .catch(failCallOnError(member, call));
}

async function refreshAuthState(member: Member, call: ServerCall): Promise<void> {
  const token = tokenOf(call);
  await caughtUp(member);
  if (token !== undefined) await member.callers.tokens.check(token);
}

type Verdict = (message: Uint8Array, refusal: ErrorStatus | null) => void;

/** Like permitted(), for the messages of a stream. Preserves their order. */
export function permittedMessages(
  member: Member,
  call: StreamCall,
  need: PermissionCheck,
  verdict: Verdict,
): (message: Uint8Array) => void {
  const { callers } = member;
  const waiting: Uint8Array[] = [];
  let undecided = 0;
  const decide = inStream(member, call, message => {
    undecided -= 1;
    if (call.ended) return;
    if (!callers.awaitsAuth) return verdict(message, callers.admit(call, need, message));
    // Clients retry a stream that fails, but not a watch that is cancelled.
    call.onCancel?.(call);
    refuse(call, kontikiErrors.awaitsAuth);
  });
  const decideWaiting = async (): Promise<void> => {
    while (waiting.length > 0) {
      const count = waiting.length;
      if (await passesBarrier(member, call)) await refreshAuthState(member, call);
      else call.onCancel?.(call);
      for (const message of waiting.splice(0, count)) {
        releaseRequest(call, message);
        decide(message);
      }
    }
  };
  return inStream(member, call, message => {
    if (undecided === 0 && member.barrier.isOpen && callers.admit(call, need, message) === null)
      return verdict(message, null);
    undecided += 1;
    holdRequest(call, message);
    if (waiting.push(message) === 1) decideWaiting().catch(failCallOnError(member, call));
  });
}

/**
 * Schedules a stream's message handler. A malformed message ends the stream, which cleans up as if it were cancelled.
 */
function inStream(
  member: Member,
  call: StreamCall,
  handle: (message: Uint8Array) => void,
): (message: Uint8Array) => void {
  const run = scheduled(member, (_: StreamCall, message) => {
    try {
      handle(message);
    } catch (error) {
      call.onCancel?.(call);
      throw error;
    }
  });
  return message => run(call, message);
}
