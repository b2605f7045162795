// Rule `same-path`: keeps this launcher's place in the roster, from the cluster format on that has places.

import { PLACES_FORMAT } from '../decisions/folder-paths.ts';
import { type Place, placed, type Roster } from '../decisions/roster.ts';
import type { EpochParts } from './epoch.ts';

export class PlaceRecord {
  readonly #parts: Pick<EpochParts, 'node' | 'state' | 'settings'>;
  #isRecording = false;

  constructor(parts: Pick<EpochParts, 'node' | 'state' | 'settings'>) {
    this.#parts = parts;
  }

  /** Undefined while the roster must not have it. */
  get place(): Place | undefined {
    const { node, settings } = this.#parts;
    return node.clusterFormat >= PLACES_FORMAT ? settings.place : undefined;
  }

  /** Adds the place once an upgrade is finished. After a failure, the next call tries again. */
  run({ launchers }: Roster, signal: AbortSignal): void {
    const { node, state } = this.#parts;
    const { place } = this;
    const record = launchers[node.id];
    if (place === undefined || record === undefined || record.place || this.#isRecording) return;
    this.#isRecording = true;
    const done = () => (this.#isRecording = false);
    state.change(placed(node.id, place), signal).then(done, done);
  }
}
