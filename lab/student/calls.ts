// The RPCs of a student's Raft on the lab's network. Requests and replies travel as JSON, so servers share no objects.

import type { Network, Packet } from '../cluster/network.ts';
import type { Exchange, Method, Request } from './step.ts';

/** The receiving side of a call: one incarnation of a server. */
export interface Callee {
  /** Returns false if the incarnation has ended. `respond` gets the reply as JSON. */
  receive(from: number, method: Method, args: string, respond: (reply: string) => void): boolean;
}

export interface Caller {
  readonly id: number;
  isAlive(): boolean;
  /** Called with the reply as JSON. */
  answered(exchange: Exchange, reply: string): void;
  lost(): void;
}

const REQUEST_KINDS = {
  requestVote: 'voteRequest',
  appendEntries: 'append',
  installSnapshot: 'snapshot',
} as const;

/** Sends a request. The caller gets exactly one call of `answered` or `lost`, although messages may be duplicated. */
export function call(
  network: Network,
  caller: Caller,
  callee: Callee | null,
  request: Request,
  json: string,
): void {
  const { method, peer } = request;
  let isSettled = false;
  const settle = (notify: () => void): void => {
    if (!isSettled && caller.isAlive()) notify();
    isSettled = true;
  };
  const lose = (): void => settle(() => caller.lost());
  const respond = (reply: string): void => {
    const exchange = { ...request, reply: JSON.parse(reply) } as Exchange;
    const deliver = (): boolean => {
      settle(() => caller.answered(exchange, reply));
      return caller.isAlive();
    };
    const route = { from: peer, to: caller.id, bytes: reply.length, entries: 0 };
    network.send({ ...route, ...describeReply(exchange), deliver, lose });
  };
  network.send({
    from: caller.id,
    to: peer,
    kind: REQUEST_KINDS[method],
    bytes: json.length,
    entries: request.method === 'appendEntries' ? request.args.entries.length : 0,
    granted: null,
    deliver: () => callee?.receive(caller.id, method, json, respond) ?? false,
    lose,
  });
}

function describeReply({ method, reply }: Exchange): Pick<Packet, 'kind' | 'granted'> {
  if (method === 'requestVote') return { kind: 'voteReply', granted: reply.voteGranted };
  if (method === 'installSnapshot') return { kind: 'snapshotReply', granted: null };
  return { kind: reply.success ? 'appendAccepted' : 'appendRejected', granted: reply.success };
}
