// Writes that take effect once, however often they are sent: those whose metadata names a session. All others,
// and all of etcd's clients, go into the log as they always did.

import { type ErrorStatus, EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { SESSION_METADATA } from '../../api/store.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import { KeptAnswer } from '../../kv/commands/session-responses.ts';
import type { ProposalSink } from '../../replica/driver/driver-types.ts';
import type { Member } from '../member/member.ts';

export interface WriteSink extends ProposalSink {
  /** In the place of applied(): it was done before, and its answer has been sent again. */
  repeated(): void;
}

/** Throws an EtcdError for metadata that is none of a session. */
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
      if (!(result instanceof KeptAnswer)) return sink.applied(forSession(result), index, term);
      const { revision, body } = result;
      replies.send(call, revision, (bytes, writer) => writer.raw(bytes), body);
      sink.repeated();
    },
    failed: error => sink.failed(error),
  });
}

/** The session keeps a refusal, so a new token would not help a client that repeats its number there. */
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
