// Reads that see all that was committed when they came, and calls that want a leader or nothing.

import { etcdErrors } from '../../api/errors.ts';
import type { ServerCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { failWith, refuse } from '../member/replies.ts';

/** Calls back once this member has applied that much; fails the call when it does not in time. */
export function readCurrent(member: Member, call: ServerCall, ready: () => void): void {
  member.driver.read({
    ready: () => lostRights(member, call) || ready(),
    failed: error => failWith(call, error),
  });
}

/** For a call that has waited. If its caller may not make it any more, it has failed. */
export function lostRights({ callers }: Member, call: ServerCall): boolean {
  const refusal = callers.admitAgain(call);
  if (refusal !== null) refuse(call, refusal);
  return refusal !== null;
}

/** Resolves when this member has applied all that is committed, or can't learn what that is. */
export function caughtUp({ driver }: Member): Promise<void> {
  if (driver.leader === 0) return Promise.resolve();
  return new Promise(resolve => driver.read({ ready: () => resolve(), failed: () => resolve() }));
}

/** Clients that ask for a leader want to know at once that there is none: then the call has failed. */
export function lacksLeader({ driver }: Member, call: ServerCall): boolean {
  if (driver.leader !== 0 || call.metadata.get('hasleader') !== 'true') return false;
  refuse(call, etcdErrors.noLeader);
  return true;
}
