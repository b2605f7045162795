// The problems that a launcher finds around its folder. Each stays in the verdict until it is cleared.

import type { LocalProblem } from '../../../core/base/member-status.ts';
import type { ProblemName } from '../../../shared/health/report.ts';

export class FolderProblems {
  readonly #details = new Map<ProblemName, string>();

  get all(): LocalProblem[] {
    return Array.from(this.#details, ([name, detail]) => ({ name, detail }));
  }

  /** The node logs the problem too. @param detail Whole sentences, which replace the earlier detail of that problem. */
  set(name: ProblemName, detail: string): void {
    this.#details.set(name, detail);
  }

  clear(name: ProblemName): void {
    this.#details.delete(name);
  }

  clearAll(): void {
    this.#details.clear();
  }
}
