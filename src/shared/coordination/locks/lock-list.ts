// The public view of the cluster's locks and elections, and the names under which they are stored.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { LockTable, QueuedRequest } from './lock-table.ts';

export interface LockInfo {
  readonly name: string;
  readonly kind: 'lock' | 'election';
  readonly holder: LockRequestInfo;
  /** In the order in which they will get the lock. */
  readonly waiters: readonly LockRequestInfo[];
}

export interface LockRequestInfo {
  readonly node: NodeId;
  /** The `name` of that node. This and `ageMs` are null for a request from before the cluster's upgrade to 0.4. */
  readonly host: string | null;
  readonly token: number;
  /** For how long it has held the lock, or waited. Time without a leader does not count. */
  readonly ageMs: number | null;
}

/** Inspects the locks and elections of the whole cluster, from any node. */
export interface LockControl {
  /** Those that have a holder, sorted by name. */
  list(): Promise<LockInfo[]>;
}

/** Name prefixes reserved for the locks of elections, schedules and the node itself. */
const RESERVED_PREFIX = /^(?:elections|schedules|locks)\//;
const ESCAPE = 'locks/';
export const ELECTION_PREFIX = 'elections/';

/** The stored name of a user's lock. A user's lock never collides with an election's, even under the same name. */
export function userLockName(name: string): string {
  return typeof name === 'string' && RESERVED_PREFIX.test(name) ? `${ESCAPE}${name}` : name;
}

/** What the user calls the lock with this stored name; null for the locks of schedules and of the node itself. */
export function publicLock(stored: string): Pick<LockInfo, 'name' | 'kind'> | null {
  if (stored.startsWith(ELECTION_PREFIX))
    return { name: stored.slice(ELECTION_PREFIX.length), kind: 'election' };
  const name = stored.startsWith(ESCAPE) ? stored.slice(ESCAPE.length) : stored;
  return userLockName(name) === stored ? { name, kind: 'lock' } : null;
}

export function listLocks(table: LockTable): LockInfo[] {
  const all = [...table.queues].flatMap(([stored, queue]) => {
    const lock = publicLock(stored);
    if (lock === null) return [];
    const [holder, ...waiters] = queue.map(request => requestInfo(table, request));
    return { ...lock, holder: holder!, waiters };
  });
  return all.sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
}

/** Describes a request for a lock. A request's id begins with the id of its node. */
export function requestInfo(table: LockTable, request: Readonly<QueuedRequest>): LockRequestInfo {
  const { id, token, host = null, since } = request;
  const ageMs = since === undefined ? null : table.clock - since;
  return { node: Number.parseInt(id, 10), host, token, ageMs };
}
