// A stable driver for the callers of an instance, which delegates to whichever replica is running.

import type { Clock } from '../../../core/base/clock.ts';
import { endedError, KontikiError } from '../../../core/base/errors.ts';
import {
  IGNORING_SINK,
  type ProposalSink,
  type ReadSink,
} from '../../../core/engine/driver/driver-types.ts';
import type { NodeDriver } from '../../../core/replica/replica.ts';
import { isInternal, isVersionedCommand } from '../../node/formats/envelope.ts';
import type { LeaseGate } from '../calls/lease-gate.ts';
import type { Caller } from '../calls/requests.ts';
import type { Incarnation } from '../replica/incarnation.ts';

interface FacadeHost extends Pick<NodeDriver, 'id' | 'closed' | 'report' | 'stop' | 'kill'> {
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly gate: LeaseGate | null;
  incarnation(): Incarnation;
  /** Null unless the instance is a standby whose calls go through the store. */
  standby(): Caller | null;
  lacksState(): boolean;
  /** A command for the application's state machine has been answered. */
  acknowledged(): void;
  /** Calls `run` once the next replica runs or the instance has ended. Returns false if no replica is being started. */
  afterSwitch(run: () => void): boolean;
  /** Null until the instance has ended. */
  end(): { readonly error: KontikiError | null } | null;
}

export interface DriverFacade extends NodeDriver {
  readonly readTables: NodeDriver['read'];
}

const DISPLACED =
  'this instance is no longer a member of its cluster, and is rejoining. Try again.';

type Failed = ReadSink['failed'];
type Send = (failed: Failed, timeoutMs: number | undefined) => void;

export function driverFacade(host: FacadeHost): DriverFacade {
  const {
    incarnation,
    lacksState,
    acknowledged,
    end,
    clock,
    requestTimeoutMs,
    afterSwitch,
    gate,
    standby,
    ...rest
  } = host;
  const current = () => incarnation().replica.driver;
  const gated = (target: () => Caller): (() => Caller) => {
    const behindGate = gate?.before(target);
    return behindGate === undefined ? target : () => behindGate;
  };
  const direct = () => standby() ?? incarnation().caller;
  const caller = gated(direct);
  const stateReader = gated(() => standby() ?? incarnation().localCaller);
  // The end of one replica is a transient error: locks, sessions and schedules retry.
  const translated = (error: KontikiError): KontikiError => {
    if (error.code !== 'STOPPED') return error;
    const ended = end();
    if (ended !== null) return endedError(ended.error, error.outcome);
    return new KontikiError('LEADER_CHANGED', error.outcome, DISPLACED);
  };
  // Bootstrap replaces the replica while the application's first calls wait. They move to the next replica, in order.
  const sendAcrossSwitch = (
    sink: { failed: Failed },
    timeoutMs: number | undefined,
    send: Send,
  ): void => {
    const until = clock.now() + (timeoutMs ?? requestTimeoutMs);
    const again = () => send(failed, Math.max(1, until - clock.now()));
    const failed: Failed = error => {
      const isUnsent = error.code === 'STOPPED' && error.outcome === 'not-applied';
      if (!isUnsent || end() !== null || !afterSwitch(again)) sink.failed(translated(error));
    };
    send(failed, timeoutMs);
  };
  const write = (sink: ProposalSink, data?: Uint8Array): ProposalSink => ({
    applied(result, index, term) {
      if (data !== undefined && !isInternal(data)) acknowledged();
      sink.applied(result, index, term);
    },
    failed: error => sink.failed(translated(error)),
  });
  const read = (sink: ReadSink): ReadSink => ({
    ready: (...values) => sink.ready(...values),
    failed: error => sink.failed(translated(error)),
  });
  // localRead() must work after a read, but the read index may be before this instance joined, or before its later
  // writes as a guest. So read again until the state is complete.
  const readState = (sink: ReadSink, timeoutMs: number | undefined): void => {
    const until = clock.now() + (timeoutMs ?? requestTimeoutMs);
    const ready: ReadSink['ready'] = (...values) => {
      if (lacksState()) readState(sink, Math.max(1, until - clock.now()));
      else sink.ready(...values);
    };
    stateReader().read({ ...sink, ready }, timeoutMs);
  };
  return {
    ...rest,
    get leader() {
      return incarnation().leader;
    },
    get isCutOff() {
      return current().isCutOff === true;
    },
    get isLeader() {
      return current().isLeader;
    },
    get term() {
      return incarnation().term;
    },
    get appliedIndex() {
      return current().appliedIndex;
    },
    entryAt: index => current().entryAt(index),
    propose(data, sink, timeoutMs) {
      // Nobody learns of these results. They include the steps of the lock clock, which must not be delayed.
      const target = sink === IGNORING_SINK ? direct : caller;
      // The version was checked for this cluster. Older instances of the next one would stop at the command.
      if (isVersionedCommand(data)) return caller().propose(data, write(sink, data), timeoutMs);
      sendAcrossSwitch(sink, timeoutMs, (failed, ms) =>
        target().propose(data, { ...write(sink, data), failed }, ms),
      );
    },
    proposeInSession: (id, sequence, data, sink) =>
      caller().proposeInSession(id, sequence, data, write(sink, data)),
    openSession: sink => caller().openSession(write(sink)),
    closeSession: (id, sink) => caller().closeSession(id, write(sink)),
    read: (sink, timeoutMs) =>
      sendAcrossSwitch(sink, timeoutMs, (failed, ms) => readState({ ...read(sink), failed }, ms)),
    readTables: (sink, timeoutMs) =>
      sendAcrossSwitch(sink, timeoutMs, (failed, ms) =>
        caller().read({ ...read(sink), failed }, ms),
      ),
    whenApplied: (index, sink) => current().whenApplied(index, read(sink)),
    changeMembership: (changes, data, index, sink) =>
      current().changeMembership(changes, data, index, write(sink)),
    transferLeadership: (to, sink) => current().transferLeadership(to, read(sink)),
    campaign: () => current().campaign(),
  };
}
