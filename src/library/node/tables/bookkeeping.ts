// The bookkeeping of a machine in memory. Values that change with every batch are encoded only when they are read.

import type { BookkeepingChanges } from '../../../core/engine/driver/machine.ts';

export class Bookkeeping {
  /** The encoded values. A name in `#lazy` is missing or outdated here. */
  readonly encoded: Map<string, Uint8Array>;
  readonly #lazy = new Map<string, () => Uint8Array>();

  constructor(values: Iterable<[string, Uint8Array]> = []) {
    this.encoded = new Map(values);
  }

  change(changes: BookkeepingChanges): void {
    for (const [name, value] of changes) {
      this.#lazy.delete(name);
      if (value === null) this.encoded.delete(name);
      else this.encoded.set(name, value);
    }
  }

  setLazily(name: string, encode: () => Uint8Array): void {
    this.#lazy.set(name, encode);
  }

  /** The names that start with `prefix`, in order, with their values. */
  *entries(prefix: string): Iterable<[name: string, value: Uint8Array]> {
    for (const [name, encode] of this.#lazy) this.encoded.set(name, encode());
    this.#lazy.clear();
    const names = [...this.encoded.keys()].filter(name => name.startsWith(prefix)).sort();
    for (const name of names) yield [name, this.encoded.get(name)!];
  }
}
