// One handler of an embedded node. It keeps a Job for each of its stored schedules only while that has an assigned run.

import { contextOf, type InContext } from '../../../../core/base/clock.ts';
import { Job, type JobHost } from '../job.ts';
import type { RunHost } from '../run-parts.ts';
import type { Schedule } from '../state.ts';
import type { Handler } from './options.ts';

export class HandlerJobs {
  readonly jobs = new Map<string, Job>();
  #parts: Handler & RunHost;
  readonly #host: JobHost;
  /** The context in which the function was registered. */
  readonly #inContext: InContext;
  #stopped: Promise<void> | null = null;

  constructor(parts: Handler & RunHost, host: JobHost) {
    this.#parts = parts;
    this.#host = {
      ...host,
      onIdle: (name, job) => void (this.jobs.get(name) === job && this.jobs.delete(name)),
    };
    this.#inContext = contextOf(parts.clock);
  }

  get isStopped(): boolean {
    return this.#stopped !== null;
  }

  get name(): string {
    return this.#parts.handler.name;
  }

  /** Later attempts use this function and these options. Attempts in progress continue. */
  replace(handler: Handler): void {
    this.#parts = { ...this.#parts, ...handler };
    for (const job of this.jobs.values()) job.replace(handler);
  }

  /** Called whenever a schedule has changed. */
  serve(name: string, schedule: Readonly<Schedule> | undefined): void {
    const { handler } = this.#parts;
    const hasRun = schedule?.stored?.handler === handler.name && !!schedule.assigned;
    if (hasRun && !this.jobs.has(name) && !this.isStopped && !this.#host.isStopped()) {
      const parts = { ...this.#parts, name, policy: handler.policyOf(schedule) };
      this.jobs.set(
        name,
        this.#inContext(() => new Job(parts, this.#host)),
      );
    }
    this.jobs.get(name)?.serve(schedule);
  }

  serveAll(): void {
    const { table } = this.#parts;
    for (const name of [...this.jobs.keys(), ...table.stored.assigned()])
      this.serve(name, table.get(name));
  }

  /** Drains, and waits as handle.stop() does. `onIdle` is called once all locks are released, which may be later. */
  stop(reason: Error, onIdle: () => void): Promise<void> {
    if (this.#stopped !== null) return this.#stopped;
    let busy = this.jobs.size;
    if (busy === 0) onIdle();
    const stops = [...this.jobs.values()].map(job =>
      job.stop(reason, () => --busy === 0 && onIdle()),
    );
    this.#stopped = Promise.all(stops).then(() => {});
    return this.#stopped;
  }
}
