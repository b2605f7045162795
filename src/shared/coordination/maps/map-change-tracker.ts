// Tracks, for one watcher of a map, which keys have changed since the watcher last saw them.

import type { MapTable } from './map-table.ts';

export class MapChangeTracker {
  readonly close: () => void;
  readonly #table: MapTable;
  readonly #map: string;
  /** Keys for which the watcher has seen a value. A restored snapshot may lack them. */
  readonly #known = new Set<string>();
  /** Keys that have changed since the current round began. */
  readonly #changed = new Set<string>();
  /** The keys still to be delivered in the current round, in reverse order. */
  #round: string[];
  #end: { readonly error: unknown } | null = null;
  #wake: () => void = () => {};

  constructor(table: MapTable, map: string) {
    this.#table = table;
    this.#map = map;
    this.#round = table.keys(map).reverse();
    this.close = table.listen(this);
  }

  changed(map: string | null, key: string): void {
    if (map === this.#map) this.#changed.add(key);
    else if (map === null) this.#restart();
    else return;
    this.#wake();
  }

  ended(error: unknown): void {
    this.#end = { error };
    this.#wake();
  }

  /** Waits for a changed key. Returns false once the watch has ended. */
  async waitForChange(): Promise<boolean> {
    while (this.#end === null) {
      if (this.#round.length + this.#changed.size > 0) return true;
      await new Promise<void>(resolve => {
        this.#wake = resolve;
      });
    }
    if (this.#end.error !== null) throw this.#end.error;
    return false;
  }

  /** Returns the next changed key, whose current value the caller must deliver. After a restore there may be none. */
  take(): string | undefined {
    if (this.#round.length === 0) this.#round = [...this.#changed].reverse();
    const key = this.#round.pop();
    if (key === undefined) return undefined;
    this.#changed.delete(key);
    if (this.#has(key)) this.#known.add(key);
    else this.#known.delete(key);
    return key;
  }

  #restart(): void {
    const gone = [...this.#known].filter(key => !this.#has(key));
    this.#round = gone.concat(this.#table.keys(this.#map)).reverse();
  }

  #has(key: string): boolean {
    return this.#table.get(this.#map, key) !== undefined;
  }
}
