// The maps of a service: replicated state beside the user's machine, changed by log entries alone. Values
// are kept as the text they have in the log, so no reader can change what is in here.

import { linesOf, type Maps } from './map-image.ts';

/** A key without a text has no value. */
export interface MapOrder {
  readonly map: string;
  readonly key: string;
  readonly text?: string;
  /** What must be there now for the order to count; null: nothing. Left out, it always counts. */
  readonly expected?: string | null;
}

export interface MapListener {
  /** One key of a map has, or, with null, all of them may have another value. */
  changed(map: string | null, key: string): void;
  /** The node has ended. */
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

  /** In the order of keys(). */
  texts(map: string): string[] {
    return [...(this.#maps.get(map)?.values() ?? [])];
  }

  listen(listener: MapListener): () => void {
    this.#listeners.add(listener);
    if (this.#end !== null) listener.ended(this.#end.error);
    return () => this.#listeners.delete(listener);
  }

  /** Nothing changes any more; null: the node was told to end. */
  end(error: Error | null): void {
    this.#end = { error };
    for (const listener of this.#listeners) listener.ended(error);
  }

  /** Whether the order counted. */
  apply({ map, key, text, expected }: MapOrder): boolean {
    const before = this.get(map, key);
    if (expected !== undefined && (before ?? null) !== expected) return false;
    if (text !== undefined) this.#put(map, key, text);
    else this.#remove(map, key);
    if (before !== text) this.#tell(map, key);
    return true;
  }

  /** For a snapshot; null when there is no map. */
  lines(): Iterable<string> | null {
    return this.#maps.size === 0 ? null : linesOf(this.#maps);
  }

  load(maps: Maps): void {
    this.#maps = maps;
    this.#tell(null, '');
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

  #tell(map: string | null, key: string): void {
    for (const listener of this.#listeners) listener.changed(map, key);
  }
}
