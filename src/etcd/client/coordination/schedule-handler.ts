// One handler of a client. It watches the keys of all schedules, and remembers when each of its own is due. It campaigns
// for a schedule only from then until the run has ended, so a schedule at rest needs no lease and no timer.

import { hostname } from 'node:os';
import { onAbort } from '../../../core/base/abort.ts';
import { contextOf, type Timer } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { RunPolicy } from '../../../shared/coordination/schedules/definition.ts';
import { wakeTime } from '../../../shared/coordination/schedules/due-command.ts';
import {
  currentRun,
  lockNameOf,
  type Schedule,
} from '../../../shared/coordination/schedules/state.ts';
import { decodeStored } from '../../../shared/coordination/schedules/stored/image.ts';
import { HANDLER_RUNS_MAX } from '../../../shared/coordination/schedules/stored/limits.ts';
import type { Handler } from '../../../shared/coordination/schedules/stored/options.ts';
import { TimeQueue } from '../../../shared/coordination/schedules/time-queue.ts';
import type { KeyValue } from '../../api/common.ts';
import type { KeyValueCalls } from '../key-value-calls.ts';
import { prefixRange, textOf } from '../operations.ts';
import { pause } from '../pause.ts';
import type { Lock } from './lock.ts';
import { handlerKey, isStoredValue, scheduleKey } from './schedule-record.ts';
import { ClientJob, type Runners, type ScheduleHost, SYSTEM } from './schedules.ts';

export type HandlerHost = ScheduleHost & Pick<KeyValueCalls, 'range' | 'getAll'>;

interface Pending {
  readonly name: string;
  readonly policy: RunPolicy;
  readonly time: number;
}

const PREFIX = lockNameOf('');
const RETRY_MS = 500;
/** The longest sleep before checking the time again, because the wall clock may be adjusted meanwhile. */
const SLEEP_MS_MAX = 1000;

export class ClientHandler {
  readonly #host: HandlerHost;
  readonly #runners: Runners;
  readonly #handler: Handler;
  readonly #inContext = contextOf(SYSTEM.clock);
  readonly #stop = new AbortController();
  /** The handler's schedules, by key. Each is either in `#wakeTimes` or in `#active`. */
  readonly #pending = new Map<string, Pending>();
  readonly #wakeTimes = new TimeQueue();
  /** Each function stops the work on a schedule. */
  readonly #active = new Map<string, () => Promise<void>>();
  readonly #listed: Promise<void>;
  #timer: Timer | null = null;

  constructor(host: HandlerHost, runners: Runners, handler: Handler) {
    this.#host = host;
    this.#runners = runners;
    this.#handler = handler;
    this.#listed = this.#stayListed(handlerKey(handler.handler.name));
    runners.add(this);
    void this.#follow();
  }

  get isStopped(): boolean {
    return this.#stop.signal.aborted;
  }

  async stop(): Promise<void> {
    this.hostEnded();
    await Promise.all([this.#listed, ...[...this.#active.values()].map(stop => stop())]);
  }

  /** The client drains the runs in progress by their own runners. */
  drain(): null {
    this.hostEnded();
    return null;
  }

  hostEnded(): void {
    this.#stop.abort();
    this.#timer?.cancel();
    this.#runners.delete(this);
    this.#forget();
  }

  async #stayListed(key: string): Promise<void> {
    const { signal } = this.#stop;
    const options = { signal, value: JSON.stringify({ host: hostname() }) };
    const hold = (lock: Lock) =>
      new Promise<void>(resolve =>
        lock.signal.aborted ? resolve() : onAbort(lock.signal, resolve),
      );
    for (let hasWarned = false; ; await pause(RETRY_MS, signal)) {
      try {
        // The election ends without an error only if the handler is stopped or the client is closed.
        await this.#host.elect(key, hold, options);
        return this.hostEnded();
      } catch (error) {
        if (hasWarned) continue;
        hasWarned = true;
        SYSTEM.warn(
          `the handler ${JSON.stringify(this.#handler.handler.name)} can't write below ${PREFIX}, which its runs need, and keeps trying: ${messageOf(error)}`,
        );
      }
    }
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stop;
    for (let hasWarned = false; !signal.aborted; await pause(RETRY_MS, signal)) {
      try {
        let connections = 0;
        // Start over after a lost connection: a restored server has other schedules, and may reuse revisions.
        const onConnect = (): void => void (++connections > 1 && changes.return());
        const changes = this.#host.watch(prefixRange(PREFIX), { signal, onConnect });
        try {
          await changes.ready;
          const all = await this.#host.getAll(PREFIX);
          hasWarned = false;
          this.#forget();
          this.#noteAll(all);
          for await (const { events } of changes) this.#noteAll(events.map(({ kv }) => kv));
        } finally {
          void changes.return();
        }
      } catch (error) {
        if (hasWarned || signal.aborted) continue;
        hasWarned = true;
        SYSTEM.warn(
          `the handler ${JSON.stringify(this.#handler.handler.name)} can't read the stored schedules, and keeps trying: ${messageOf(error)}`,
        );
      }
    }
  }

  #forget(): void {
    this.#pending.clear();
    this.#wakeTimes.clear();
  }

  #noteAll(kvs: readonly KeyValue[]): void {
    for (const kv of kvs) this.#note(textOf(kv.key), this.#pendingOf(kv));
    this.#startDue();
  }

  #note(key: string, pending: Pending | undefined): void {
    if (pending === undefined) this.#pending.delete(key);
    else this.#pending.set(key, pending);
    if (pending === undefined || this.#active.has(key)) this.#wakeTimes.delete(key);
    else this.#wakeTimes.set(key, pending.time);
  }

  /** Undefined for a deleted key, and for one that holds no schedule of this handler. */
  #pendingOf(kv: KeyValue | null): Pending | undefined {
    if (kv === null || !isStoredValue(kv.value)) return undefined;
    const { handler } = this.#handler;
    try {
      const [name, schedule] = [...decodeStored(kv.value)][0]!;
      if (schedule.stored!.handler !== handler.name || scheduleKey(name) !== textOf(kv.key))
        return undefined;
      return { name, policy: handler.policyOf(schedule), time: nextStepTime(schedule) };
    } catch {
      return undefined;
    }
  }

  #startDue(): void {
    this.#timer?.cancel();
    while (!this.isStopped && this.#wakeTimes.size > 0 && this.#active.size < HANDLER_RUNS_MAX) {
      const inMs = this.#wakeTimes.firstTime - Date.now();
      if (inMs > 0) {
        this.#timer = SYSTEM.clock.after(Math.min(inMs, SLEEP_MS_MAX), () => this.#startDue());
        return;
      }
      void this.#inContext(() => this.#serve(this.#wakeTimes.shift()));
    }
  }

  async #serve(key: string): Promise<void> {
    const job = new ClientJob(this.#host, { ...this.#handler, ...this.#pending.get(key)! });
    const serving = job.serve();
    this.#runners.add(job.runner);
    this.#active.set(key, () => job.runner.stop(undefined, serving));
    await serving;
    this.#runners.delete(job.runner);
    // The watch may lag behind the job's writes, and would have the job start again for nothing.
    const watched = this.#pending.get(key);
    const kv = watched && (await this.#host.get(key).catch(() => undefined));
    const latest = this.#pending.get(key);
    this.#active.delete(key);
    this.#note(key, kv === undefined || latest !== watched ? latest : this.#pendingOf(kv));
    this.#startDue();
  }
}

/** The time from which the schedule needs an elected process. A run in progress needs one in case its process crashes. */
function nextStepTime(schedule: Readonly<Schedule>): number {
  const { until, isPaused, definition } = schedule;
  const run = currentRun(schedule);
  if (run !== undefined) return Math.min(run.due, Date.now());
  if (isPaused) return Number.POSITIVE_INFINITY;
  if (until === null) return 0;
  const next = SYSTEM.createCalendar(definition.cron, definition.timeZone).next(until);
  return wakeTime(schedule, next ?? Number.POSITIVE_INFINITY);
}
