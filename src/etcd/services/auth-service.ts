// The Auth service of a server whose permissions are off.

import { encodeAuthStatusResponse } from '../../api/auth-codec.ts';
import { etcdErrors } from '../../api/errors.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { refuse } from '../member/replies.ts';

/** A client that is set up with a user knows this very error, and goes on without a token. */
export function authenticate(call: UnaryCall): void {
  refuse(call, etcdErrors.authNotEnabled);
}

export function authStatus({ replies, kv }: Member, call: UnaryCall): void {
  const response = { header: null, enabled: false, authRevision: 1 };
  replies.send(call, kv.store.revision, encodeAuthStatusResponse, response);
}
