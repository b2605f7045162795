// The invariants of stored schedules, as handlers and callers observe them: an acknowledged one-off job runs, at its
// time and with its data, and no longer once it has finished or was removed.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { ScheduledRun } from '../../../shared/coordination/schedules/definition.ts';
import type { ScheduleInfo } from '../../../shared/coordination/schedules/info.ts';
import type { StoredRun } from '../../../shared/coordination/schedules/stored/options.ts';
import type { Judge } from '../oracles/judge.ts';

export const RECURRING = 'report';

export interface JobData {
  readonly id: string;
  /** The number of earlier upserts of the job. */
  readonly version: number;
}

export type JobRun = ScheduledRun & StoredRun<JobData>;

interface OneOff {
  /** The time of each version, ascending. */
  readonly times: number[];
  /** Earlier versions were replaced before they were due. */
  firstVersion: number;
  /** The version whose upsert was answered `not-applied`. */
  refusedVersion?: number;
  attemptsLeft: number;
  /** The latest due time whose function has returned. */
  doneDue: number;
}

export class StoredJobModel {
  readonly #judge: Judge;
  readonly #jobs = new Map<string, OneOff>();
  readonly #attempts = new Set<string>();
  /** The acknowledged jobs that no call changes any more, until a list shows that they have ended. */
  readonly #settled = new Set<string>();
  #recurringDue = 0;
  #askedAt: number | null = null;

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  /** Returns the new version. */
  proposed(id: string, at: number): number {
    const job: OneOff = this.#jobs.get(id) ?? {
      times: [],
      firstVersion: 0,
      attemptsLeft: Infinity,
      doneDue: 0,
    };
    this.#jobs.set(id, job);
    return job.times.push(at) - 1;
  }

  stored({ id, version }: JobData, now: number): void {
    const job = this.#jobs.get(id)!;
    if (now < job.times[0]!) job.firstVersion = version;
  }

  refused({ id, version }: JobData): void {
    this.#jobs.get(id)!.refusedVersion = version;
  }

  /** If the job was due, a node may have claimed an attempt before the removal. */
  removed(id: string, now: number): void {
    const job = this.#jobs.get(id)!;
    job.attemptsLeft = now < job.times[0]! ? 0 : 1;
  }

  settled(id: string): void {
    this.#settled.add(id);
  }

  settledIds(): string[] {
    return [...this.#settled];
  }

  begins(node: NodeId, { id, data, key, attempt, due }: JobRun, now: number): void {
    const name = `attempt ${attempt} of ${key}`;
    this.#check(node, !this.#attempts.has(name), `${name} begins twice`);
    this.#attempts.add(name);
    this.#check(node, data.id === id, `${name} has the data of ${data.id}`);
    this.#check(node, due.getTime() <= now, `${name} begins early, at ${now} ms`);
    if (id === RECURRING) this.#recurringDue = Math.max(this.#recurringDue, due.getTime());
    const job = this.#jobs.get(id);
    if (job === undefined) return;
    this.#judge.check(
      'A-25',
      node,
      data.version !== job.refusedVersion,
      () => `${name} has the data of a refused upsert`,
    );
    const version = job.times.indexOf(due.getTime());
    this.#check(node, version >= job.firstVersion, `${name} begins although the job was moved`);
    this.#check(node, data.version >= version, `${name} has the data of an earlier upsert`);
    this.#check(node, job.attemptsLeft-- > 0, `${name} begins after the job's end or removal`);
  }

  returns({ id, due }: JobRun): void {
    const job = this.#jobs.get(id);
    if (job !== undefined) job.doneDue = Math.max(job.doneDue, due.getTime());
  }

  /** @param ids The jobs that were settled before list() was called. */
  listed(node: NodeId, ids: readonly string[], list: readonly ScheduleInfo[]): void {
    for (const id of ids) {
      const job = this.#jobs.get(id)!;
      const at = job.times.at(-1)!;
      const info = list.find(({ name }) => name === id);
      if (info === undefined)
        this.#check(node, job.doneDue === at, `${id} is gone without a successful run`);
      else if (info.last?.due.getTime() !== at) continue;
      this.#check(node, info?.last?.end !== 'done', `${id} is done, and still listed`);
      job.attemptsLeft = 0;
      this.#settled.delete(id);
    }
  }

  /** Whether all settled jobs have ended, and the recurring one has run since the first call of this method. */
  isUpToDate(now: number): boolean {
    this.#askedAt ??= now;
    return this.#settled.size === 0 && this.#recurringDue > this.#askedAt;
  }

  #check(node: NodeId, holds: boolean, text: string): void {
    this.#judge.check('due', node, holds, () => text);
  }
}
