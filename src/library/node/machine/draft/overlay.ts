// The uncommitted changes of a map, set or object. A deletion is kept beside it, because the key could not be put back in its
// place. Other changes go into it at once and are undone at an abort, so that an object which the program has kept shows them.

import { type Lifetime, placeOfLateWrite } from './kept-views.ts';

const ABSENT = Symbol('absent');

export interface Keyed<K> {
  has(key: K): boolean;
  get(key: K): unknown;
  set(key: K, value: unknown): void;
  delete(key: K): void;
  keys(): Iterable<K>;
}

interface Written<K> {
  readonly key: K;
  readonly before: unknown;
  readonly previous: Written<K> | null;
}

/**
 * The changes that a draft has made to the keys of one object or collection. Each collection is created when it is first
 * needed, because most overlays need one or none.
 */
export class Overlay<K> {
  /** The removed keys that iterations have passed over. */
  skipped = 0;
  readonly #base: Keyed<K>;
  readonly #lifetime: Lifetime;
  /** False for an entry before cluster format 14, and for a base that is the view of one. */
  readonly #isInPlace: boolean;
  #changed: Map<K, unknown> | null = null;
  #removed: Set<K> | null = null;
  /** The keys that were removed and set again, and the new keys that are not in the base yet. Both come last. */
  #added: Map<K, unknown> | null = null;
  /** Each key that is written beside the base, with the value that the base had for it then. */
  #written: Written<K> | null = null;
  /** Each key that is written in place, with its value before. */
  #undo: Written<K> | null = null;

  constructor(base: Keyed<K>, lifetime: Lifetime, isInPlace: boolean) {
    this.#isInPlace = isInPlace;
    this.#base = base;
    this.#lifetime = lifetime;
  }

  get growth(): number {
    return (this.#added?.size ?? 0) - (this.#removed?.size ?? 0);
  }

  /** Whether the command has changed one of these keys through a plain object too. The commit would overwrite that. */
  get hasConflict(): boolean {
    for (let one = this.#written; one !== null; one = one.previous)
      if (!Object.is(this.#baseValue(one.key), one.before)) return true;
    return false;
  }

  has(key: K): boolean {
    return this.#added?.has(key) || (this.#base.has(key) && !this.#removed?.has(key));
  }

  get(key: K): unknown {
    if (this.#added?.has(key)) return this.#added.get(key);
    if (this.#removed?.has(key)) return undefined;
    return (this.#changed?.has(key) ? this.#changed : this.#base).get(key);
  }

  set(key: K, value: unknown): void {
    const before = this.#baseValue(key);
    const comesLast = before === ABSENT || this.#removed?.has(key);
    if (this.#isLateForState(before, value)) this.#base.set(key, value);
    else if (this.#writesInPlace && (before === ABSENT ? this.#added === null : !comesLast))
      this.#setInPlace(key, before, value);
    else {
      this.#noteWrite(key);
      (comesLast ? (this.#added ??= new Map()) : (this.#changed ??= new Map())).set(key, value);
    }
  }

  delete(key: K): boolean {
    const before = this.#baseValue(key);
    if (this.#isLateForState(before, ABSENT)) {
      this.#base.delete(key);
      return before !== ABSENT;
    }
    if (this.#added?.delete(key)) return true;
    if (before === ABSENT || this.#removed?.has(key)) return false;
    // Otherwise a kept object could set the old value again unnoticed.
    if (this.#writesInPlace) this.#setInPlace(key, before, undefined);
    this.#noteWrite(key);
    this.#changed?.delete(key);
    (this.#removed ??= new Set()).add(key);
    return true;
  }

  /** Follows the changes that are made meanwhile, as the iterator of a Map does. */
  *keys(): Generator<K> {
    for (const key of this.#base.keys()) {
      if (this.#removed?.has(key)) this.skipped += 1;
      else yield key;
    }
    if (this.#added !== null) yield* this.#added.keys();
  }

  commit(): void {
    const base = this.#base;
    if (this.#removed !== null) for (const key of this.#removed) base.delete(key);
    if (this.#changed !== null) for (const [key, value] of this.#changed) base.set(key, value);
    if (this.#added !== null) for (const [key, value] of this.#added) base.set(key, value);
  }

  abort(): void {
    for (let one = this.#undo; one !== null; one = one.previous)
      if (one.before === ABSENT) this.#base.delete(one.key);
      else this.#base.set(one.key, one.before);
  }

  /** Forgets the changes, so that a kept view shows the base. */
  release(): void {
    this.#changed = this.#removed = this.#added = this.#written = this.#undo = null;
    this.skipped = 0;
  }

  get #writesInPlace(): boolean {
    return this.#isInPlace && !this.#lifetime.hasEnded;
  }

  /** Call it before each write. Returns whether the command has ended, and the write belongs into the base. */
  #isLateForState(before: unknown, value: unknown): boolean {
    const lifetime = this.#lifetime;
    return lifetime.hasEnded && placeOfLateWrite(lifetime, !Object.is(before, value)) === 'state';
  }

  #setInPlace(key: K, before: unknown, value: unknown): void {
    this.#base.set(key, value);
    this.#undo = { key, before, previous: this.#undo };
  }

  #noteWrite(key: K): void {
    if (this.#lifetime.isGuarded)
      this.#written = { key, before: this.#baseValue(key), previous: this.#written };
  }

  #baseValue(key: K): unknown {
    return this.#base.has(key) ? this.#base.get(key) : ABSENT;
  }
}
