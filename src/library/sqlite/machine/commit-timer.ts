// Decides how long batches share one transaction of SQLite. A long transaction writes a page once for many commands, and
// loses nothing in a crash, because the log has its commands. But its commit blocks the event loop for each changed page.

/** A transaction ends when no batch has come for this long, so that the file of a quiet node is current. */
const QUIET_MS = 20;
const AGE_MS_MAX = 250;
const COMMIT_BYTES_TARGET = 4 * 1024 * 1024;

export class CommitTimer {
  readonly #commit: () => void;
  #timer: NodeJS.Timeout | null = null;
  #openedAt = 0;
  #hasNewBatch = false;
  #ageMsMax = QUIET_MS;

  /** @param commit Is called again and again, until stop() is called. */
  constructor(commit: () => void) {
    this.#commit = commit;
  }

  get isRunning(): boolean {
    return this.#timer !== null;
  }

  batchEnded(): void {
    this.#hasNewBatch = this.#timer !== null;
    if (this.#timer !== null) return;
    this.#openedAt = performance.now();
    this.#timer = setInterval(() => this.#check(), QUIET_MS);
  }

  /** `node:sqlite` can't count the changed pages of an open transaction, so each commit sets the limit for the next one. */
  committed(bytes: number, ageMs: number): void {
    this.#ageMsMax = Math.min(AGE_MS_MAX, ageMs * Math.min(2, COMMIT_BYTES_TARGET / bytes));
  }

  /** Returns the age of the transaction. */
  stop(): number {
    if (this.#timer === null) return 0;
    clearInterval(this.#timer);
    this.#timer = null;
    return performance.now() - this.#openedAt;
  }

  #check(): void {
    const isQuiet = !this.#hasNewBatch;
    this.#hasNewBatch = false;
    const ageAtNextCheck = performance.now() - this.#openedAt + QUIET_MS;
    if (isQuiet || ageAtNextCheck > this.#ageMsMax) this.#commit();
  }
}
