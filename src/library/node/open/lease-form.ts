// The read leases of a node (core/engine/driver/leases/read-leases.ts), as its machine and `leaseReads` determine them.

import { type Clock, wallOf } from '../../../core/base/clock.ts';
import { LeaseCell } from '../../../core/engine/driver/leases/lease-cell.ts';
import type { LeaseForm } from '../../../core/engine/driver/leases/read-leases.ts';
import { describeMachine } from '../interfaces/description.ts';

/**
 * The form of read leases for these options. Undefined unless the machine is a sqliteDatabase(). That of `kontiki run` has
 * one writer, and reads through no driver.
 */
export function leaseFormOf(options: {
  readonly machine: object;
  readonly leaseReads?: boolean;
}): LeaseForm | undefined {
  const { engine } = describeMachine(options.machine);
  if (engine === undefined || engine.hasOneWriter) return undefined;
  if (options.leaseReads === undefined) return 'cautious';
  return options.leaseReads ? 'full' : 'none';
}

/** The cell of a node without a thread. */
export function leaseCellOn(clock: Clock): LeaseCell {
  return new LeaseCell({ now: () => clock.now(), wall: () => wallOf(clock) });
}
