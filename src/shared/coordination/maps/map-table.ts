// The shared maps: replicated state next to the user's state machine, changed only by log entries. Values are kept as
// encoded strings, so readers can't mutate them.

import { linesOf, type Maps } from './map-image.ts';

/** Sets a key to the encoded value `text`, or deletes the key if `text` is omitted. */
export interface MapCommand {
  readonly map: string;
  readonly key: string;
  readonly text?: string;
  /**
   * Compare-and-set: the encoded value that the key must have, or null if it must be absent. Omitted for a plain write.
   */
  readonly expected?: string | null;
}

export interface MapListener {
  /** Called when the entry at `index` has changed a key. `map` is null after a restore, when any key may have changed. */
  changed(map: string | null, key: string, index: number): void;
  /** Called when the node has stopped. */
  ended(error: Error | null): void;
}

export class MapTable {
  readonly #listeners = new Set<MapListener>();
  #maps: Maps = new Map();
  /** Null while the node runs. */
  #end: { readonly error: Error | null } | null = null;

  get(map: string, key: string): string | undefined {
    return this.#maps.get(map)?.get(key);
  }

  keys(map: string): string[] {
    return [...(this.#maps.get(map)?.keys() ?? [])];
  }

  /** The name of each map, and its number of keys. */
  sizes(): [string, number][] {
    return [...this.#maps].map(([name, entries]) => [name, entries.size]);
  }

  /** The encoded values, in the order of keys(). */
  texts(map: string): string[] {
    return [...(this.#maps.get(map)?.values() ?? [])];
  }

  listen(listener: MapListener): () => void {
    this.#listeners.add(listener);
    if (this.#end !== null) listener.ended(this.#end.error);
    return () => this.#listeners.delete(listener);
  }

  /** Ends all watches because the node has stopped. The error is null after close(). */
  end(error: Error | null): void {
    this.#end = { error };
    for (const listener of this.#listeners) listener.ended(error);
  }

  /** Applies a command, and returns false if its comparison failed. */
  apply({ map, key, text, expected }: MapCommand, index = 0): boolean {
    const before = this.get(map, key);
    if (expected !== undefined && (before ?? null) !== expected) return false;
    if (text !== undefined) this.#put(map, key, text);
    else this.#remove(map, key);
    if (before !== text) this.#notify(map, key, index);
    return true;
  }

  /** Serializes the maps for a snapshot. Returns null if there are none. */
  lines(): Iterable<string> | null {
    return this.#maps.size === 0 ? null : linesOf(this.#maps);
  }

  load(maps: Maps, index = 0): void {
    this.#maps = maps;
    this.#notify(null, '', index);
  }

  #put(map: string, key: string, text: string): void {
    const entries = this.#maps.get(map);
    if (entries === undefined) this.#maps.set(map, new Map([[key, text]]));
    else entries.set(key, text);
  }

  #remove(map: string, key: string): void {
    const entries = this.#maps.get(map);
    entries?.delete(key);
    if (entries?.size === 0) this.#maps.delete(map);
  }

  #notify(map: string | null, key: string, index: number): void {
    for (const listener of this.#listeners) listener.changed(map, key, index);
  }
}
