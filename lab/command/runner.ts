// Runs scenarios in a worker thread, and ends the worker if one event of a student's code never finishes.

import { Worker } from 'node:worker_threads';
import { EMPTY_RESULT, type Result } from '../run.ts';
import type { Language } from '../words/words.ts';
import { InputError } from './input-error.ts';
import { Progress } from './progress.ts';
import type { Answer, Job, WorkerData } from './worker.ts';

/** Processor time, so that a busy or suspended machine is not taken for a loop. A usual event takes microseconds. */
const EVENT_CPU_US_MAX = 2_000_000;
const POLL_MS = 100;
const HEAP_MB_MAX = 1024;

export class Runner {
  readonly #progress = new Progress();
  readonly #worker: Worker;
  readonly #isWatched: boolean;

  constructor(programs: WorkerData['programs'], language: Language) {
    const workerData: WorkerData = { programs, language, progress: this.#progress.buffer };
    const resourceLimits = { maxOldGenerationSizeMb: HEAP_MB_MAX };
    this.#worker = new Worker(new URL('worker.js', import.meta.url), {
      workerData,
      resourceLimits,
    });
    this.#isWatched = programs !== null;
  }

  /** After an endless loop, the runner can only be closed. */
  async run(job: Job): Promise<Result> {
    let watchdog: NodeJS.Timeout | undefined;
    try {
      return await new Promise<Result>((resolve, reject) => {
        const stuck = (): void => resolve(this.#endlessLoop());
        if (this.#isWatched) watchdog = this.#watch(stuck);
        this.#worker.on('message', (answer: Answer) => {
          if ('result' in answer) resolve(answer.result);
          else reject(new InputError(answer.kind, answer.details));
        });
        this.#worker.on('error', (error: NodeJS.ErrnoException) => {
          if (this.#isWatched && error.code === 'ERR_WORKER_OUT_OF_MEMORY') stuck();
          else reject(error);
        });
        this.#worker.postMessage(job);
      });
    } finally {
      clearInterval(watchdog);
      this.#worker.removeAllListeners('message').removeAllListeners('error');
    }
  }

  async close(): Promise<void> {
    // A loop may run out of memory before it is ended.
    await this.#worker.on('error', () => {}).terminate();
  }

  #watch(stuck: () => void): NodeJS.Timeout {
    let events = this.#progress.events;
    let since = process.cpuUsage();
    return setInterval(() => {
      const { user, system } = process.cpuUsage(since);
      // Before the first event, the worker is still loading.
      if (events === 0 || events !== this.#progress.events) {
        [events, since] = [this.#progress.events, process.cpuUsage()];
      } else if (user + system > EVENT_CPU_US_MAX) {
        stuck();
      }
    }, POLL_MS);
  }

  #endlessLoop(): Result {
    const failure = this.#progress.endlessLoop();
    const virtualMs = this.#progress.atMs;
    return { ...EMPTY_RESULT, failure, virtualMs };
  }
}
