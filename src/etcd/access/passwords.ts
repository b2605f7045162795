// bcrypt in a thread of its own: one hash takes as long as the pause between two heartbeats.

import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import { EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';

/** bcrypt reads no more of a password. */
const PASSWORD_BYTES_MAX = 72;
const WAITING_MAX = 1024;
const HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;
const PROGRAM = `
  const { parentPort, workerData } = require('node:worker_threads');
  const bcrypt = require(workerData);
  parentPort.on('message', ([name, ...args]) => parentPort.postMessage(bcrypt[name](...args)));
`;

/** The work for a call that has ended meanwhile is left undone. */
interface Asker {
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

  async hash(asker: Asker, password: string): Promise<Buffer> {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
      throw new EtcdError(kontikiErrors.passwordTooLong);
    return Buffer.from(await this.#inLine<string>(asker, ['hashSync', password, this.#cost]));
  }

  /** Takes as long without a hash, so that the time does not tell which users exist. */
  async matches(asker: Asker, password: string, stored: Uint8Array | undefined): Promise<boolean> {
    const hash = Buffer.from(stored ?? []).toString();
    // One more, lest the last character that counts be cut in two.
    if (HASH.test(hash))
      return this.#inLine(asker, ['compareSync', password.slice(0, PASSWORD_BYTES_MAX + 1), hash]);
    await this.hash(asker, '');
    return false;
  }

  close(): void {
    this.#isClosed = true;
    void this.#worker?.terminate();
  }

  #inLine<T>(asker: Asker, job: readonly unknown[]): Promise<T> {
    if (this.#waiting === WAITING_MAX) throw new EtcdError(etcdErrors.tooManyRequests);
    this.#waiting += 1;
    const result = this.#last.then(() => this.#run<T>(asker, job));
    this.#last = result.catch(() => {}).then(() => this.#waiting--);
    return result;
  }

  async #run<T>(asker: Asker, job: readonly unknown[]): Promise<T> {
    if (asker.ended || this.#isClosed) throw new EtcdError(etcdErrors.stopped);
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
