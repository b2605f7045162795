// Runs bcrypt in a worker thread, because one hash takes about as long as a heartbeat interval.

import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import { EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';

/** bcrypt ignores the rest of a longer password. */
const PASSWORD_BYTES_MAX = 72;
const WAITING_MAX = 1024;
const HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;
const PROGRAM = `
  const { parentPort, workerData } = require('node:worker_threads');
  const bcrypt = require(workerData);
  parentPort.on('message', ([name, ...args]) => parentPort.postMessage(bcrypt[name](...args)));
`;

/** The call that a hash is for. The work is skipped if the call has ended while queued. */
interface PendingCall {
  readonly ended: boolean;
}

export class Passwords {
  readonly #cost: number;
  #worker: Worker | null = null;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #isClosed = false;

  constructor(cost: number) {
    this.#cost = cost;
  }

  async hash(call: PendingCall, password: string): Promise<Buffer> {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
      throw new EtcdError(kontikiErrors.passwordTooLong);
    return Buffer.from(await this.#enqueue<string>(call, ['hashSync', password, this.#cost]));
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
    if (HASH.test(hash))
      return this.#enqueue(call, ['compareSync', password.slice(0, PASSWORD_BYTES_MAX + 1), hash]);
    await this.hash(call, '');
    return false;
  }

  close(): void {
    this.#isClosed = true;
    void this.#worker?.terminate();
  }

  #enqueue<T>(call: PendingCall, job: readonly unknown[]): Promise<T> {
    if (this.#waiting === WAITING_MAX) throw new EtcdError(etcdErrors.tooManyRequests);
    this.#waiting += 1;
    const result = this.#last.then(() => this.#run<T>(call, job));
    this.#last = result.catch(() => {}).then(() => this.#waiting--);
    return result;
  }

  async #run<T>(call: PendingCall, job: readonly unknown[]): Promise<T> {
    if (call.ended || this.#isClosed) throw new EtcdError(etcdErrors.stopped);
    this.#worker ??= this.#start();
    this.#worker.postMessage(job);
    const [result] = await once(this.#worker, 'message');
    return result;
  }

  #start(): Worker {
    const workerData = createRequire(import.meta.url).resolve('bcryptjs');
    return new Worker(PROGRAM, { eval: true, workerData, execArgv: [] }).on('error', () => {
      this.#worker = null;
    });
  }
}
