// Constraints that later responses place on revisions without a known writer. Suppose a response shows a key created at
// revision 29 and last changed at 107, with version 8. Then the key existed ever since 29, and did not change between
// 107 and the response's revision. A candidate writer that violates this is rejected at once, instead of after all the
// choices that follow it.

import type { KeyValue, KvOperation, KvRequest, RevisionEvents } from '../kv-history.ts';
import { eachKeyValue, type Plan } from './plan.ts';

/** A constraint on one key at one revision. */
export interface Fact {
  readonly key: string;
  readonly createRevision: number;
  /** The modification revision that a response showed. Before it, the key has a lower version. */
  readonly modRevision: number;
  readonly version: number;
}

/** How many revisions before a change the constraint is applied to. */
const REVISIONS_BACK_MAX = 256;

export class Facts {
  readonly #holes: readonly number[];
  readonly #byHole = new Map<number, Fact[]>();

  constructor(history: readonly KvOperation[], plan: Plan, events: readonly RevisionEvents[]) {
    this.#holes = [...plan.evidence.keys()].sort((a, b) => a - b);
    const isNear = (kv: KeyValue, until: number) => {
      const holes = this.#holes;
      const first = firstAtLeast(holes, beginning(kv));
      return first < holes.length && holes[first]! <= until;
    };
    for (const { fact, until } of latestObservations(history, events, isNear)) {
      this.#addToHoles(fact, beginning(fact), until);
    }
  }

  at(revision: number): readonly Fact[] {
    return this.#byHole.get(revision) ?? [];
  }

  /** Whether the constraints rule out this write as the writer of this revision. */
  forbids(request: KvRequest, revision: number): boolean {
    if (request.kind !== 'put') return false;
    return this.at(revision).some(f => f.key === request.key && f.modRevision < revision);
  }

  #addToHoles(fact: Fact, from: number, until: number): void {
    const holes = this.#holes;
    for (let i = firstAtLeast(holes, from); i < holes.length && holes[i]! <= until; i++) {
      const facts = this.#byHole.get(holes[i]!);
      if (facts === undefined) this.#byHole.set(holes[i]!, [fact]);
      else facts.push(fact);
    }
  }
}

/** Whether a key whose state after this revision is `held` can still satisfy the constraint. */
export function allows(fact: Fact, held: KeyValue | null, revision: number): boolean {
  if (held === null || held.createRevision !== fact.createRevision) return false;
  const toCome = fact.modRevision - revision;
  if (toCome <= 0) {
    return held.modRevision === fact.modRevision && held.version === fact.version;
  }
  // Each revision changes a key at most once, and `fact.modRevision` does change it.
  return held.version < fact.version && fact.version - held.version <= toCome;
}

function beginning({ createRevision, modRevision }: Omit<Fact, 'key'>): number {
  return Math.max(createRevision, modRevision - REVISIONS_BACK_MAX);
}

interface Observation {
  readonly fact: Fact;
  /** The last revision at which the key was observed in this state. */
  until: number;
}

function latestObservations(
  history: readonly KvOperation[],
  events: readonly RevisionEvents[],
  isRelevant: (kv: KeyValue, until: number) => boolean,
): Iterable<Observation> {
  const observations = new Map<string, Observation>();
  const see = (kv: KeyValue, until: number): void => {
    if (!isRelevant(kv, until)) return;
    const { key, createRevision, modRevision, version } = kv;
    const name = `${modRevision},${version},${createRevision},${key}`;
    const known = observations.get(name);
    if (known !== undefined) known.until = Math.max(known.until, until);
    else observations.set(name, { fact: { key, createRevision, modRevision, version }, until });
  };
  for (const { input, output, outcome } of history) {
    if (outcome !== 'ok' || output === undefined) continue;
    // A write's response shows the state just before the write, or the write's own changes.
    const at = input.kind === 'range' ? input.revision || output.revision : output.revision - 1;
    eachKeyValue(output.response, kv => see(kv, Math.max(at, kv.modRevision)));
  }
  for (const { revision, events: changes } of events) {
    for (const event of changes) if (event.kind === 'put') see(event, revision);
  }
  return observations.values();
}

function firstAtLeast(sorted: readonly number[], value: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle]! < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
