// The maps of a service: replicated state beside the user's machine, changed by log entries alone. Values
// are kept as the text they have in the log, so no reader can change what is in here.

import { jsonCodec } from '../base/json-codec.ts';

const NAME = 'maps';

/** The texts by the name of the map, then by key. */
type Maps = Map<string, Map<string, string>>;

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

  entries(map: string): [key: string, text: string][] {
    return [...(this.#maps.get(map) ?? [])];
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

  /** Writes the maps into the bookkeeping that goes into a snapshot. */
  save(names: Map<string, Uint8Array>): void {
    if (this.#maps.size === 0) names.delete(NAME);
    else names.set(NAME, jsonCodec.encode(this.#maps));
  }

  load(names: ReadonlyMap<string, Uint8Array>): void {
    const saved = names.get(NAME);
    this.#maps = saved === undefined ? new Map() : (jsonCodec.decode(saved) as Maps);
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
