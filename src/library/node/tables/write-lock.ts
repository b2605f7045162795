// The write lock of a database whose transactions run on one node (docs/adr/0038). Pure: stepLock() is what every node
// applies, and nextAction() is what a node does about the lock.
//
// A transaction runs against the state of one version of the lock, and commits only if that is still the version. Time
// decides when a waiter takes over, and so only who has to wait.

import type { AbsentPeers } from '../../../core/engine/driver/driver-types.ts';
import { unreachable } from '../../../core/engine/raft/assert.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';

/** The id of a writer, in a stored format. `process` is random, so that a restarted node does not inherit the lock. */
export type WriterId = readonly [node: NodeId, process: number];

/** The replicated state of the write lock, in a stored format. */
export interface WriteLock {
  /** Rises with each grant and each commit. */
  readonly version: number;
  readonly holder: WriterId | null;
  /** In order of arrival, at most one for each node. */
  readonly waiting: readonly WriterId[];
  /** The holder has announced that it may be silent for this long. */
  readonly holdMs: number;
  /** The node of the last commit. */
  readonly lastNode: NodeId;
}

/**
 * A writer's intention for the lock after a commit. `keep` continues a batch, `queue` has more transactions but lets the
 * waiters go first, and `pass` has none. `free`, from cluster format 9 on, has none and keeps no idle lock.
 */
export type AfterCommit = 'keep' | 'queue' | 'pass' | 'free';

/** A command of the write lock, in a stored format. `base` and `expired` are versions. */
export type LockCommand = { readonly writer: WriterId } & (
  | { readonly do: 'acquire'; readonly expired?: number }
  | {
      readonly do: 'commit';
      readonly base: number;
      readonly next: AfterCommit;
      readonly holdMs?: number;
      /** From cluster format 9 on: the commit takes a free lock. If it is refused, it counts as `acquire`. */
      readonly takes?: true;
    }
  | { readonly do: 'release'; readonly base: number }
);

export const FREE_LOCK: WriteLock = {
  version: 0,
  holder: null,
  waiting: [],
  holdMs: 0,
  lastNode: 0,
};

/** Whether the transactions of this commit have run on the current state, and so are to be applied. */
export function mayCommit(
  lock: WriteLock,
  { writer, base, takes }: LockCommand & { readonly do: 'commit' },
): boolean {
  return takes && lock.holder === null ? lock.version === base : holds(lock, writer, base);
}

/** The write lock after a command, or null if the command changes nothing. */
export function stepLock(lock: WriteLock, command: LockCommand): WriteLock | null {
  const { writer } = command;
  const others = lock.waiting.filter(([node]) => node !== writer[0]);
  switch (command.do) {
    case 'acquire':
      if (isSame(lock.holder, writer)) return null;
      // The other waiters may have died with the holder. Those that have not ask again.
      if (lock.holder === null || command.expired === lock.version) return grant(lock, [writer]);
      return isWaiting(lock, writer) ? null : { ...lock, waiting: [...others, writer] };
    case 'release':
      if (holds(lock, writer, command.base)) return grant(lock, lock.waiting);
      return isWaiting(lock, writer) ? { ...lock, waiting: others } : null;
    case 'commit': {
      if (!mayCommit(lock, command))
        return command.takes ? stepLock(lock, { do: 'acquire', writer }) : null;
      const { next, holdMs = 0 } = command;
      const committed = { ...lock, lastNode: writer[0] };
      if (next === 'keep') return { ...grant(committed, [writer, ...lock.waiting]), holdMs };
      // Behind a load balancer the next write comes from another node, so only a repeated writer keeps an idle lock.
      const isRepeated = lock.waiting.length === 0 && lock.lastNode === writer[0];
      const stays = next === 'queue' || (next === 'pass' && isRepeated);
      return grant(committed, stays ? [...lock.waiting, writer] : lock.waiting);
    }
    default:
      return unreachable(command);
  }
}

function grant(lock: WriteLock, [holder, ...waiting]: readonly WriterId[]): WriteLock {
  return { ...lock, version: lock.version + 1, holder: holder ?? null, waiting, holdMs: 0 };
}

function holds(lock: WriteLock, writer: WriterId, base: number): boolean {
  return lock.version === base && isSame(lock.holder, writer);
}

function isWaiting({ waiting }: WriteLock, writer: WriterId): boolean {
  return waiting.some(other => isSame(other, writer));
}

export function isSame(one: WriterId | null, other: WriterId): boolean {
  return one !== null && one[0] === other[0] && one[1] === other[1];
}

/**
 * The time for which a holder with an announced hold may be gone before it loses the lock. A holder whose statement blocks
 * its event loop can't connect again, as it must after the reload of a proxy.
 */
export const ANNOUNCED_RECONNECT_MS = 10_000;

/**
 * The releases that the leader proposes for writers that it misses. The waiters come first, or one would get the lock. If the
 * holder runs after all, either its commit or the release finds another version, and is refused.
 */
export function releasesOfAbsent(
  { holder, waiting, version, holdMs }: WriteLock,
  absent: AbsentPeers,
  takeoverMs: number,
): LockCommand[] {
  const absenceOf = ([node]: WriterId) => absent.get(node) ?? { isGone: false, ms: 0 };
  const writers = waiting.filter(
    writer => absenceOf(writer).isGone || absenceOf(writer).ms > takeoverMs,
  );
  if (holder !== null) {
    const { isGone, ms } = absenceOf(holder);
    const isWanted = waiting.length > writers.length;
    if (
      holdMs > 0 ? isGone && ms >= ANNOUNCED_RECONNECT_MS : isGone || (isWanted && ms > takeoverMs)
    )
      writers.push(holder);
  }
  return writers.map(writer => ({ do: 'release', writer, base: version }));
}

/** A holder without transactions keeps the lock this long, unless another node waits. */
const IDLE_MS = 100;

export interface WriterFacts {
  readonly lock: WriteLock;
  readonly self: WriterId;
  readonly hasTransactions: boolean;
  /** The first transaction can run again unnoticed, so it need not wait for a free lock. */
  readonly mayRunUnlocked?: boolean;
  readonly isClosing: boolean;
  /** The base of a commit or release that has failed. It may still be applied, so no transaction runs on that version. */
  readonly failedBase: number | null;
  /** The time since this node's last batch. */
  readonly idleMs: number;
  /** The time for which this node has seen one version, under one leader. */
  readonly silentMs: number;
  readonly takeoverMs: number;
  /** The holder is no longer a member, so it can never commit or release. */
  readonly isHolderRemoved?: boolean;
}

/** A writer's next action. `wait` needs a timer, and `none` does not. */
export type WriterAction = 'run' | 'acquire' | 'takeOver' | 'release' | 'wait' | 'none';

export function nextAction(facts: WriterFacts): WriterAction {
  const { lock, self, hasTransactions } = facts;
  if (isSame(lock.holder, self)) {
    if (facts.failedBase === lock.version) return 'release';
    if (hasTransactions) return 'run';
    const isWanted = lock.waiting.length > 0 || facts.isClosing;
    return isWanted || facts.idleMs >= IDLE_MS ? 'release' : 'wait';
  }
  // The holder is an earlier process of this node.
  if (lock.holder?.[0] === self[0]) return 'takeOver';
  if (!hasTransactions) return isWaiting(lock, self) ? 'release' : 'none';
  if (lock.holder === null && facts.mayRunUnlocked && facts.failedBase !== lock.version)
    return 'run';
  if (!isWaiting(lock, self)) return 'acquire';
  if (facts.isHolderRemoved) return 'takeOver';
  return facts.silentMs > facts.takeoverMs + lock.holdMs ? 'takeOver' : 'wait';
}
