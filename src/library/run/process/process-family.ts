// Finds the processes of an application, also those that have left its process group, as a supervisor's children do.

import { allProcesses, hasVariable, isRunning, statOf } from './process-list.ts';

export interface Relative {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
}

/** A process that replaces its program shows no environment for a moment, so a stranger is examined again. */
const EXAMINATIONS = 2;

export class ProcessFamily {
  readonly #firstGroup: number;
  readonly #mark: string;
  /** A script may start a command with the application's variables beside the launcher, which must not stop itself. */
  readonly #ownGroup = statOf(process.pid).group;
  #known = new Set<number>();
  /** The number of examinations of each other process. They keep a search cheap on a busy machine. */
  #strangers = new Map<number, number>();

  /** @param mark An entry of the environment, which finds a daemon whose parent has ended. */
  constructor(firstGroup: number, mark: string) {
    this.#firstGroup = firstGroup;
    this.#mark = mark;
  }

  /** Call it regularly, because it remembers processes by their ids. It leaves out zombies. */
  find(): Relative[] {
    const all = allProcesses();
    const others = new Set(
      all
        .filter(pid => (this.#strangers.get(pid) ?? 0) < EXAMINATIONS)
        .map((pid): Relative => ({ pid, ...statOf(pid) }))
        .filter(({ group }) => group !== this.#ownGroup),
    );
    const found: Relative[] = [];
    const pids = new Set<number>();
    const groups = new Set([this.#firstGroup]);
    const add = (belongs: (one: Relative) => boolean): void => {
      for (const one of [...others].filter(belongs)) {
        others.delete(one);
        found.push(one);
        pids.add(one.pid);
        if (one.group > 1) groups.add(one.group);
      }
    };
    add(({ pid }) => this.#known.has(pid) || hasVariable(pid, this.#mark));
    for (let count = -1; count < found.length;) {
      count = found.length;
      add(({ parent, group }) => pids.has(parent) || groups.has(group));
    }
    this.#known = pids;
    const strangers = all.filter(pid => !pids.has(pid));
    this.#strangers = new Map(strangers.map(pid => [pid, (this.#strangers.get(pid) ?? 0) + 1]));
    // A process that ends during the search has no group.
    return found.filter(({ pid, group }) => group > 1 && isRunning(pid));
  }
}

/** The process groups of a family. Each group comes after that of its parent. */
export function groupsOf(family: readonly Relative[]): number[] {
  const parents = new Map(family.map(({ pid, parent }) => [pid, parent]));
  const depthOf = (pid: number): number => {
    let depth = 0;
    for (let one = pid; parents.has(one) && depth < family.length; one = parents.get(one)!) depth++;
    return depth;
  };
  const sorted = family.toSorted((a, b) => depthOf(a.pid) - depthOf(b.pid));
  return [...new Set(sorted.map(({ group }) => group))];
}

/** The groups that no process of another group has started and still supervises. A supervisor passes signals on itself. */
export function topGroupsOf(family: readonly Relative[]): number[] {
  const groupOf = new Map(family.map(({ pid, group }) => [pid, group]));
  const supervised = family.filter(({ parent, group }) => (groupOf.get(parent) ?? group) !== group);
  return [...new Set(groupOf.values()).difference(new Set(supervised.map(({ group }) => group)))];
}
