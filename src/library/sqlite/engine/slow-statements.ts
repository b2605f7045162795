// Names statements that have blocked the event loop for long enough to risk an election.

import { excerptOf } from '../sql/excerpt.ts';

const SLOW_MS = 500;
const WARNING_EVERY_MS = 10_000;

export class SlowStatements {
  readonly #warn: (text: string) => void;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(warn: (text: string) => void) {
    this.#warn = warn;
  }

  timed<T>(sql: string, run: () => T): T {
    const from = performance.now();
    try {
      return run();
    } finally {
      const now = performance.now();
      if (now - from > SLOW_MS && now - this.#warnedAt > WARNING_EVERY_MS) {
        this.#warnedAt = now;
        this.#warn(
          `the statement ${excerptOf(sql)} blocked the event loop for ${Math.round(now - from)} ms, and a leader that is blocked for an election timeout is replaced. Add an index, run a slow read through reports(), or split a slow write.`,
        );
      }
    }
  }
}
