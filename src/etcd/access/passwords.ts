// Runs bcrypt in a worker thread, because one hash takes about as long as a heartbeat interval. A password that has
// matched is remembered, because clients such as etcdctl sign in for every command.

import { createHmac, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { startWorker } from '../start-worker.ts';
import { PASSWORD_BYTES_MAX, type PasswordJob } from './password-job.ts';

const WAITING_MAX = 1024;
const HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;
/** Beyond this many remembered passwords, the oldest is forgotten. */
const REMEMBERED_MAX = 4096;
const KEY_BYTES = 32;
/** The thread takes 10 MB, so it ends when it has had no job for this long. */
const IDLE_MS = 60_000;

/** The call that a hash is for. The work is skipped if the call has ended while queued. */
interface PendingCall {
  readonly ended: boolean;
}

export class Passwords {
  readonly #cost: number;
  /** HMACs of a stored hash with its password. A changed password has another hash, so no entry goes stale. */
  readonly #matched = new Set<string>();
  readonly #key = randomBytes(KEY_BYTES);
  #worker: Worker | null = null;
  #idleTimer: NodeJS.Timeout | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #isClosed = false;

  constructor(cost: number) {
    this.#cost = cost;
  }

  async hash(call: PendingCall, password: string): Promise<Buffer> {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
      throw new EtcdError(kontikiErrors.passwordTooLong);
    const job = { password, cost: this.#cost };
    return Buffer.from(await this.#enqueue(call, () => this.#compute<string>(job)));
  }

  /**
   * Verifies a password. Takes equally long without a stored hash, so that timing does not reveal which users exist.
   */
  async matches(
    call: PendingCall,
    password: string,
    stored: Uint8Array | undefined,
  ): Promise<boolean> {
    const hash = Buffer.from(stored ?? []).toString();
    // Keep one extra code unit, so that the last significant character is not cut in half.
    const significant = password.slice(0, PASSWORD_BYTES_MAX + 1);
    if (HASH.test(hash)) return this.#enqueue(call, () => this.#compare(significant, hash));
    // The password, not a constant: some passwords take longer than others.
    await this.#enqueue(call, () => this.#compute({ password: significant, cost: this.#cost }));
    return false;
  }

  close(): void {
    this.#isClosed = true;
    this.#endWorker();
  }

  /**
   * Must run in the queue, although a remembered password needs no thread. Otherwise a caller could try passwords
   * without the cost of a hash, by cancelling each call that is not answered at once.
   */
  async #compare(password: string, hash: string): Promise<boolean> {
    const digest = createHmac('sha256', this.#key).update(hash).update(password).digest('base64');
    if (this.#matched.has(digest)) return true;
    if (!(await this.#compute<boolean>({ password, hash }))) return false;
    this.#matched.add(digest);
    const [oldest] = this.#matched;
    if (this.#matched.size > REMEMBERED_MAX) this.#matched.delete(oldest!);
    return true;
  }

  #enqueue<T>(call: PendingCall, work: () => Promise<T>): Promise<T> {
    if (this.#waiting === WAITING_MAX) throw new EtcdError(etcdErrors.tooManyRequests);
    this.#waiting += 1;
    const result = this.#last.then(() => {
      if (call.ended || this.#isClosed) throw new EtcdError(etcdErrors.stopped);
      return work();
    });
    this.#last = result.catch(() => {}).then(() => this.#waiting--);
    return result;
  }

  async #compute<T>(job: PasswordJob): Promise<T> {
    clearTimeout(this.#idleTimer);
    this.#worker ??= startWorker(import.meta.url, 'password-worker').on('error', () =>
      this.#endWorker(),
    );
    this.#worker.postMessage(job);
    const [result] = await once(this.#worker, 'message');
    this.#idleTimer = setTimeout(() => this.#endWorker(), IDLE_MS).unref();
    return result;
  }

  #endWorker(): void {
    clearTimeout(this.#idleTimer);
    void this.#worker?.terminate();
    this.#worker = null;
  }
}
