// The driver's calls as data, so that they can be queued or forwarded to another instance.

import type { Driver } from '../../../core/engine/driver/driver.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { unreachable } from '../../../core/engine/raft/assert.ts';
import { NO_DATA, type SessionId } from '../../../core/engine/raft/types.ts';
import type { MapQuery } from '../../../core/replica/replica.ts';

export type Caller = Pick<
  Driver,
  'propose' | 'proposeInSession' | 'openSession' | 'closeSession' | 'read'
>;

export type Request =
  | { readonly do: 'propose' | 'openSession' }
  /** A client's read may query a map, or ask that the lease cover a lock with this TTL. */
  | { readonly do: 'read'; readonly query?: MapQuery; readonly lockTtlMs?: number }
  | { readonly do: 'proposeInSession'; readonly session: SessionId; readonly sequence: number }
  | { readonly do: 'closeSession'; readonly session: SessionId };

/** A pending call. */
export interface PendingCall {
  readonly request: Request;
  readonly data: Uint8Array;
  readonly sink: ProposalSink;
  readonly timeoutMs?: number | undefined;
}

export function callerOf(take: (pendingCall: PendingCall) => void): Caller {
  return {
    propose: (data, sink, timeoutMs) => take({ request: { do: 'propose' }, data, sink, timeoutMs }),
    proposeInSession: (session, sequence, data, sink) =>
      take({ request: { do: 'proposeInSession', session, sequence }, data, sink }),
    openSession: sink => take({ request: { do: 'openSession' }, data: NO_DATA, sink }),
    closeSession: (session, sink) =>
      take({ request: { do: 'closeSession', session }, data: NO_DATA, sink }),
    read(reader, timeoutMs) {
      const sink: ProposalSink = {
        applied: () => reader.ready(),
        failed: error => reader.failed(error),
      };
      take({ request: { do: 'read' }, data: NO_DATA, sink, timeoutMs });
    },
  };
}

export function perform(driver: Caller, { request, data, sink, timeoutMs }: PendingCall): void {
  switch (request.do) {
    case 'propose':
      return driver.propose(data, sink, timeoutMs);
    case 'proposeInSession':
      return driver.proposeInSession(request.session, request.sequence, data, sink);
    case 'openSession':
      return driver.openSession(sink);
    case 'closeSession':
      return driver.closeSession(request.session, sink);
    case 'read':
      return driver.read(
        { ready: () => sink.applied(null, 0, 0), failed: error => sink.failed(error) },
        timeoutMs,
      );
    default:
      return unreachable(request);
  }
}
