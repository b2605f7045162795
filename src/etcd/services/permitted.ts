// No request reaches its service before its caller's rights are checked. A member catches up before it
// refuses: a user, a token or a permission may have come by another member a moment ago.

import type { ErrorStatus } from '../../api/errors.ts';
import type { ServerCall, StreamCall } from '../../grpc/calls.ts';
import { tokenOf } from '../access/callers.ts';
import { type Need, needs } from '../access/needs.ts';
import type { Member } from '../member/member.ts';
import { failWith, refuse } from '../member/replies.ts';
import { caughtUp, lacksLeader, readCurrent } from './current-reads.ts';
import { failing, type Handle, inTurn } from './in-turn.ts';

/** What a waiting message takes of the heap beside its bytes. */
const WAITING_BYTES = 256;

/** Holds calls back until the member has caught up once: before that, even its authentication settings are old. */
export function afterCatchUp<C extends ServerCall>(member: Member, handle: Handle<C>): Handle<C> {
  const later = inTurn(member, handle);
  return (call, message) => {
    if (member.barrier.isOpen) return handle(call, message);
    call.connection.holdWaiting(message.length);
    passesBarrier(member, call)
      .finally(() => call.connection.holdWaiting(-message.length))
      .then(hasPassed => hasPassed && !call.ended && later(call, message))
      .catch(failing(member, call));
  };
}

/** Resolves to false when the member has not caught up in time; the call has then failed. */
function passesBarrier(member: Member, call: ServerCall): Promise<boolean> {
  return new Promise(resolve => {
    if (!member.barrier.isOpen && lacksLeader(member, call)) return resolve(false);
    member.barrier.whenOpen({
      ready: () => resolve(true),
      failed: error => {
        failWith(call, error);
        resolve(false);
      },
    });
  });
}

/** Many calls of root write no command that would be checked again, so the member catches up before each. */
export function permitted<C extends ServerCall>(
  member: Member,
  need: Need,
  handle: Handle<C>,
): Handle<C> {
  const { callers } = member;
  const decide = inTurn<C>(member, (call, message) => {
    const refusal = callers.admit(call, need, message);
    if (refusal === null) handle(call, message);
    else refuse(call, refusal);
  });
  return (call, message) => {
    if (!callers.areChecked) return handle(call, message);
    if (need !== needs.root && callers.admit(call, need, message) === null)
      return handle(call, message);
    decideLater(member, call, message, decide);
  };
}

/** For changes of members: a follower that still reads the old log would take permissions for switched off. */
export function whenCurrent<C extends ServerCall>(member: Member, handle: Handle<C>): Handle<C> {
  const later = inTurn(member, handle);
  return (call, message) => {
    if (member.driver.isLeader || member.driver.leader === 0) handle(call, message);
    else readCurrent(member, call, () => later(call, message));
  };
}

function decideLater<C extends ServerCall>(
  member: Member,
  call: C,
  message: Uint8Array,
  decide: Handle<C>,
): void {
  call.connection.holdWaiting(message.length);
  learnOf(member, call)
    .finally(() => call.connection.holdWaiting(-message.length))
    .then(() => call.ended || decide(call, message))
    .catch(failing(member, call));
}

async function learnOf(member: Member, call: ServerCall): Promise<void> {
  const token = tokenOf(call);
  await caughtUp(member);
  if (token !== undefined) await member.callers.tokens.check(token);
}

type Verdict = (message: Uint8Array, refusal: ErrorStatus | null) => void;

/** The same for the messages of a stream, which keep their order. */
export function permittedMessages(
  member: Member,
  call: StreamCall,
  need: Need,
  verdict: Verdict,
): (message: Uint8Array) => void {
  const { callers } = member;
  const waiting: Uint8Array[] = [];
  let undecided = 0;
  const decide = inStream(member, call, message => {
    undecided -= 1;
    if (!call.ended) verdict(message, callers.admit(call, need, message));
  });
  const decideWaiting = async (): Promise<void> => {
    while (waiting.length > 0) {
      const count = waiting.length;
      if (await passesBarrier(member, call)) await learnOf(member, call);
      else call.onCancel?.(call);
      for (const message of waiting.splice(0, count)) {
        call.connection.holdWaiting(-message.length - WAITING_BYTES);
        decide(message);
      }
    }
  };
  return inStream(member, call, message => {
    if (undecided === 0 && member.barrier.isOpen && callers.admit(call, need, message) === null)
      return verdict(message, null);
    undecided += 1;
    call.connection.holdWaiting(message.length + WAITING_BYTES);
    if (waiting.push(message) === 1) decideWaiting().catch(failing(member, call));
  });
}

/** A message that does not decode ends its stream, which then lets go of what it holds as if it were cancelled. */
function inStream(
  member: Member,
  call: StreamCall,
  handle: (message: Uint8Array) => void,
): (message: Uint8Array) => void {
  const run = inTurn(member, (_: StreamCall, message) => {
    try {
      handle(message);
    } catch (error) {
      call.onCancel?.(call);
      throw error;
    }
  });
  return message => run(call, message);
}
