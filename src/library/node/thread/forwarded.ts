// The calls that cross to the replica's thread unchanged. A new one needs a line in one of the two tables; its type and
// the code on the replica's side follow from that.

import type { KontikiError, Outcome } from '../../../core/base/errors.ts';
import type { Driver } from '../../../core/engine/driver/driver.ts';
import type { ProposalSink, ReadSink } from '../../../core/engine/driver/driver-types.ts';
import type { LogIndex, Term } from '../../../core/engine/raft/types.ts';
import type { Replica } from '../../../core/replica/replica.ts';

interface SinkCall {
  /** The position of the sink among the arguments. A timeout, if the call takes one, follows it. */
  readonly sinkAt: number;
  /** The outcome if the thread is blocked past the timeout; omitted for a call without a timeout. */
  readonly timedOut?: Outcome;
}

/** Calls of the driver, which answers through a sink. */
const SINK_CALLS = {
  propose: { sinkAt: 1, timedOut: 'unknown' },
  proposeInSession: { sinkAt: 3, timedOut: 'unknown' },
  openSession: { sinkAt: 0, timedOut: 'unknown' },
  closeSession: { sinkAt: 1, timedOut: 'unknown' },
  read: { sinkAt: 0, timedOut: 'not-applied' },
  whenApplied: { sinkAt: 1 },
  changeMembership: { sinkAt: 3 },
  transferLeadership: { sinkAt: 1 },
} as const satisfies { [Name in keyof Driver]?: SinkCall };

/** Calls that return their answer, or a promise of it. */
function plainCalls(replica: Replica) {
  const { driver, membership } = replica;
  return {
    ...bound(replica, 'keepAnswers', 'close'),
    ...bound(replica.control, 'restrict', 'announce', 'fail'),
    birth: (): number => replica.control.birth,
    ...bound(driver, 'campaign', 'stop'),
    failDriver: (error: KontikiError): void => driver.fail(error),
    ...bound(membership, 'change', 'keep'),
    ...bound(membership.members, 'add', 'replace', 'remove', 'move'),
    keptAnswers: (): string => replica.keptAnswers,
    ready: (): Promise<void> => membership.ready,
  };
}

export type SinkName = keyof typeof SINK_CALLS;
type Sink = ProposalSink & ReadSink;
type AnyCall = (...args: unknown[]) => unknown;
/** The arguments of `applied()`; null for `ready()`. */
type Reply = readonly [result: unknown, index: LogIndex, term: Term] | null;

export type ForwardedCalls = ReturnType<typeof plainCalls> &
  Record<SinkName, (...args: unknown[]) => Promise<Reply>>;

/** The receiving side, in the replica's thread. */
export function serveForwardedCalls(replica: Replica): ForwardedCalls {
  const withSinks = forEachSinkCall((name, { sinkAt }, args): Promise<Reply> => {
    return new Promise((resolve, failed) => {
      const sink: Sink = {
        applied: (...reply) => resolve(reply),
        ready: () => resolve(null),
        failed,
      };
      args[sinkAt] = sink;
      (replica.driver[name] as AnyCall)(...args);
    });
  });
  return { ...plainCalls(replica), ...withSinks };
}

export interface Sender {
  /** The error for a call after the node has ended; null while it runs. */
  refusal(): KontikiError | null;
  send(name: SinkName, args: unknown[], timedOut?: Outcome, timeoutMs?: number): Promise<Reply>;
}

/** The sending side, in the service's thread: the driver's methods, whose sinks stay in this thread. */
export function forwardDriverCalls(sender: Sender): Pick<Driver, SinkName> {
  return forEachSinkCall((name, { sinkAt, timedOut }, args): void => {
    const sink = args[sinkAt] as Sink;
    const refusal = sender.refusal();
    if (refusal !== null) return sink.failed(refusal);
    args[sinkAt] = null;
    void sender.send(name, args, timedOut, args[sinkAt + 1] as number | undefined).then(
      reply => (reply === null ? sink.ready() : sink.applied(...reply)),
      error => sink.failed(error),
    );
  });
}

function forEachSinkCall<T>(
  run: (name: SinkName, call: SinkCall, args: unknown[]) => T,
): Record<SinkName, (...args: unknown[]) => T> {
  const calls = Object.entries(SINK_CALLS) as [SinkName, SinkCall][];
  const methods = calls.map(([name, call]) => [
    name,
    (...args: unknown[]) => run(name, call, args),
  ]);
  return Object.fromEntries(methods);
}

function bound<T, Name extends keyof T>(target: T, ...names: Name[]): Pick<T, Name> {
  const methods = names.map(name => [name, (target[name] as AnyCall).bind(target)]);
  return Object.fromEntries(methods);
}
