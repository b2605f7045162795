// The interface through which locks, schedules and maps use the node whose log holds their tables.

import type { CallOptions } from '../../core/base/call.ts';
import type { LockCommand } from './locks/lock-table.ts';
import type { MapCommand } from './maps/map-table.ts';
import type { CombinedCommand } from './schedules/combined-commands.ts';
import type { ScheduleCommand } from './schedules/commands.ts';

/** A log entry that changes one of the tables. The stored key `order` holds the command for that table. */
export type CoordinationCommand =
  | { readonly kind: 'lock'; readonly order: LockCommand }
  | { readonly kind: 'map'; readonly order: MapCommand }
  | { readonly kind: 'schedule'; readonly order: ScheduleCommand | CombinedCommand };

/** Proposes a command, and resolves to the result of applying it to its table. */
export type Propose = <T>(command: CoordinationCommand, options: CallOptions) => Promise<T>;

/** A node that, while it is the leader, proposes the commands that advance the lock clock and announce due runs. */
export interface LeaderProposer {
  readonly isLeader: boolean;
  readonly term: number;
  /** Proposes a command without waiting for its result. */
  propose(command: CoordinationCommand): void;
}
