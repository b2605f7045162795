// What a planted bug is: see mutants.ts.

import type { Stack } from '../../../src/verify/sim/types.ts';

export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A file, and a part of the name of a test in it. */
export type Scene = readonly [file: string, title: string];

export interface Mutant {
  readonly name: string;
  /** The published trap or bug that it re-creates. */
  readonly trap: string;
  /** Several where the code has more than one guard against it. */
  readonly edits: readonly Edit[];
  /** What the simulator runs to find it. */
  readonly stack: Stack;
  /** A named plan, where no seed draws the faults that reveal it. */
  readonly plan?: string;
  /**
   * Saves time by skipping the seeds that lack the bug's faults, and changes no run. A pattern for the size, settings and
   * first episodes of servers, which are written like `3 autoRepair no-restore bootstrapOnce stalls:;crash pause;resize`.
   * It ends with `;triesBackups` if the operator restores backups on purpose.
   */
  readonly needs?: string;
  /** Played in the place of seeds, where these meet the bug's moment too seldom. */
  readonly scene?: Scene;
}
