// The bytes of a node's unanswered commands, including those that still queue in its sessions. The driver has the
// same limit, but sees only the eight commands that a session has in flight.

import { KontikiError } from '../../../core/base/errors.ts';
import { LIMITS } from '../../../core/engine/driver/driver-types.ts';

/** Sessions leave this much free, so that a full queue does not keep locks from being renewed. */
const RESERVE_BYTES = 1024 * 1024;

export class PendingBytes {
  /** The bytes of all session commands, queued or in flight. */
  inSessions = 0;
  /** The bytes of all commands proposed outside a session. */
  direct = 0;

  hasRoomFor(bytes: number): boolean {
    return this.inSessions + this.direct + bytes <= LIMITS.pendingBytesMax;
  }

  hasRoomInSessions(bytes: number): boolean {
    return this.hasRoomFor(bytes + RESERVE_BYTES);
  }
}

export function pendingLimitError(): KontikiError {
  const text = `this node's pending commands have reached the limit of ${LIMITS.pendingBytesMax} bytes. Wait for some to complete first.`;
  return new KontikiError('OVERLOADED', 'not-applied', text);
}
