// Exactly-once writes. A write whose metadata names a session is deduplicated, however often it is retried. All other
// writes, including those of etcd's clients, are proposed as they are.

import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { type ErrorStatus, EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { SESSION_METADATA } from '../../api/store.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import { CachedResponse } from '../../kv/commands/session-responses.ts';
import type { Member } from '../member/member.ts';

export interface WriteSink extends ProposalSink {
  /** Called instead of applied() for a duplicate, after its cached response has been sent. */
  repeated(): void;
}

/** Proposes a write. Throws an EtcdError if its session metadata is invalid. */
export function proposeWrite(
  { driver, replies, callers }: Member,
  call: UnaryCall,
  command: Uint8Array,
  sink: WriteSink,
): void {
  const named = call.metadata.get(SESSION_METADATA);
  if (named === undefined) return driver.propose(command, sink);
  const { session: name, number } = parse(named);
  const session = callers.sessionsOf(call)?.sessionOf(name) ?? name;
  if (session === 0) throw new EtcdError(kontikiErrors.sessionEnded);
  driver.proposeInSession(session, number, command, {
    applied(result, index, term) {
      if (!(result instanceof CachedResponse)) return sink.applied(forSession(result), index, term);
      const { revision, body } = result;
      replies.send(call, revision, (bytes, writer) => writer.raw(bytes), body);
      sink.repeated();
    },
    failed: error => sink.failed(error),
  });
}

/**
 * Reports an invalid token as an ended session. The session caches the error, so a retry with a new token would fail
 * too.
 */
function forSession(result: unknown): unknown {
  const isOfToken = (result as Partial<ErrorStatus>).text === etcdErrors.invalidAuthToken.text;
  return isOfToken ? kontikiErrors.sessionEnded : result;
}

function parse(text: string): { readonly session: number; readonly number: number } {
  const [, session, number] = /^([1-9]\d{0,15})\/([1-9]\d{0,15})$/.exec(text) ?? [];
  const parsed = { session: Number(session), number: Number(number) };
  const isWhole = Number.isSafeInteger(parsed.session) && Number.isSafeInteger(parsed.number);
  if (!isWhole) throw new EtcdError(kontikiErrors.badSession);
  return parsed;
}
