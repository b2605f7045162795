// A set of whole numbers that only grows. The specification asks it about every message of a simulation,
// some millions a minute: a table of 32-bit words takes a third of the time of a Set.

const FIRST_SLOTS = 1024;
/** Full to this part, the table is doubled: a look then takes one or two steps. */
const FULL = 1 / 2;

export class NumberSet {
  /** A power of two of slots; 0 is an empty one, so numbers are kept as themselves plus one. */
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
    if (this.#size > this.#slots.length * FULL) this.#grow();
  }

  has(value: number): boolean {
    return this.#slots[this.#find(value + 1)] !== 0;
  }

  /** Where it stands, or would stand. */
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
