// The uncommitted changes of a map, set or object. They are kept beside it, because a deleted key could not be put back in its place.

export interface Keyed<K> {
  has(key: K): boolean;
  get(key: K): unknown;
  set(key: K, value: unknown): void;
  delete(key: K): void;
  keys(): Iterable<K>;
}

export class Overlay<K> {
  /** The removed keys that iterations have passed over. */
  skipped = 0;
  readonly #base: Keyed<K>;
  readonly #changed = new Map<K, unknown>();
  readonly #removed = new Set<K>();
  /** New keys, and those that were removed and set again. Both come last. */
  readonly #added = new Map<K, unknown>();

  constructor(base: Keyed<K>) {
    this.#base = base;
  }

  get growth(): number {
    return this.#added.size - this.#removed.size;
  }

  has(key: K): boolean {
    return this.#added.has(key) || this.#isInBase(key);
  }

  get(key: K): unknown {
    if (this.#added.has(key)) return this.#added.get(key);
    if (this.#removed.has(key)) return undefined;
    return (this.#changed.has(key) ? this.#changed : this.#base).get(key);
  }

  set(key: K, value: unknown): void {
    (this.#isInBase(key) ? this.#changed : this.#added).set(key, value);
  }

  delete(key: K): boolean {
    if (this.#added.delete(key)) return true;
    if (!this.#isInBase(key)) return false;
    this.#changed.delete(key);
    this.#removed.add(key);
    return true;
  }

  /** Follows the changes that are made meanwhile, as the iterator of a Map does. */
  *keys(): Generator<K> {
    for (const key of this.#base.keys()) {
      if (this.#removed.has(key)) this.skipped += 1;
      else yield key;
    }
    yield* this.#added.keys();
  }

  commit(): void {
    for (const key of this.#removed) this.#base.delete(key);
    for (const [key, value] of this.#changed) this.#base.set(key, value);
    for (const [key, value] of this.#added) this.#base.set(key, value);
  }

  #isInBase(key: K): boolean {
    return this.#base.has(key) && !this.#removed.has(key);
  }
}
