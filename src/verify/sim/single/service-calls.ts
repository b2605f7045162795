// The application of a service with one fault (service.ts), and what its users see. Each instance stores and cancels
// jobs, takes free locks, holds one lock for good, and has a job for every second.

import { type Clock, pause, wallOf } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { KontikiNode } from '../../../library/node/runtime/node.ts';
import type { Lock } from '../../../shared/coordination/locks/lock.ts';
import { isNotApplied } from '../cluster/applied.ts';
import type { Pod, Writes } from '../instances/pod.ts';
import type { World } from '../time/world.ts';

export const CALL_EVERY_MS = 250;
export const JOB = { cron: 'every 1000', ttlMs: 2000 } as const;
const DAY_MS = 86_400_000;

export class ServiceCalls {
  readonly counts = { operations: 0, acknowledged: 0 };
  /** For each job whose last call was acknowledged or answered `not-applied`: whether it must exist. */
  readonly jobs = new Map<string, boolean>();
  readonly heldLocks = new Map<NodeId, Lock>();
  /** The times at which each instance has completed a request, and those of the runs. */
  readonly served = new Map<NodeId, number[]>();
  readonly runs: number[] = [];
  readonly failures: { readonly node: NodeId; readonly atMs: number; readonly text: string }[] = [];
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  async run(pod: Pod, node: KontikiNode<Writes>, clock: Clock): Promise<void> {
    this.served.set(pod.id, []);
    node.schedule('tick', JOB, () => void this.runs.push(this.#world.nowMs));
    node.lock(`held ${pod.id}`, { waitMs: Number.POSITIVE_INFINITY }).then(
      lock => this.heldLocks.set(pod.id, lock),
      () => {},
    );
    while (!pod.isStopping) {
      this.#request(node, clock).catch(error => {
        this.failures.push({ node: pod.id, atMs: this.#world.nowMs, text: messageOf(error) });
      });
      await pause(clock, CALL_EVERY_MS);
    }
  }

  /** The calls of one request are concurrent, so that it takes as long as the slowest. */
  async #request(node: KontikiNode<Writes>, clock: Clock): Promise<void> {
    const number = ++this.counts.operations;
    const name = `job ${number}`;
    const stored = node.schedules.upsert(name, {
      handler: 'mail',
      at: Math.floor(wallOf(clock)) + DAY_MS,
    });
    stored.catch(error => isNotApplied(error) && this.jobs.set(name, false));
    const locked = node.lock(name, { waitMs: 5000 }).then(lock => void lock.release());
    await Promise.all([stored.then(() => this.jobs.set(name, true)), locked]);
    this.counts.acknowledged += 1;
    this.served.get(node.id)!.push(this.#world.nowMs);
    if (number % 4 !== 0) return;
    this.jobs.delete(name);
    const removed = node.schedules.remove(name);
    removed.catch(error => isNotApplied(error) && this.jobs.set(name, true));
    await removed;
    this.jobs.set(name, false);
  }
}

/** The longest time between `fromMs`, the times after it, and `toMs`. */
export function longestGap(times: readonly number[], fromMs: number, toMs: number): number {
  const all = [fromMs, ...times.filter(time => time > fromMs), toMs];
  return Math.round(Math.max(...all.slice(1).map((time, i) => time - all[i]!)));
}
