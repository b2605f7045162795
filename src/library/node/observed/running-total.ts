// A counter over sources that come, go and restart at zero, such as links. Prometheus would take a fall for a restart.

export class RunningTotal<Key> {
  #total = 0;
  #last = new Map<Key, number>();

  /** Takes the present count of each source, and returns the total, which never falls. */
  update(counts: Iterable<readonly [Key, number]>): number {
    const now = new Map(counts);
    for (const [key, count] of now) {
      const before = this.#last.get(key) ?? 0;
      this.#total += count >= before ? count - before : count;
    }
    this.#last = now;
    return this.#total;
  }
}
