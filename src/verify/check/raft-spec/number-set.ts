// An add-only hash set of integers. The specification looks up every message of a simulation in it, millions per
// minute, and a table of 32-bit words takes a third of the time of a Set.

const FIRST_SLOTS = 1024;
/** The load factor at which the table doubles, so that a lookup takes one or two probes. */
const LOAD_FACTOR_MAX = 1 / 2;

export class NumberSet {
  /** The number of slots is a power of two. 0 marks an empty slot, so values are stored plus one. */
  #slots = new Int32Array(FIRST_SLOTS);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** @param value from 0 to 2^31 - 2 */
  add(value: number): void {
    const at = this.#find(value + 1);
    if (this.#slots[at] !== 0) return;
    this.#slots[at] = value + 1;
    this.#size += 1;
    if (this.#size > this.#slots.length * LOAD_FACTOR_MAX) this.#grow();
  }

  has(value: number): boolean {
    return this.#slots[this.#find(value + 1)] !== 0;
  }

  /** The slot that holds the stored value, or the empty slot where it belongs. */
  #find(kept: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let at = (kept ^ (kept >>> 15)) & mask;
    while (slots[at] !== 0 && slots[at] !== kept) at = (at + 1) & mask;
    return at;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(2 * old.length);
    for (const kept of old) if (kept !== 0) this.#slots[this.#find(kept)] = kept;
  }
}
