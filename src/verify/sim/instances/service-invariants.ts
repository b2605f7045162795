// The invariants of a service of instances, which hold under all platform events.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import { isHeld, type Lock } from '../../../shared/coordination/locks/lock.ts';
import type { ScheduledRun } from '../../../shared/coordination/schedules/definition.ts';
import { AppliedTable } from '../cluster/applied.ts';
import type { Judge } from '../oracles/judge.ts';
import { KeyedWrites } from './keyed-writes.ts';

export const DUE_EVERY_MS = 4000;

export class ServiceInvariants {
  /**
   * `loss`: the cluster may begin again. `takeover`: the old one may also still have a leader, but must not act.
   * `split`: there may be two, which needs a service without a store.
   */
  expectedFailure: 'loss' | 'takeover' | 'split' | null = 'loss';
  /** The next cluster starts from the checkpoint of a graceful stop, so it is another one but has lost nothing. */
  expectsRestart = false;
  /** The instances read often, so that even a short overlap of two clusters shows. */
  readsOften = false;
  readonly counts = { operations: 0, acknowledged: 0 };
  /** The operations of instances that were in no cluster, such as standbys. No member could have received them. */
  operationsOutside = 0;
  /** The clusters that have reported a split brain. */
  readonly alarmed = new Set<number>();
  /** Rises after each expected failure. Within an era, nothing that was acknowledged is lost. */
  era = 0;
  /** The highest value of the clients' counter that was acknowledged or read in this era. */
  counter = 0;
  /** No expected failure excuses the loss of an idempotency key. */
  keepsAllKeys = false;
  readonly applied: AppliedTable;
  readonly keyed: KeyedWrites;
  readonly #increments = new Set<number>();
  readonly #judge: Judge;
  readonly #holders = new Map<NodeId, Lock>();
  readonly #tokens = new Set<number>();
  #highestToken = 0;
  #cluster = 0;
  /** The clusters that have answered calls, in order. */
  readonly #answering: number[] = [];
  #acknowledged: number[] = [];
  /** The acknowledged writes that the journal must have. No failure excuses their loss. */
  readonly #stored: number[] = [];
  #lastRun: ScheduledRun | null = null;

  constructor(judge: Judge) {
    this.#judge = judge;
    this.applied = new AppliedTable(judge);
    this.keyed = new KeyedWrites({ judge, applied: this.applied }, () =>
      this.keepsAllKeys || this.expectedFailure === null ? this.era : null,
    );
  }

  /** @param clusters those that have a leader now. */
  led(clusters: ReadonlySet<number>): void {
    if (this.expectedFailure === 'split' || this.expectedFailure === 'takeover') return;
    this.#judge.check(
      'founding',
      0,
      clusters.size <= 1,
      () => `${clusters.size} clusters have leaders`,
    );
  }

  /** With a store, a cluster never answers a call after its successor has. */
  answered(node: NodeId, cluster: number): void {
    if (!this.#answering.includes(cluster)) this.#answering.push(cluster);
    const newest = this.#answering.at(-1);
    const text = () => `cluster ${cluster} acknowledges a call after cluster ${newest} has`;
    this.#judge.check('founding', node, cluster === newest, text);
  }

  granted(node: NodeId, lock: Lock): void {
    const { token } = lock;
    const other = [...this.#holders].find(([, held]) => isHeld(held));
    if (this.expectedFailure !== 'split') {
      this.#judge.check(
        'holder',
        node,
        other === undefined,
        () => `node ${other![0]} holds the lock as well`,
      );
      this.#judge.check(
        'holder',
        node,
        token > this.#highestToken,
        () => `token ${token} follows ${this.#highestToken}`,
      );
    }
    this.#judge.check(
      'holder',
      node,
      !this.#tokens.has(token),
      () => `token ${token} is given twice`,
    );
    this.#tokens.add(token);
    this.#highestToken = Math.max(this.#highestToken, token);
    this.#holders.set(node, lock);
  }

  ended(node: NodeId): void {
    this.#holders.delete(node);
  }

  /** The returned function checks the result of the read. */
  beginRead(node: NodeId): (state: readonly number[]) => void {
    const { length } = this.#stored;
    return state => {
      const missing = this.#stored.slice(0, length).filter(operation => !state.includes(operation));
      this.#judge.check(
        'A-24',
        node,
        missing.length === 0,
        () => `a read lacks the writes ${missing.join(', ')}`,
      );
    };
  }

  wrote(operation: number, isStored = false): void {
    this.counts.acknowledged += 1;
    if (isStored) this.#stored.push(operation);
    if (this.expectedFailure === null) this.#acknowledged.push(operation);
  }

  /** The counter only rises by compare-and-set, so it is linearizable if no read goes back and no value is set twice. */
  beginCount(node: NodeId): Record<'read' | 'incremented', (value: number) => void> {
    const { era, counter: least } = this;
    const check = (value: number, isRight: boolean, text: string): boolean => {
      if (this.expectedFailure !== null || this.era !== era) return false;
      this.#judge.check('A-24', node, isRight, () => text);
      this.counter = Math.max(this.counter, value);
      return true;
    };
    return {
      read: value => void check(value, value >= least, `a client reads ${value} after ${least}`),
      incremented: value => {
        if (check(value, !this.#increments.has(value), `the counter is set to ${value} twice`))
          this.#increments.add(value);
      },
    };
  }

  ran(node: NodeId, run: ScheduledRun): void {
    const last = this.#lastRun;
    this.#lastRun = this.expectedFailure === null ? run : null;
    if (last === null || this.expectedFailure !== null) return;
    const stepMs = run.due.getTime() - last.due.getTime();
    const isRight = stepMs === DUE_EVERY_MS || (stepMs === 0 && run.attempt > last.attempt);
    this.#judge.check(
      'due',
      node,
      isRight,
      () => `${run.key}, attempt ${run.attempt}, follows ${last.key}`,
    );
  }

  /** The writes that a read starting now must see. */
  get acknowledged(): readonly number[] {
    return [...new Set([...this.#acknowledged, ...this.#stored])];
  }

  /** Forgets the acknowledged writes, once no instance that has them is left. */
  forgetWrites(): void {
    this.#acknowledged = [];
  }

  settled(cluster: number, expected: readonly number[], state: readonly number[]): void {
    const lost = expected.filter(operation => !state.includes(operation));
    this.#judge.check(
      'handOver',
      0,
      this.expectedFailure !== null || this.expectsRestart || cluster === this.#cluster,
      () => 'the cluster was lost',
    );
    this.#judge.check(
      'handOver',
      0,
      lost.length === 0,
      () => `the writes ${lost.join(', ')} are lost`,
    );
    this.#judge.check(
      'once',
      0,
      new Set(state).size === state.length,
      () => 'a write was applied twice',
    );
    if (this.expectedFailure !== null) {
      this.#lastRun = null;
      this.era += 1;
      this.counter = 0;
      this.#increments.clear();
    }
    this.#cluster = cluster;
    this.expectedFailure = null;
    this.expectsRestart = false;
  }
}
