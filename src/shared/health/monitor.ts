// Watches the cluster from one member: samples its counters for the charts, and logs each change of its problems and verdict.

import { type Clock, type Timer, wallOf } from '../../core/base/clock.ts';
import { messageOf } from '../../core/base/errors.ts';
import { escapeControls } from '../../core/base/escape.ts';
import type { StatusScope } from '../../core/base/member-status.ts';
import { type ClusterFacts, clusterReport } from './cluster-report.ts';
import { problemTitle } from './problems.ts';
import type { ClusterHealth, ClusterReport, Problem, Sample } from './report.ts';

export const SAMPLE_MS = 5000;
const SAMPLES_MAX = 120;
/** The local commit index is remembered for at least 40 seconds: the age of a recent status, and the time to catch up. */
const COMMIT_READING_MS = 250;
const COMMIT_READINGS_MAX = 160;
/** A job that fails again within this time is logged as failing until it has not failed for as long. */
const RECURRING_MS = 600_000;

/** Totals since any fixed moment. A total that falls, as when a replica is replaced, counts as no change. */
export interface Counters {
  /** The writes of the whole cluster, such as the revision or the commit index. */
  readonly writes: number;
  /** The number and the total duration of the writes that this member has served and timed. */
  readonly timedWrites: number;
  readonly timedWritesMs: number;
  readonly leaderChanges: number;
  /** Those of `leaderChanges` that are no sign of trouble. */
  readonly plannedChanges?: number;
}

type MonitorClock = Pick<Clock, 'now' | 'wall' | 'after'>;

export interface MonitorOptions {
  /** @param scope The statuses to ask the peers for. Their answers show in later facts. */
  facts(scope: StatusScope): ClusterFacts;
  counters(): Counters;
  /** @param message One escaped line with the problem's name, meaning, advice and command. */
  log(level: 'info' | 'warn' | 'error', message: string, problem: Problem | null): void;
  /** Whether a problem is part of a step that ends by itself within seconds. It is then reported, but not logged. */
  isExpected?(problem: Problem): boolean;
  readonly clock: MonitorClock;
}

interface CommitReading {
  readonly atMs: number;
  readonly index: number;
}

export class ClusterMonitor {
  readonly #options: MonitorOptions;
  readonly #clock: MonitorClock;
  #samples: readonly Sample[] = [];
  #previous!: { readonly atMs: number; readonly counters: Counters };
  #commits: readonly CommitReading[] = [];
  /** The titles of the problems that the last sample found. */
  #seen: ReadonlySet<string> = new Set();
  readonly #logged = new Map<string, Problem>();
  /** The failures of jobs that were logged as over, by title, with the time when each was last found. */
  readonly #recurring = new Map<string, number>();
  #loggedHealth: ClusterHealth = 'healthy';
  #timer: Timer | null = null;

  constructor(options: MonitorOptions) {
    this.#options = options;
    this.#clock = options.clock;
  }

  /** Starts sampling. */
  start(): this {
    this.#previous = { atMs: this.#clock.now(), counters: this.#options.counters() };
    this.#timer = this.#clock.after(SAMPLE_MS, this.#tick);
    return this;
  }

  report(scope: StatusScope = 'cluster'): ClusterReport {
    const facts = this.#options.facts(scope);
    const nowMs = this.#clock.now();
    const reading = { atMs: nowMs, index: facts.statuses[0]!.status.commitIndex };
    if (nowMs - (this.#commits.at(-1)?.atMs ?? -Infinity) >= COMMIT_READING_MS)
      this.#commits = [...this.#commits.slice(1 - COMMIT_READINGS_MAX), reading];
    return clusterReport(facts, {
      now: wallOf(this.#clock),
      samples: this.#samples,
      commitIndexBefore: ageMs => this.#commits.findLast(c => c.atMs <= nowMs - ageMs)?.index ?? 0,
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  readonly #tick = (): void => {
    this.#timer = this.#clock.after(SAMPLE_MS, this.#tick);
    try {
      this.#sample();
      const report = this.report('periodic');
      this.#logChanges(report.problems);
      this.#logVerdict(report);
    } catch (error) {
      // Monitoring is no reason to end the process.
      const reason = escapeControls(messageOf(error));
      this.#options.log('warn', `could not check the cluster for problems: ${reason}`, null);
    }
  };

  #sample(): void {
    const before = this.#previous;
    const current = { atMs: this.#clock.now(), counters: this.#options.counters() };
    const rise = (name: keyof Counters) =>
      Math.max(0, (current.counters[name] ?? 0) - (before.counters[name] ?? 0));
    const timed = rise('timedWrites');
    const sample: Sample = {
      at: Math.round(wallOf(this.#clock)),
      writesPerSecond: rounded((1000 * rise('writes')) / Math.max(1, current.atMs - before.atMs)),
      latencyMs: timed === 0 ? null : rounded(rise('timedWritesMs') / timed),
      leaderChanges: rise('leaderChanges'),
      ...(rise('plannedChanges') > 0 && { plannedChanges: rise('plannedChanges') }),
    };
    this.#samples = [...this.#samples.slice(1 - SAMPLES_MAX), sample];
    this.#previous = current;
  }

  /** Logs a problem that two samples in a row have found, so that an election or a quick restart logs nothing. */
  #logChanges(problems: readonly Problem[]): void {
    const { log, isExpected } = this.#options;
    const current = new Map(problems.map(problem => [problemTitle(problem), problem]));
    const unexpected = [...current].filter(([, problem]) => !isExpected?.(problem));
    const now = this.#clock.now();
    for (const title of current.keys())
      if (this.#recurring.has(title)) this.#recurring.set(title, now);
    for (const [title, at] of this.#recurring)
      if (now - at >= RECURRING_MS) this.#recurring.delete(title);
    for (const [title, problem] of this.#logged) {
      if (current.has(title) || this.#recurring.has(title)) continue;
      if (problem.name === 'JOB_FAILING') this.#recurring.set(title, now);
      this.#logged.delete(title);
      log('info', escapeControls(`problem ${title} is over`), problem);
    }
    // If a leader was found between the samples, they have seen two different elections.
    const hadLeader = this.#samples.at(-1)!.leaderChanges > 0;
    for (const [title, problem] of unexpected) {
      if (!this.#seen.has(title) || this.#logged.has(title)) continue;
      if (hadLeader && (problem.name === 'NO_LEADER' || problem.name === 'NO_QUORUM')) continue;
      this.#logged.set(title, problem);
      log(problem.severity === 'critical' ? 'error' : 'warn', logLineOf(problem), problem);
    }
    this.#seen = new Set(unexpected.map(([title]) => title));
  }

  /** Logs a new verdict after the problem that causes it. */
  #logVerdict({ health, sentence, problems }: ClusterReport): void {
    const causes = problems.filter(({ impact }) => impact === problems[0]!.impact);
    const isExplained = health === 'healthy' || causes.some(p => this.#logged.has(problemTitle(p)));
    if (health === this.#loggedHealth || !isExplained) return;
    this.#loggedHealth = health;
    const level = health === 'healthy' ? 'info' : 'warn';
    this.#options.log(level, escapeControls(`verdict ${health}: ${sentence}`), null);
  }
}

function logLineOf(problem: Problem): string {
  const { meaning, detail, advice, command } = problem;
  const parts = [meaning, detail && `(${detail})`, advice, command && `Command: ${command}`];
  return escapeControls(`problem ${problemTitle(problem)}: ${parts.filter(Boolean).join(' ')}`);
}

function rounded(value: number): number {
  return Math.round(value * 100) / 100;
}
