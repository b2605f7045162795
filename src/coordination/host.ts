// The interface through which locks, schedules and maps use the node whose log holds their tables.

import type { CallOptions } from '../base/call.ts';
import type { LockOrder } from './locks/lock-table.ts';
import type { MapOrder } from './maps/map-table.ts';
import type { ScheduleOrder } from './schedules/schedule-table.ts';

/** A log entry that changes one of the tables. */
export type Order =
  | { readonly kind: 'lock'; readonly order: LockOrder }
  | { readonly kind: 'map'; readonly order: MapOrder }
  | { readonly kind: 'schedule'; readonly order: ScheduleOrder };

/** Puts an order into the log, and resolves to the table's answer. */
export type Give = <T>(order: Order, options: CallOptions) => Promise<T>;

/** A node that, while it leads, tells the others how time passes and what is due. */
export interface TimeTeller {
  readonly isLeader: boolean;
  readonly term: number;
  /** Puts an order into the log without waiting for it. */
  tell(order: Order): void;
}
