// Lets a producer continue while its last write or sync is still running. One step runs at a time.

export class BackgroundStep {
  #last: Promise<void> = Promise.resolve();

  /** Waits for the previous step, and starts this one. After a failed step it rejects, and starts nothing. */
  async start(step: () => Promise<void>): Promise<void> {
    await this.#last;
    this.#last = step();
    // The next call reports the error.
    this.#last.catch(() => {});
  }

  /** Settles as the last step does. */
  finished(): Promise<void> {
    return this.#last;
  }
}
