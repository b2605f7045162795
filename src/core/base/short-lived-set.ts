// A set for members that come and go quickly, such as requests in progress.
//
// Once the table of a Set is in V8's old generation, so is each table that replaces it, and a replaced table still refers to
// its members. They then survive every minor collection, and cause frequent major ones. A copy has a young table again.

const DELETIONS_PER_COPY = 256;

export class ShortLivedSet<T> implements Iterable<T> {
  #members = new Set<T>();
  #deletions = 0;

  get size(): number {
    return this.#members.size;
  }

  add(member: T): void {
    this.#members.add(member);
  }

  delete(member: T): boolean {
    if (!this.#members.delete(member)) return false;
    if (++this.#deletions >= DELETIONS_PER_COPY + this.#members.size) {
      this.#members = new Set(this.#members);
      this.#deletions = 0;
    }
    return true;
  }

  clear(): void {
    this.#members = new Set();
  }

  /** Yields the present members in order, except those that are deleted before their turn. */
  *[Symbol.iterator](): Generator<T, void> {
    for (const member of [...this.#members]) if (this.#members.has(member)) yield member;
  }
}
