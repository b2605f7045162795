// The interface by which a node starts and stops its parts, and passes the events of its replica to them.

import type { Clock, Random } from '../../../core/base/clock.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { NodeReplica, ReplicaEvents } from '../../../core/replica/replica.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';

/** The node's identity, time and log. */
export interface NodeBasics {
  readonly id: NodeId;
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Logs an error, even if the node has no logger. */
  readonly failed: (text: string) => void;
  /** Logs a warning, even if the node has no logger. */
  readonly warn: (text: string) => void;
}

/** The inputs that all parts get. */
export interface PartInputs extends NodeBasics {
  readonly machine: TypedMachine<AnyStateMachine>;
  readonly replica: NodeReplica;
}

/**
 * One part of a node, with its own timers and event handlers. Parts begin and get events in the order of the node's list,
 * and stop in the reverse order.
 */
export interface NodePart extends Partial<Omit<ReplicaEvents, 'stopped'>> {
  /** Starts the timers. It is not called on a node that has failed during its start, because nothing would stop them. */
  begin?(): void;
  /** Called when the replica has stopped, also without begin(). */
  stop?(error: KontikiError | null): void;
  /** Called before a simulated crash: the part must write nothing more. stop() follows. */
  kill?(): void;
}

/**
 * The replica's event handlers, which pass each event to all parts.
 * @param parts May be filled after the replica has been created.
 */
export function eventsFor(
  parts: readonly NodePart[],
  stopped: ReplicaEvents['stopped'],
): ReplicaEvents {
  const toAll =
    <Name extends keyof NodePart & keyof ReplicaEvents>(name: Name) =>
    (...args: Parameters<Required<ReplicaEvents>[Name]>): void => {
      for (const part of parts) if (part[name] !== undefined) Reflect.apply(part[name], part, args);
    };
  return {
    joined: toAll('joined'),
    leaderChanged: toAll('leaderChanged'),
    leaderReached: toAll('leaderReached'),
    presenceChanged: toAll('presenceChanged'),
    applied: toAll('applied'),
    membersChanged: toAll('membersChanged'),
    stalled: toAll('stalled'),
    restored: toAll('restored'),
    displaced: toAll('displaced'),
    stopped(error) {
      for (const part of parts.toReversed()) part.stop?.(error);
      stopped(error);
    },
  } satisfies Required<ReplicaEvents>;
}
