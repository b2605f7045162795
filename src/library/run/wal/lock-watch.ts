// Rule `read-only-wal` holds for the application too: a process that closes any descriptor of the WAL index, as when it archives its
// folder, loses all its locks on it. Its own connections still respect each other, but the launcher no longer sees their
// reads. The sign is the lock that SQLite keeps on one byte for as long as it has the index mapped.

import { descriptorsOf, hasMapped, isForkWithoutExec, locksByte } from '../process/process-list.ts';
import type { Locks } from './lock-guard.ts';
import { OPEN_LOCK_BYTE } from './wal-index.ts';

const LOOKS = 16;

export class LockWatch implements Locks {
  readonly #index: string;
  readonly #processes: () => readonly number[];
  /** The descriptor through which each process has taken the lock, or null once it has lost it. */
  readonly #users = new Map<number, string | null>();
  #isSupported: boolean | undefined;

  constructor(path: string, processes: () => readonly number[]) {
    this.#index = `${path}-shm`;
    this.#processes = processes;
  }

  /** Call it while the launcher has the database open. */
  findLoser(): number | undefined {
    // Some sandboxes show no locks at all.
    this.#isSupported ??= descriptorsOf(process.pid, this.#index).some(one =>
      locksByte(process.pid, one, OPEN_LOCK_BYTE),
    );
    if (!this.#isSupported) return undefined;
    return [...new Set([...this.#processes(), ...this.#users.keys()])].find(pid =>
      this.#hasLost(pid),
    );
  }

  findNewLoser(): number | undefined {
    return [...this.#users.keys()].find(pid => this.#hasLost(pid));
  }

  #hasLost(pid: number): boolean {
    const known = this.#users.get(pid);
    if (known && locksByte(pid, known, OPEN_LOCK_BYTE)) return false;
    // SQLite opens, locks and maps the index in this order. Only repeated looks tell a loss from connections that come and go.
    for (let looks = known === null ? 1 : LOOKS; looks > 0; looks--) {
      const descriptors = hasMapped(pid, this.#index) ? descriptorsOf(pid, this.#index) : [];
      const locking = descriptors.find(one => locksByte(pid, one, OPEN_LOCK_BYTE));
      if (locking !== undefined) this.#users.set(pid, locking);
      else if (descriptors.length === 0) this.#users.delete(pid);
      // A forked worker inherits the mapping, but no locks.
      else if (known !== undefined || !isForkWithoutExec(pid)) continue;
      return false;
    }
    this.#users.set(pid, null);
    return true;
  }
}
