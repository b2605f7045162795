// Stored schedules, in the plan `stored`: each node creates one-off jobs, moves or removes some of them, and now and
// then stops its handler. stored-job-model.ts checks the results.

import { isNotApplied } from '../cluster/applied.ts';
import type { Judge } from '../oracles/judge.ts';
import { type JobData, type JobRun, RECURRING, StoredJobModel } from './stored-job-model.ts';
import type { Task } from './task.ts';

const HANDLER = 'remind';
const OPTIONS = { ttlMs: 1000, drainMs: 100, retries: 1, retryDelayMs: 200, onError() {} };

export class StoredJobWorkload {
  readonly model: StoredJobModel;
  /** False in a run without faults, and in the liveness phase. */
  readonly #mayDisturb: () => boolean;
  #count = 0;

  constructor(judge: Judge, mayDisturb: () => boolean) {
    this.model = new StoredJobModel(judge);
    this.#mayDisturb = mayDisturb;
  }

  attach(task: (name: string) => Task): void {
    const works = task('reminds');
    const creates = task('upserts');
    const lists = task('lists');
    const { id, schedules } = works.node;
    const register = () =>
      schedules.handle<JobData>(HANDLER, OPTIONS, run => this.#work(works, run));
    let handle = register();
    void works.repeat(async () => {
      if (!this.#mayDisturb() || !works.chance.chance(0.05)) return;
      await handle.stop();
      await works.pause(works.chance.float() * 2000);
      handle = register();
    });
    void creates.repeat(() => this.#create(creates));
    void lists.repeat(async () => {
      const settled = this.model.settledIds();
      const list = await schedules.list();
      this.model.listed(id, settled, list);
      if (list.some(({ name }) => name === RECURRING) && lists.chance.chance(0.8)) return;
      const data = { id: RECURRING, version: 0 };
      await schedules.upsert(RECURRING, { handler: HANDLER, cron: 'every 2000', data });
    });
  }

  async #work(task: Task, run: JobRun): Promise<void> {
    this.model.begins(task.node.id, run, task.now);
    await task.pause(task.chance.float() * 300);
    if (this.#mayDisturb() && task.chance.chance(0.3)) throw new Error('the job has failed');
    this.model.returns(run);
  }

  /** A call that fails may still take effect, so it is the last one for its job. */
  async #create(task: Task): Promise<void> {
    if (!this.#mayDisturb()) return;
    const { chance, node } = task;
    const id = `reminder/${++this.#count}`;
    const at = Math.max(1, Math.floor(task.now) - 300 + chance.below(1500));
    const next = chance.pick(['keep', 'move', 'move', 'remove']);
    await this.#upsert(task, id, at);
    // Often just before the job is due, so that the change races the leader's announcement.
    if (next !== 'keep')
      await task.pause(Math.max(0, at - task.now - chance.pick([-200, 0, 2, 500])));
    if (next === 'move') await this.#upsert(task, id, at + 1 + chance.below(1500));
    if (next !== 'remove') return this.model.settled(id);
    const removed = node.schedules.remove(id);
    removed.catch(error => isNotApplied(error) && this.model.settled(id));
    await removed;
    this.model.removed(id, task.now);
  }

  async #upsert(task: Task, id: string, at: number): Promise<void> {
    const data = { id, version: this.model.proposed(id, at) };
    const stored = task.node.schedules.upsert(id, { handler: HANDLER, at, data });
    stored.catch(error => isNotApplied(error) && this.model.refused(data));
    await stored;
    this.model.stored(data, task.now);
  }
}
