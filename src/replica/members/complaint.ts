// What a node that waits tells the people who run it.

import type { Clock } from '../../base/clock.ts';
import type { LogLevel } from '../../base/log.ts';
import type { Page } from '../../members/address-book.ts';
import type { Words } from '../../members/admission.ts';
import { majority } from '../../raft/quorum.ts';
import type { NodeId } from '../../raft/types.ts';
import type { Introduction } from '../../wire/introduction.ts';

const FIRST_MS = 5000;
const PAUSE_MS_MAX = 600_000;

/** The log is told why a node waits: soon, then ever more seldom. report() always says it. */
export class Complaint {
  readonly #clock: Clock;
  readonly #log: (level: LogLevel, message: string) => void;
  #madeAt: number;
  #pauseMs = FIRST_MS;

  constructor(clock: Clock, log: (level: LogLevel, message: string) => void) {
    this.#clock = clock;
    this.#log = log;
    this.#madeAt = clock.now();
  }

  consider(waitsFor: string | null): void {
    if (waitsFor === null) this.#pauseMs = FIRST_MS;
    if (waitsFor === null || this.#clock.now() - this.#madeAt < this.#pauseMs) return;
    this.#madeAt = this.#clock.now();
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
    this.#log('warn', `waits for its place in a cluster: ${waitsFor}.`);
  }
}

/**
 * What keeps a cluster without a leader from having one, if it is that too many members came back without their
 * data. The members that have data say it, for that is where a person looks.
 */
export function lostQuorum(
  { config, members }: Page,
  newcomers: ReadonlyMap<NodeId, Introduction>,
  { nameOf, recovery }: Words,
): string | null {
  const wiped = config.voters.filter(id => {
    const newcomer = newcomers.get(id);
    return newcomer !== undefined && newcomer.birth !== members.get(id)?.birth;
  });
  // A node that has just got its place knows no voters yet.
  if (wiped.length === 0) return null;
  if (config.voters.length - wiped.length >= majority(config.voters.length)) return null;
  return (
    `${wiped.map(nameOf).join(', ')} came back without data, and nobody can lead without them. Look for their ` +
    `disks. If those are lost for good, go on from one member that has the data: ${recovery}`
  );
}
