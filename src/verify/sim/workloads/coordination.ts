// Background work on each node: taking locks, leader elections, scheduled jobs and a counter in a shared map.
// coordination-model.ts checks the results.

import { KontikiError } from '../../../core/base/errors.ts';
import type { Fence } from '../../../shared/coordination/locks/lock-table.ts';
import type { ScheduledRun } from '../../../shared/coordination/schedules/definition.ts';
import type { AppliedTable } from '../cluster/applied.ts';
import type { Incarnation } from '../cluster/member.ts';
import type { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import { CoordinationModel } from './coordination-model.ts';
import { JobWorkload } from './jobs.ts';
import type { JournalCommand } from './journal.ts';
import { StoredJobWorkload } from './stored-jobs.ts';
import { type Node, Task } from './task.ts';
import type { WorkloadParts } from './workload.ts';

type Held = Pick<ScheduledRun, 'name' | 'token' | 'signal' | 'check'>;

/** The share of runs with this background work. */
const SHARE = 0.6;
const TTL_MS = 1000;
const JOB_EVERY_MS = 1000;
const STEPS_MAX = 3;
const STEP_MS_MAX = 300;
/** The share of steps after which the event loop is blocked for about a lock's TTL. */
const BLOCK_SHARE = 0.06;
const BLOCK_MS = [500, 3000] as const;
/** The first operation number of the background work; clients count from 1. */
const FIRST_OPERATION = 2 ** 30;

export class CoordinationWorkload {
  readonly model: CoordinationModel;
  readonly #jobs: JobWorkload;
  #storedJobs: StoredJobWorkload | null = null;
  readonly #applied: AppliedTable;
  readonly #seed: number;
  #isOn: boolean;
  readonly #missed: 'run-once' | 'skip' | 'run-all';
  readonly #crashed: 'run-again' | 'skip';
  /** The type of its commands, if the journal has a schema. */
  typed: Pick<JournalCommand, 'type'> = {};
  #nextOperation = FIRST_OPERATION;
  /** Services may block their event loops now. */
  readonly #mayBlock: () => boolean;

  constructor({ seed, judge, applied }: WorkloadParts, mayBlock: () => boolean) {
    this.#applied = applied;
    this.#mayBlock = mayBlock;
    const chance = Prng.stream(seed, 'duties');
    this.#seed = seed;
    this.#isOn = chance.chance(SHARE);
    this.#missed = chance.pick(['run-all', 'run-all', 'run-all', 'run-once', 'skip'] as const);
    this.#crashed = chance.pick(['run-again', 'run-again', 'skip'] as const);
    const plan = { everyMs: JOB_EVERY_MS, missed: this.#missed, crashed: this.#crashed };
    this.model = new CoordinationModel(judge, plan);
    this.#jobs = new JobWorkload(seed, judge, mayBlock);
  }

  /** Adds stored schedules to the nodes that start from now on. */
  addStoredJobs(judge: Judge): void {
    this.#storedJobs = new StoredJobWorkload(judge, this.#mayBlock);
  }

  /** Starts the background work on a node, for as long as the node runs. */
  attach(node: Node, incarnation: Incarnation, start: number): void {
    const hand = (name: string) =>
      new Task(node, incarnation, Prng.stream(this.#seed, name, node.id, start));
    this.#storedJobs?.attach(hand);
    if (!this.#isOn) return;
    const [pays, leads, counts, works] = ['pays', 'leads', 'counts', 'works'].map(hand);
    void pays!.repeat(() => this.#pay(pays!));
    void leads!.repeat(() => this.#lead(leads!));
    void counts!.repeat(() => this.#count(counts!));
    const options = {
      cron: `every ${JOB_EVERY_MS}`,
      ttlMs: TTL_MS,
      missed: this.#missed,
      crashed: this.#crashed,
      onError: (error: unknown) => {
        throw error;
      },
    };
    node.schedule('job', options, run => this.#work(works!, run));
    this.#jobs.attach(hand);
  }

  /** For a journal that takes no commands. */
  turnOff(): void {
    this.#isOn = false;
  }

  /** Whether this run has background work, so that nodes write even without clients. */
  get isOn(): boolean {
    return this.#isOn || this.#storedJobs !== null;
  }

  /** Whether a job has run that was due after the first call of this method. */
  isUpToDate(now: number): boolean {
    const hasRunStored = this.#storedJobs?.model.isUpToDate(now) ?? true;
    if (!this.#isOn) return hasRunStored;
    return [hasRunStored, this.model.hasRunSince(now), this.#jobs.isUpToDate(now)].every(Boolean);
  }

  async #pay(hand: Task): Promise<void> {
    const waitMs = hand.chance.pick([0, 500, 5000]);
    const taking = hand.node.lock('till', { ttlMs: TTL_MS, waitMs });
    taking.catch(() => {});
    // The lock may be granted, or even expire, while the event loop is blocked.
    await this.#perhapsBlock(hand);
    const lock = await taking;
    await this.#use(hand, lock);
    await lock.release();
  }

  async #lead(hand: Task): Promise<void> {
    await hand.node.elect('boss', leadership => this.#use(hand, leadership), { ttlMs: TTL_MS });
  }

  async #work(hand: Task, run: ScheduledRun): Promise<void> {
    this.model.begins(hand.node.id, run);
    await this.#use(hand, run);
    if (hand.chance.chance(0.1)) throw new Error('a slip of the user');
  }

  async #count({ node }: Task): Promise<void> {
    const numbers = node.map<number>('numbers');
    const { model } = this;
    const floor = model.counted;
    const number = (await numbers.get('all')) ?? 0;
    model.reads(node.id, number, floor);
    const isCounted = await numbers.compareAndSet('all', number || undefined, number + 1);
    if (isCounted) model.counts(node.id, number + 1);
  }

  /**
   * Works under a lock, calling check() before each step as the docs advise. Some steps are commands fenced by the
   * lock, which need no check.
   */
  async #use(hand: Task, held: Held): Promise<void> {
    const { node, chance } = hand;
    for (let steps = chance.below(STEPS_MAX + 1); steps > 0; steps--) {
      await hand.pause(chance.float() * STEP_MS_MAX);
      await this.#perhapsBlock(hand);
      const isBound = chance.chance(0.5);
      if (!isBound || chance.chance(0.5)) {
        held.check();
        this.model.holds(node.id, held);
      }
      if (isBound) await this.#proposeUnder(node, held);
    }
  }

  async #proposeUnder(node: Node, held: Held): Promise<void> {
    const command = this.#command(held);
    try {
      await this.#applied.observe(command.operation, node.propose(command, { lock: held }));
    } catch (error) {
      if (error instanceof KontikiError && error.code === 'LOCK_LOST') {
        held.check();
        this.model.lostUnnoticed(node.id, held);
      }
      throw error;
    }
  }

  async #perhapsBlock(hand: Task): Promise<void> {
    if (!hand.chance.chance(BLOCK_SHARE) || !this.#mayBlock()) return;
    await hand.pause(hand.chance.float() * 20);
    await hand.block(hand.chance.between(...BLOCK_MS));
  }

  #command({ name, token }: Fence): JournalCommand {
    const operation = this.#nextOperation++;
    return { ...this.typed, operation, text: `under ${name}`, fence: { name, token } };
  }
}
