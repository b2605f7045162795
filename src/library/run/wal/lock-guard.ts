// Rule `lost-locks`: lets the launcher change the WAL index or checkpoint only while the application has its locks.

export interface Locks {
  /** A process of the application that uses the index without its locks. */
  findLoser(): number | undefined;
  /** Like findLoser(), but much faster: it looks only at the processes that had their locks then. */
  findNewLoser(): number | undefined;
}

/** Moves wait this many times as long as the last search took, because a search reads many files. */
const PAUSE_FACTOR = 20;
const PAUSE_MS_MAX = 500;

export class LockGuard {
  loser: number | undefined;
  readonly #locks: Locks | undefined;
  #dueAt = 0;

  constructor(locks: Locks | undefined) {
    this.#locks = locks;
  }

  get isDue(): boolean {
    return performance.now() >= this.#dueAt;
  }

  /** Call it right before the change. @param isThorough False if no change of the index is expected. */
  allows(isThorough: boolean): boolean {
    if (this.#locks === undefined) return true;
    const from = performance.now();
    this.loser = isThorough ? this.#locks.findLoser() : this.#locks.findNewLoser();
    this.#dueAt = from + Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * (performance.now() - from));
    return this.loser === undefined;
  }

  /** Call it after the change, and before any answer passes. Throws if the locks were lost in between. */
  confirm(): void {
    const pid = this.#locks?.findNewLoser();
    if (pid !== undefined)
      throw new Error(`${lostLocksText(pid)}, so its open reads may be wrong. ${KEEP_LOCKS}`);
  }
}

export function lostLocksText(pid: number): string {
  return `process ${pid} of the application has lost its SQLite locks by closing the database's -shm file`;
}

export const KEEP_LOCKS =
  'Let it leave that file out of its archives and copies, or make them in another process';
