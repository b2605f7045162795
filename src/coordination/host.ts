// The interface through which locks, schedules and maps use the node whose log holds their tables.

import type { CallOptions } from '../base/call.ts';
import type { LockOrder } from './locks/lock-table.ts';
import type { MapOrder } from './maps/map-table.ts';
import type { ScheduleOrder } from './schedules/schedule-table.ts';

/** A log entry that changes one of the tables. The stored key `order` holds the command for that table. */
export type Order =
  | { readonly kind: 'lock'; readonly order: LockOrder }
  | { readonly kind: 'map'; readonly order: MapOrder }
  | { readonly kind: 'schedule'; readonly order: ScheduleOrder };

/** Proposes a command, and resolves to the result of applying it to its table. */
export type Give = <T>(order: Order, options: CallOptions) => Promise<T>;

/** A node that, while it is the leader, proposes the commands that advance the lock clock and announce due runs. */
export interface TimeTeller {
  readonly isLeader: boolean;
  readonly term: number;
  /** Proposes a command without waiting for its result. */
  tell(order: Order): void;
}
