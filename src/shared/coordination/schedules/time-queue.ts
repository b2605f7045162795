// A priority queue of names by time: a binary heap in which a name can be moved or removed. Equal times are ordered by
// name, so the order depends only on the content, and is the same on a node that has loaded a snapshot.

interface Item {
  readonly name: string;
  time: number;
  position: number;
}

export class TimeQueue {
  readonly #heap: Item[] = [];
  readonly #items = new Map<string, Item>();

  get size(): number {
    return this.#heap.length;
  }

  /** The earliest time; infinite if the queue is empty. */
  get firstTime(): number {
    return this.#heap[0]?.time ?? Number.POSITIVE_INFINITY;
  }

  /** Removes and returns the earliest name. The queue must not be empty. */
  shift(): string {
    const { name } = this.#heap[0]!;
    this.delete(name);
    return name;
  }

  /** Adds or moves a name. An infinite time removes it. */
  set(name: string, time: number): void {
    if (time === Number.POSITIVE_INFINITY) return this.delete(name);
    const item = this.#items.get(name) ?? { name, time, position: this.size };
    item.time = time;
    this.#items.set(name, item);
    this.#settle(item, item.position);
  }

  delete(name: string): void {
    const item = this.#items.get(name);
    if (item === undefined) return;
    this.#items.delete(name);
    const last = this.#heap.pop()!;
    if (last !== item) this.#settle(last, item.position);
  }

  clear(): void {
    this.#heap.length = 0;
    this.#items.clear();
  }

  /** Puts the item at a position, and moves it up or down until the heap is in order. */
  #settle(item: Item, position: number): void {
    this.#place(item, position);
    for (let other = this.#outOfOrder(item); other !== null; other = this.#outOfOrder(item)) {
      const target = other.position;
      this.#place(other, item.position);
      this.#place(item, target);
    }
  }

  /** The parent or child with which the item must change places. */
  #outOfOrder(item: Item): Item | null {
    const { position } = item;
    const parent = position === 0 ? null : this.#heap[(position - 1) >> 1]!;
    if (parent !== null && isBefore(item, parent)) return parent;
    const left = this.#heap[2 * position + 1];
    const right = this.#heap[2 * position + 2];
    const child = right !== undefined && isBefore(right, left!) ? right : left;
    return child !== undefined && isBefore(child, item) ? child : null;
  }

  #place(item: Item, position: number): void {
    item.position = position;
    this.#heap[position] = item;
  }
}

function isBefore(a: Item, b: Item): boolean {
  return a.time === b.time ? a.name < b.name : a.time < b.time;
}
