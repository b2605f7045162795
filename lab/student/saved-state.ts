// The disk of a student's server: the last argument of `host.save()`.

import type { PersistentState } from '../skeleton.ts';
import { copyDurable, type Durable, NOTHING_SAVED, type State } from './state.ts';
import type { Verdict } from './step.ts';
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

  /** Checks the state after the constructor: a follower with what was saved, or with the initial values. */
  checkStart(state: State): Verdict {
    const isFirst = this.#atStart === NOTHING_SAVED;
    const field = firstDifference(state, this.#atStart);
    if (field !== null && !isFirst) return ['notRestored', { field }];
    if (state.role !== 'follower')
      return ['initialValueWrong', { field: 'role', value: state.role }];
    const wrong =
      field ?? (['commitIndex', 'lastApplied'] as const).find(name => isFirst && state[name] > 0);
    return wrong
      ? ['initialValueWrong', { field: wrong, value: JSON.stringify(state[wrong]) }]
      : null;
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
