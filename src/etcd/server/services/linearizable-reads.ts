// Helpers for linearizable reads, and for calls that require a leader.

import { etcdErrors } from '../../api/errors.ts';
import type { ServerCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { failWith, refuse } from '../member/replies.ts';

/** Calls `ready` once this member has applied everything committed before the call. Fails the call on a timeout. */
export function readLinearizable(member: Member, call: ServerCall, ready: () => void): void {
  member.driver.read({
    ready: () => failIfUnauthorized(member, call) || ready(),
    failed: error => failWith(call, error),
  });
}

/** Authorizes a call again after a wait. If it is no longer permitted, fails it and returns true. */
export function failIfUnauthorized({ callers }: Member, call: ServerCall): boolean {
  const refusal = callers.reauthorize(call);
  if (refusal !== null) refuse(call, refusal);
  return refusal !== null;
}

/** Resolves when this member has applied all that is committed, or can't learn what that is. */
export function caughtUp({ driver }: Member): Promise<void> {
  if (driver.leader === 0) return Promise.resolve();
  return new Promise(resolve => driver.read({ ready: () => resolve(), failed: () => resolve() }));
}

/**
 * Fails the call and returns true if it carries the `hasleader` header, and there has been no leader for an election timeout.
 * Clients move their watches here just when a crashed leader is replaced, and etcd's Go client ends a refused watch for good.
 */
export function failIfNoLeader({ driver, measures, config }: Member, call: ServerCall): boolean {
  if (driver.leader !== 0 || call.metadata.get('hasleader') !== 'true') return false;
  if (measures.leaderlessMs < config.electionTimeoutMs) return false;
  refuse(call, etcdErrors.noLeader);
  return true;
}
