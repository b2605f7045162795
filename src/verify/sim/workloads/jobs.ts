// A second schedule on each node, whose function fails, hangs and times out, while an operator starts and cancels runs
// and canary releases come and go. job-model.ts checks the results.

import { onAbort } from '../../../core/base/abort.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type {
  ScheduledRun,
  ScheduleHandle,
} from '../../../shared/coordination/schedules/definition.ts';
import type { ScheduleInfo } from '../../../shared/coordination/schedules/info.ts';
import type { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import { JobModel } from './job-model.ts';
import type { Task } from './task.ts';

const NAME = 'chores';
/** The share of the runs with background work that also have this schedule. */
const SHARE = 0.5;
/** Whole seconds, like every real schedule: manual runs get the other times as their keys. */
const STABLE = 'every 2000';
/** Never due, so the schedule stops for good if it fails to return to the stable definition. */
const CANARY = 'every 1000000000';
const CANARY_MS_MAX = 3000;
const STEP_MS_MAX = 400;
const OPTIONS = { ttlMs: 1000, timeoutMs: 300, retries: 2, retryDelayMs: 400 };
/** The time that a function gets to stop after its timeout. */
const STOP_MS = 1000;

export class JobWorkload {
  readonly #model: JobModel;
  readonly #isOn: boolean;
  readonly #isOperated: boolean;
  /** False in a run without faults, and in the liveness phase. */
  readonly #mayDisturb: () => boolean;
  /** The runs whose failure onError has reported. */
  readonly #reported = new WeakSet<ScheduledRun>();
  #askedAt: number | null = null;

  constructor(seed: number, judge: Judge, mayDisturb: () => boolean) {
    const chance = Prng.stream(seed, 'jobs');
    this.#isOn = chance.chance(SHARE);
    this.#isOperated = chance.chance(0.6);
    this.#mayDisturb = mayDisturb;
    this.#model = new JobModel(judge, { ...OPTIONS, isOperated: this.#isOperated });
  }

  attach(task: (name: string) => Task): void {
    if (!this.#isOn) return;
    const works = task('chores');
    const operates = task('operates');
    const deploys = task('deploys');
    const drain = works.chance.chance(0.5) && { drainMs: 200 };
    const onError = (_: unknown, run: ScheduledRun) => void this.#reported.add(run);
    const options = { ...OPTIONS, ...drain, onError };
    const register = (cron: string) =>
      works.node.schedule(NAME, { ...options, cron }, run => this.#work(works, run));
    let handle: ScheduleHandle = register(STABLE);
    const release = async (cron: string) => {
      await handle.stop();
      handle = register(cron);
    };
    void operates.repeat(() => this.#operate(operates));
    void deploys.repeat(() => this.#deploy(deploys, release));
  }

  /** Whether a run has begun that was due after the first call of this method, and every run that was asked for. */
  isUpToDate(now: number): boolean {
    this.#askedAt ??= now;
    return !this.#isOn || this.#model.isUpToDate(this.#askedAt);
  }

  async #work(task: Task, run: ScheduledRun): Promise<void> {
    this.#model.begins(task.node.id, run, task.now);
    if (!this.#mayDisturb()) return;
    const how = task.chance.pick(['returns', 'returns', 'throws', 'throws', 'throws', 'hangs']);
    if (how === 'hangs') {
      onAbort(run.signal, () => void this.#ignoreAbort(task, run));
      return new Promise(() => {});
    }
    await task.pause(task.chance.float() * STEP_MS_MAX);
    if (how === 'throws') throw new Error('a slip of the user');
  }

  async #ignoreAbort(task: Task, run: ScheduledRun): Promise<void> {
    this.#model.hangs(run);
    if ((run.signal.reason as KontikiError).code !== 'TIMEOUT') return;
    // Two timers, because after a pause of the process the first may fire together with the node's own.
    await task.pause(STOP_MS);
    await task.pause(STOP_MS);
    if (task.node.report().state === 'running')
      this.#model.timedOut(task.node.id, run, this.#reported.has(run));
  }

  async #operate(task: Task): Promise<void> {
    const { id, schedules } = task.node;
    await task.pause(task.chance.float() * 2000);
    if (!this.#mayDisturb()) return;
    this.#model.recorded(id, await schedules.history(NAME));
    const info = await this.#info(task);
    if (!this.#isOperated) return;
    const key = (info.running ?? info.retry)?.key;
    if (key === undefined || task.chance.chance(0.4))
      return this.#model.promised((await schedules.runNow(NAME)).key);
    this.#model.mayBeCancelled(key);
    if ((await schedules.cancel(NAME, key)) === null) return;
    this.#model.cancelled(id, key, await this.#info(task));
  }

  /** Runs the canary for a while. If the node crashes meanwhile, it restarts with the stable release, or never. */
  async #deploy(task: Task, release: (cron: string) => Promise<void>): Promise<void> {
    await task.pause(task.chance.float() * 10_000);
    if (!this.#mayDisturb() || (await this.#info(task)).nodes === null) return;
    if (!task.chance.chance(0.3) || !this.#mayDisturb()) return;
    await release(CANARY);
    await task.pause(task.chance.float() * CANARY_MS_MAX);
    await release(STABLE);
  }

  async #info({ node }: Task): Promise<ScheduleInfo> {
    const info = (await node.schedules.list()).find(({ name }) => name === NAME);
    if (info === undefined) throw new KontikiError('NO_LEADER', 'not-applied', 'not defined yet.');
    this.#model.listed(node.id, info);
    return info;
  }
}
