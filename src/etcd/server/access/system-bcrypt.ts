// Runs bcrypt in a worker thread, because one hash takes about as long as a heartbeat interval.

import { once } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { startWorker } from '../system/start-worker.ts';
import type { PasswordHasher, PasswordJob } from './password-job.ts';

/** The thread takes 10 MB, so it ends when it has had no job for this long. */
const IDLE_MS = 60_000;

export class BcryptThread implements PasswordHasher {
  #worker: Worker | null = null;
  #idleTimer: NodeJS.Timeout | undefined;

  hash(password: string, cost: number): Promise<string> {
    return this.#compute({ password, cost });
  }

  verify(password: string, hash: string): Promise<boolean> {
    return this.#compute({ password, hash });
  }

  close(): void {
    clearTimeout(this.#idleTimer);
    void this.#worker?.terminate();
    this.#worker = null;
  }

  async #compute<T>(job: PasswordJob): Promise<T> {
    clearTimeout(this.#idleTimer);
    this.#worker ??= startWorker(import.meta.url, 'password-worker').on('error', () =>
      this.close(),
    );
    this.#worker.postMessage(job);
    const [result] = await once(this.#worker, 'message');
    this.#idleTimer = setTimeout(() => this.close(), IDLE_MS).unref();
    return result;
  }
}
