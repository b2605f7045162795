// Measures the time that statements take and that transactions hold the write lock, for the node's status and metrics. It
// also names statements that have blocked the event loop for long enough to risk an election.

import type { StatementCost } from '../../../core/base/member-status.ts';
import { excerptOf } from '../sql/excerpt.ts';

const SLOW_MS = 500;
const WARNING_EVERY_MS = 10_000;
/** The lists cover the present period and the one before it. */
const PERIOD_MS = 300_000;
const TRACKED_MAX = 200;
const LISTED_MAX = 5;
/** The bounds of the cache of excerpts. */
const TEXTS_MAX = 500;
const TEXT_LENGTH_MAX = 4000;

type Tally = Record<'count' | 'totalMs' | 'maxMs', number>;

export class StatementCosts {
  totalMs = 0;
  readonly #warn: (text: string) => void;
  readonly #excerpts = new Map<string, string>();
  readonly #runs = new Ranking('run', 'totalMs');
  readonly #holds = new Ranking('hold', 'maxMs');
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(warn: (text: string) => void) {
    this.#warn = warn;
  }

  get highest(): StatementCost[] {
    return [this.#runs, this.#holds].flatMap(ranking => ranking.highest(performance.now()));
  }

  timed<T>(sql: string, run: () => T): T {
    const from = performance.now();
    try {
      return run();
    } finally {
      if (typeof sql === 'string') this.#ran(sql, from, performance.now());
    }
  }

  /** @param sql The first statement of the transaction. */
  held(sql: string | null, ms: number): void {
    this.#holds.add(sql === null ? '(no statement)' : this.#excerptOf(sql), ms, performance.now());
  }

  /** Also for a run in a child process, which does not block the event loop. */
  add(sql: string, ms: number, now: number = performance.now()): void {
    this.#runs.add(this.#excerptOf(sql), ms, now);
  }

  #ran(sql: string, from: number, now: number): void {
    this.totalMs += now - from;
    this.add(sql, now - from, now);
    if (now - from <= SLOW_MS || now - this.#warnedAt <= WARNING_EVERY_MS) return;
    this.#warnedAt = now;
    this.#warn(
      `the statement ${excerptOf(sql)} blocked the event loop for ${Math.round(now - from)} ms, and a leader that is blocked for an election timeout is replaced. Add an index, run a slow read through reports(), or split a slow write.`,
    );
  }

  #excerptOf(sql: string): string {
    const start = sql.slice(0, TEXT_LENGTH_MAX);
    let excerpt = this.#excerpts.get(start);
    if (excerpt !== undefined) return excerpt;
    // A substring would keep its whole script in memory.
    const copy = Buffer.from(start).toString();
    excerpt = excerptOf(copy).slice(1, -1);
    if (this.#excerpts.size === TEXTS_MAX) this.#excerpts.clear();
    this.#excerpts.set(copy, excerpt);
    return excerpt;
  }
}

class Ranking {
  readonly #kind: StatementCost['kind'];
  readonly #order: keyof Tally;
  #present = new Map<string, Tally>();
  #previous = new Map<string, Tally>();
  #period = 0;

  constructor(kind: StatementCost['kind'], order: keyof Tally) {
    this.#kind = kind;
    this.#order = order;
  }

  add(sql: string, ms: number, now: number): void {
    this.#advance(now);
    if (this.#present.size === TRACKED_MAX)
      this.#present = new Map(this.#sorted(this.#present).slice(0, TRACKED_MAX / 2));
    addTo(this.#present, sql, { count: 1, totalMs: ms, maxMs: ms });
  }

  highest(now: number): StatementCost[] {
    this.#advance(now);
    const both = new Map<string, Tally>();
    for (const [sql, tally] of [...this.#previous, ...this.#present]) addTo(both, sql, tally);
    return this.#sorted(both)
      .slice(0, LISTED_MAX)
      .map(([sql, { count, totalMs, maxMs }]) => ({
        kind: this.#kind,
        sql,
        count,
        totalMs: Math.round(totalMs),
        maxMs: Math.round(maxMs),
      }));
  }

  #sorted(tallies: ReadonlyMap<string, Tally>): [string, Tally][] {
    return [...tallies].sort(([, a], [, b]) => b[this.#order] - a[this.#order]);
  }

  #advance(now: number): void {
    const period = Math.floor(now / PERIOD_MS);
    if (period === this.#period) return;
    this.#previous = period === this.#period + 1 ? this.#present : new Map();
    this.#present = new Map();
    this.#period = period;
  }
}

function addTo(tallies: Map<string, Tally>, sql: string, { count, totalMs, maxMs }: Tally): void {
  const sum = tallies.get(sql);
  if (sum === undefined) return void tallies.set(sql, { count, totalMs, maxMs });
  sum.count += count;
  sum.totalMs += totalMs;
  sum.maxMs = Math.max(sum.maxMs, maxMs);
}
