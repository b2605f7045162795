// Prunes the search among writes of unknown outcome: indistinguishable writes are tried only once, and a search state
// that led to a dead end is not entered again.

import type { KvOperation, KvRequest } from '../kv-history.ts';
import type { Plan } from './plan.ts';
import type { RevisionStore } from './store.ts';
import { touchedSpans } from './unknown.ts';

/** The most dead ends that are remembered. Beyond that the search is slower, but still correct. */
const DEAD_ENDS_MAX = 200_000;
const KEYS_MAX = 1000;

/** The search state, apart from the store's content. */
export interface SearchState {
  readonly item: number;
  /** The revision for which a writer is being chosen. */
  readonly revision: number;
  readonly time: number;
  readonly writeTime: number;
  /** By position in the plan's unknown writes: the level that uses the write, or -1. */
  readonly usedBy: Int32Array;
}

export class DeadEnds {
  readonly #plan: Plan;
  readonly #store: RevisionStore;
  readonly #kinds: Int32Array;
  readonly #showsValues: boolean;
  /** The keys that a write of unknown outcome may have changed. The responses determine all other keys. */
  readonly #keys: readonly number[];
  readonly #known = new Set<string>();

  constructor(
    history: readonly KvOperation[],
    plan: Plan,
    store: RevisionStore,
    kinds: Int32Array,
  ) {
    this.#plan = plan;
    this.#store = store;
    this.#kinds = kinds;
    this.#showsValues = anyValueCompared(history);
    const inputs = Array.from(plan.unknown, op => history[op]!.input);
    const ids = new Set<number>();
    for (const { from, to } of touchedSpans(inputs, store)) {
      for (let id = from; id < to; id++) ids.add(id);
    }
    this.#keys = [...ids].sort((a, b) => a - b);
  }

  /** Returns a memo key for the search state, or null if computing it would cost too much. */
  nameOf(searchState: SearchState): string | null {
    if (this.#keys.length > KEYS_MAX) return null;
    const { item, revision, time, writeTime, usedBy } = searchState;
    const counts = new Map<number, number>();
    for (let u = 0; u < usedBy.length; u++) {
      if (usedBy[u] !== -1) counts.set(this.#kinds[u]!, (counts.get(this.#kinds[u]!) ?? 0) + 1);
    }
    const used = [...counts].sort((a, b) => a[0] - b[0]).join(';');
    const held = this.#keys.map(id => this.#describe(id)).join(';');
    return `${item},${revision},${time},${writeTime}|${used}|${held}`;
  }

  has(name: string | null): boolean {
    return name !== null && this.#known.has(name);
  }

  add(name: string | null): void {
    if (name !== null && this.#known.size < DEAD_ENDS_MAX) this.#known.add(name);
  }

  // Describes a key's state. The value is omitted if its revision determines it, or if no client observed it.
  #describe(id: number): string {
    const kv = this.#store.get(id);
    if (kv === null) return '';
    const { modRevision, createRevision, version, lease, value } = kv;
    const shown = this.#showsValues || this.#plan.writersOfHole.has(modRevision);
    return `${modRevision},${createRevision},${version},${lease ?? 0}${shown ? JSON.stringify(value) : ''}`;
  }
}

/**
 * Assigns each write of unknown outcome a class number. Writes share a class if they differ only in values that no
 * client observed. Exchanging two such writes turns one valid order into another, so trying one per class is enough.
 */
export function indistinguishable(history: readonly KvOperation[], plan: Plan): Int32Array {
  const numbers = new Map<string, number>();
  const kinds = new Int32Array(plan.unknown.length);
  if (kinds.length === 0) return kinds;
  const seen = new Set([...plan.writersOfHole.values()].flat());
  const compared = anyValueCompared(history);
  for (let u = 0; u < kinds.length; u++) {
    const hidden = !compared && !seen.has(u);
    const text = JSON.stringify(history[plan.unknown[u]!]!.input, (name, value) =>
      hidden && name === 'value' ? 0 : value,
    );
    if (!numbers.has(text)) numbers.set(text, numbers.size);
    kinds[u] = numbers.get(text)!;
  }
  return kinds;
}

function anyValueCompared(history: readonly KvOperation[]): boolean {
  return history.some(op => op.outcome !== 'failed' && comparesValues(op.input));
}

function comparesValues(request: KvRequest): boolean {
  if (request.kind !== 'txn') return false;
  if (request.compare.some(c => c.target === 'value')) return true;
  return request.success.some(comparesValues) || request.failure.some(comparesValues);
}
