// Keeps an outvoted store from spreading. The member avoids leadership and sends no snapshots, but still votes and stores
// entries, because its log is intact. With --auto-repair it stops, and its next start has it replaced.

import { adviceText, type PlainAdvice } from '../../../core/base/advice/advice.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { Driver } from '../../../core/engine/driver/driver.ts';
import { encodeOutvoted, type Outvoted, type OutvotedFile } from './outvoted-file.ts';

export const OUTVOTED_ADVICE: readonly PlainAdvice[] = [
  { action: 'autoRepairOutvoted' },
  { when: 'quorumLost', action: 'recoverFromOther' },
];
const STOPPED_FOR_REPAIR = `this member's store differs from that of most members, so it has stopped. ${adviceText(OUTVOTED_ADVICE)}.`;

/**
 * The error of a member whose store the others have outvoted. Its code makes the driver mark the data as unusable, which the
 * next start repairs.
 */
export class OutvotedError extends KontikiError {}

export interface QuarantineParts {
  readonly file: OutvotedFile;
  readonly autoRepair: boolean;
}

export class Quarantine {
  readonly #parts: QuarantineParts;
  #saved: Outvoted;

  constructor(parts: QuarantineParts) {
    this.#parts = parts;
    this.#saved = parts.file.read();
  }

  get saved(): Outvoted {
    return this.#saved;
  }

  /** Enforces the verdicts, and stores them if they have changed. */
  update(driver: Driver, outvoted: Outvoted): void {
    driver.quarantine(outvoted.has(driver.id));
    const hasChanged = encodeOutvoted(outvoted) !== encodeOutvoted(this.#saved);
    if (hasChanged && this.#parts.file.write(outvoted)) this.#saved = outvoted;
  }

  /**
   * Stops this member for a repair, unless that would cost the cluster its quorum.
   *
   * @param majority The voters that have outvoted this member since its start.
   */
  maybeStop(driver: Driver, majority: readonly number[]): void {
    if (!this.#parts.autoRepair || driver.isLeader) return;
    const { raft, links } = driver.report();
    const running = links.filter(({ id, state }) => state === 'connected' && majority.includes(id));
    if (raft.config.outgoing.length === 0 && 2 * running.length > raft.config.voters.length)
      driver.fail(new OutvotedError('STORAGE_LOST', 'unknown', STOPPED_FOR_REPAIR));
  }
}
