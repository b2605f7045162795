// The sizes of the server's queues and buffers. They shrink with the heap and with the memory limit of a container, so
// that a burst or a slow follower slows the clients down instead of getting the member killed. Node itself limits the
// heap to half of a container's memory, but to no less than 256 MB.

const MIB = 1024 * 1024;
/** The memory of a member that has been under load, without the buffers below. */
const BASE_BYTES = 160 * MIB;
const SPARE_BYTES_MIN = 96 * MIB;
/** The share of a buffer that does not depend on the size of the heap. */
const OFF_HEAP = Infinity;

/**
 * For each buffer, its size with plenty of memory, its largest share of the heap, and its largest share of what a
 * container has beyond the base. The shares are small, because freed buffers stay until the next collection.
 */
const BUFFERS = {
  /** Events that wait for watches. A watch that exceeds this catches up from the history instead. */
  watchEvents: [256 * MIB, 1 / 8, 1 / 16],
  /** All that is held for clients. Open calls and their headers are on the heap, and messages are outside it. */
  clients: [1024 * MIB, 1 / 2, 1 / 3],
  /** The same for one connection. From a quarter of it on, its large requests get their flow-control windows in turn. */
  connection: [256 * MIB, OFF_HEAP, 1 / 3],
  /** Responses that a connection has not read, at which it gets no further large one. */
  unsent: [32 * MIB, OFF_HEAP, 1 / 32],
  /** Writes that wait to be proposed. They count towards `clients` too. */
  waitingWrites: [512 * MIB, 1 / 4, 1 / 6],
  /** Applied but unflushed data, at which this member's new writes wait. */
  unflushed: [128 * MIB, 1 / 4, 1 / 20],
  /** The same, at which applying pauses, because other members still admit writes. */
  unflushedHard: [512 * MIB, OFF_HEAP, 1 / 10],
  /** The log between two compactions, and again the part that is kept for followers. */
  logCompaction: [64 * MIB, OFF_HEAP, 1 / 20],
  /** The log that a leader keeps for a follower that is catching up, and a follower before it is applied. */
  logHeld: [256 * MIB, OFF_HEAP, 1 / 8],
  /** Entries in flight to one follower. */
  replication: [16 * MIB, OFF_HEAP, 1 / 40],
} as const;

export type MemoryBudget = Readonly<Record<keyof typeof BUFFERS, number>>;

export function memoryBudget(heapBytes: number, limitBytes: number | null): MemoryBudget {
  const spareBytes = Math.max(SPARE_BYTES_MIN, (limitBytes ?? Infinity) - BASE_BYTES);
  const sizes = Object.entries(BUFFERS).map(([name, [bytesMax, ofHeap, ofSpare]]) => {
    const fromHeap = ofHeap * heapBytes;
    return [name, Math.floor(Math.min(bytesMax, fromHeap, ofSpare * spareBytes))];
  });
  return Object.fromEntries(sizes) as MemoryBudget;
}

/**
 * The size limit of V8's old generation. V8 reports one limit for both generations, and `--max-old-space-size` leaves the
 * young one at up to 192 MB.
 */
export function oldSpaceBytes(heapBytes: number, nodeOptions: string): number {
  const given = [...nodeOptions.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1);
  return Math.min(heapBytes, Number(given?.[1] ?? 0) * MIB || Infinity);
}
