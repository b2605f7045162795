// One driver for the callers of an instance, whichever of its replicas runs.

import { endedError, KontikiError } from '../../base/errors.ts';
import type { Driver } from '../../replica/driver/driver.ts';
import type { ProposalSink, ReadSink } from '../../replica/driver/driver-types.ts';
import type { NodeDriver } from '../../replica/replica.ts';

interface Lives extends Pick<NodeDriver, 'id' | 'closed' | 'report' | 'stop' | 'kill'> {
  current(): Driver;
  /** Null until the instance has ended. */
  end(): { readonly error: KontikiError | null } | null;
}

const DISPLACED =
  'this instance has lost its place in the cluster, and seeks a new one. Try again.';

export function lastingDriver({ current, end, ...rest }: Lives): NodeDriver {
  // The end of one replica is a passing error: locks, sessions and schedules try again.
  const translated = (error: KontikiError): KontikiError => {
    if (error.code !== 'STOPPED') return error;
    const ended = end();
    if (ended !== null) return endedError(ended.error, error.outcome);
    return new KontikiError('LEADER_CHANGED', error.outcome, DISPLACED);
  };
  const write = (sink: ProposalSink): ProposalSink => ({
    applied: (result, index, term) => sink.applied(result, index, term),
    failed: error => sink.failed(translated(error)),
  });
  const read = (sink: ReadSink): ReadSink => ({
    ready: (...values) => sink.ready(...values),
    failed: error => sink.failed(translated(error)),
  });
  return {
    ...rest,
    get leader() {
      return current().leader;
    },
    get isLeader() {
      return current().isLeader;
    },
    get term() {
      return current().term;
    },
    get appliedIndex() {
      return current().appliedIndex;
    },
    entryAt: index => current().entryAt(index),
    propose: (data, sink, timeoutMs) => current().propose(data, write(sink), timeoutMs),
    proposeInSession: (id, sequence, data, sink) =>
      current().proposeInSession(id, sequence, data, write(sink)),
    openSession: sink => current().openSession(write(sink)),
    closeSession: (id, sink) => current().closeSession(id, write(sink)),
    read: (sink, timeoutMs) => current().read(read(sink), timeoutMs),
    whenApplied: (index, sink) => current().whenApplied(index, read(sink)),
    changeMembership: (changes, data, index, sink) =>
      current().changeMembership(changes, data, index, write(sink)),
    transferLeadership: (to, sink) => current().transferLeadership(to, read(sink)),
    campaign: () => current().campaign(),
  };
}
