// Rule `disk-reserve`: refuses a batch before it fills a disk. A node without room for its log ends, and can't start again.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { RunNode, RunState } from '../state/run-state.ts';

/** The free bytes of a member's disk. A new object is a new measurement. */
export interface Measured {
  readonly freeBytes: number | null;
}

export interface RoomParts {
  readonly node: RunNode;
  readonly state: RunState;
  /** The last measurement of that member. That of this node is made now. */
  diskOf(id: NodeId): Measured | undefined;
}

const MIB = 1024 * 1024;
/** Room for a node's next segments of the log and its database's WAL, and for the application's writes until the next check. */
const RESERVE_BYTES = 64 * MIB;
const CHECK_EVERY_BYTES = MIB / 4;
/** Without the reserve, an epoch may still add this many rows. So the application can start, and its users can delete data. */
const NEW_ROWS_MAX = 128;

/** Returns the check for each part of an epoch, which takes the part's bytes. It throws if the data must not grow. */
export function roomGuard({ node, state, diskOf }: RoomParts): (bytes: number) => void {
  /** The last measurement of each member, with the bytes that had been sent before it. */
  const seen = new Map<NodeId, { readonly disk: Measured; readonly sent: number }>();
  let sent = 0;
  let sentAtCheck = 0;
  /** The fewest rows since the room began to lack. */
  let leastRows = Infinity;
  const lacksRoom = (id: NodeId): boolean => {
    const disk = diskOf(id);
    if (disk === undefined || disk.freeBytes === null) return false;
    if (seen.get(id)?.disk !== disk) seen.set(id, { disk, sent: sentAtCheck });
    // A peer measures every few seconds, and has since stored these bytes.
    return disk.freeBytes - (sent - seen.get(id)!.sent) < RESERVE_BYTES;
  };
  return bytes => {
    sent += bytes;
    if (sent - sentAtCheck < CHECK_EVERY_BYTES) return;
    const members = node.members.list().map(({ id }) => id);
    const lacking = members.filter(lacksRoom);
    sentAtCheck = sent;
    // A minority of full disks must not stop the application.
    if (!lacking.includes(node.id) && 2 * lacking.length < members.length) {
      leastRows = Infinity;
      return;
    }
    const rows = state.rowCount;
    leastRows = Math.min(leastRows, rows);
    if (rows - leastRows <= NEW_ROWS_MAX) return;
    const names = lacking.map(node.applicationPort.nameOf).join(' and ');
    throw new Error(
      `the data can't grow, because the disk of ${names} has less than ${RESERVE_BYTES / MIB} MiB free. Delete data, or give each node room for four times the data, and 150 MiB more`,
    );
  };
}
