// The console's report of an embedded cluster.

import type { ClusterReport } from '../../../shared/console/api.ts';
import type { Inspector } from '../../node/observed/inspector.ts';

/** After a pause of this length the peers' statuses are old, and a report waits for new ones. */
const IDLE_MS = 2000;
const ANSWER_MS = 150;

export class ClusterView {
  readonly #inspector: Inspector;
  #reportedAt = Number.NEGATIVE_INFINITY;

  constructor({ inspector }: { readonly inspector: Inspector }) {
    this.#inspector = inspector;
  }

  async report(): Promise<ClusterReport> {
    const inspector = this.#inspector;
    if (inspector.clock.now() - this.#reportedAt > IDLE_MS) {
      inspector.statuses();
      await new Promise(resolve => setTimeout(resolve, ANSWER_MS));
    }
    this.#reportedAt = inspector.clock.now();
    return inspector.clusterReport();
  }
}
