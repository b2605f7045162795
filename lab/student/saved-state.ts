// The disk of a student's server: the last argument of `host.save()`.

import type { PersistentState } from '../skeleton.ts';
import { copyDurable, type Durable, NOTHING_SAVED } from './state.ts';
import { firstDifference } from './step-rules.ts';

export class SavedState {
  /** The fields that the skeleton declares. */
  durable: Durable = NOTHING_SAVED;
  #atStart: Durable = NOTHING_SAVED;
  /** The fields that the student has added, as JSON. Null until the first save. */
  #added: string | null = null;

  get indexAtStart(): number {
    return this.#atStart.lastIncludedIndex;
  }

  serverStarts(): void {
    this.#atStart = this.durable;
  }

  /** Returns a field that a constructor has not restored, or null. */
  unrestoredField(state: Durable): keyof Durable | null {
    return this.#atStart === NOTHING_SAVED ? null : firstDifference(state, this.#atStart);
  }

  save(state: PersistentState): void {
    this.durable = copyDurable('save()', state, this.durable);
    const added = Object.entries(state).filter(([name]) => !(name in NOTHING_SAVED));
    this.#added = JSON.stringify(Object.fromEntries(added));
  }

  load(): PersistentState | null {
    if (this.#added === null) return null;
    const log = this.durable.log.map(entry => ({ ...entry }));
    return { ...JSON.parse(this.#added), ...this.durable, log };
  }
}
