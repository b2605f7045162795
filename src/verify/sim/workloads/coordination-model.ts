// The invariants of locks, elections, schedules and shared maps, as their users observe them. A client counts as a
// holder when it checks its lock and continues; after that, no client may do so with a smaller token.

import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { Fence } from '../../../shared/coordination/locks/lock-table.ts';
import type { ScheduledRun } from '../../../shared/coordination/schedules/definition.ts';
import type { Judge } from '../oracles/judge.ts';

interface Plan {
  readonly everyMs: number;
  readonly missed: 'run-once' | 'skip' | 'run-all';
  readonly crashed: 'run-again' | 'skip';
}

interface FencedEntry {
  readonly index: LogIndex;
  readonly token: number;
}

export class CoordinationModel {
  /** The highest counter value acknowledged to any node. */
  counted = 0;
  readonly #judge: Judge;
  readonly #plan: Plan;
  /** The largest token that was used so far, by the name of the lock. */
  readonly #newest = new Map<string, number>();
  readonly #entries = new Map<string, FencedEntry[]>();
  readonly #numbers = new Set<number>();
  /** The attempts begun at each run, by its due time. */
  readonly #runs = new Map<number, Set<number>>();
  #askedAt: number | null = null;

  constructor(judge: Judge, plan: Plan) {
    this.#judge = judge;
    this.#plan = plan;
  }

  holds(node: NodeId, { name, token }: Fence): void {
    const newest = this.#newest.get(name) ?? 0;
    this.#judge.check('holder', node, token >= newest, () => {
      return `node ${node} uses token ${token} of lock ${name}, after another node used the newer token ${newest}`;
    });
    this.#newest.set(name, Math.max(newest, token));
  }

  /** A holder must stop relying on its lock before the cluster frees it. */
  lostUnnoticed(node: NodeId, { name, token }: Fence): void {
    this.#judge.fail(
      'holder',
      node,
      `the cluster has freed lock ${name}, but token ${token} still passes check() on node ${node}`,
    );
  }

  /** A command that was bound to a lock is applied somewhere. */
  applied(node: NodeId, index: LogIndex, { name, token }: Fence): void {
    const entries = this.#entries.get(name) ?? [];
    this.#entries.set(name, entries);
    if (entries.some(entry => entry.index === index)) return;
    const isInOrder = (entry: FencedEntry) =>
      entry.index < index ? entry.token <= token : entry.token >= token;
    const odd = entries.find(entry => !isInOrder(entry));
    this.#judge.check('holder', node, odd === undefined, () => {
      const other = `entry ${odd!.index} under token ${odd!.token}`;
      return `entry ${index} was applied under token ${token} of ${name}, and ${other}`;
    });
    entries.push({ index, token });
  }

  begins(node: NodeId, { due, attempt }: ScheduledRun): void {
    const time = due.getTime();
    const attempts = this.#runs.get(time) ?? new Set();
    this.#runs.set(time, attempts);
    this.#judge.check('due', node, !attempts.has(attempt), () => {
      return `the run of ${time} ms starts attempt ${attempt} on node ${node}, but that attempt has started before`;
    });
    attempts.add(attempt);
  }

  reads(node: NodeId, number: number, floor: number): void {
    this.#judge.check('map', node, number >= floor, () => {
      return `node ${node} reads ${number} from a map, after an increment had returned ${floor}`;
    });
  }

  counts(node: NodeId, number: number): void {
    this.#judge.check('map', node, !this.#numbers.has(number), () => {
      return `two increments returned ${number}, one of them on node ${node}`;
    });
    this.#numbers.add(number);
    this.counted = Math.max(this.counted, number);
  }

  /** Whether a run has begun that was due after the first call of this method. */
  hasRunSince(now: number): boolean {
    this.#askedAt ??= now;
    return Math.max(...this.#runs.keys()) > this.#askedAt;
  }

  /** No due time may be left out between two that were run, where the options say so. */
  finish(): void {
    // A node may die with a run before the model has seen that run.
    if (this.#plan.missed !== 'run-all' || this.#plan.crashed === 'skip') return;
    const times = [...this.#runs.keys()].sort((a, b) => a - b);
    const gap = times.findIndex((time, i) => i > 0 && time - times[i - 1]! !== this.#plan.everyMs);
    this.#judge.check('due', 0, gap === -1, () => {
      return `the runs of ${times[gap - 1]} and ${times[gap]} ms began, and none between`;
    });
  }
}
