// Finds schedules for the console in the local table, which may be stale. A search checks each schedule once, and
// copies histories and computes due times only for those that it returns.

import { type ControlParts, type Entry, localInfos, withNextTimes } from './control.ts';
import { historyOf, type RunRecord, type ScheduleInfo } from './info.ts';
import type { JobProblem, JobProblems } from './job-problems.ts';
import type { Schedule } from './state.ts';

export interface ScheduleDetail extends ScheduleInfo {
  readonly history: readonly RunRecord[];
  readonly problem: JobProblem | null;
}

export interface ScheduleQuery {
  /** A part of the name or handler, in any case. */
  readonly search?: string;
  /** A key of `counts`. */
  readonly filter?: string;
  /** The last name of the previous page. */
  readonly after?: string;
}

interface SchedulePage {
  readonly details: readonly ScheduleDetail[];
  /** The schedules that match the search: `all`, `paused`, `running` and each problem's name. */
  readonly counts: Readonly<Record<string, number>>;
  /** The number of schedules on earlier pages. */
  readonly offset: number;
}

export class ScheduleSearch {
  readonly #parts: ControlParts;
  readonly #problems: JobProblems;

  constructor(parts: ControlParts, problems: JobProblems) {
    this.#parts = parts;
    this.#problems = problems;
  }

  /** In the order of names, so that a schedule stays on its page when its state changes. */
  async page(
    { search = '', filter = 'all', after = '' }: ScheduleQuery,
    size: number,
  ): Promise<SchedulePage> {
    const text = search.toLowerCase();
    const first = new FirstNames(size);
    const counts: Record<string, number> = {};
    let offset = 0;
    for (const [name, schedule] of this.#parts.table.all()) {
      if (!contains(name, text) && !contains(schedule.stored?.handler ?? '', text)) continue;
      const filters = this.#filtersOf(name, schedule);
      for (const one of filters) counts[one] = (counts[one] ?? 0) + 1;
      if (!filters.includes(filter)) continue;
      if (name > after) first.add(name);
      else offset += 1;
    }
    return { details: await this.named(first.sorted()), counts, offset };
  }

  problemsFirst(size: number): Promise<ScheduleDetail[]> {
    const withProblem = new FirstNames(size);
    const others = new FirstNames(size);
    for (const [name, schedule] of this.#parts.table.all())
      (this.#problems.of(name, schedule) === null ? others : withProblem).add(name);
    return this.named([...withProblem.sorted(), ...others.sorted()].slice(0, size));
  }

  /** Leaves out unknown names. */
  named(names: readonly string[]): Promise<ScheduleDetail[]> {
    const { table } = this.#parts;
    const entries = names.flatMap((name): Entry[] => {
      const schedule = table.get(name);
      return schedule === undefined ? [] : [[name, withoutData(schedule)]];
    });
    const details = localInfos(this.#parts, entries).map((info, i) => ({
      ...info,
      history: historyOf(...entries[i]!),
      problem: this.#problems.of(...entries[i]!),
    }));
    return withNextTimes(this.#parts, details);
  }

  #filtersOf(name: string, schedule: Readonly<Schedule>): string[] {
    const filters = ['all'];
    const problem = this.#problems.of(name, schedule);
    if (problem !== null) filters.push(problem.name);
    if (schedule.isPaused) filters.push('paused');
    if (schedule.runs[0]?.token) filters.push('running');
    return filters;
  }
}

function contains(text: string, lowerCasePart: string): boolean {
  return lowerCasePart === '' || text.toLowerCase().includes(lowerCasePart);
}

/** The console does not show data, which is costly to decode. */
function withoutData(schedule: Readonly<Schedule>): Readonly<Schedule> {
  const { stored } = schedule;
  return stored === undefined ? schedule : { ...schedule, stored: { handler: stored.handler } };
}

/** Keeps the smallest names without sorting all of them. */
class FirstNames {
  readonly #size: number;
  #names: string[] = [];
  #bound: string | undefined;

  constructor(size: number) {
    this.#size = size;
  }

  add(name: string): void {
    if (this.#bound !== undefined && name > this.#bound) return;
    this.#names.push(name);
    if (this.#names.length < 2 * this.#size) return;
    this.#names = this.sorted();
    this.#bound = this.#names.at(-1);
  }

  sorted(): string[] {
    return this.#names.toSorted().slice(0, this.#size);
  }
}
