// Queues the hashing of passwords. A password that has matched is remembered, because clients such as etcdctl sign in
// for every command.

import { base64Of } from '../../../core/base/base64.ts';
import { textOf } from '../../../core/base/bytes.ts';
import { createHmac } from '../../../core/base/hashes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import { EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { PASSWORD_BYTES_MAX, type PasswordHasher, type PasswordHost } from './password-job.ts';

const WAITING_MAX = 1024;
const HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;
/** Beyond this many remembered passwords, the oldest is forgotten. */
const REMEMBERED_MAX = 4096;
const KEY_BYTES = 32;

/** The call that a hash is for. The work is skipped if the call has ended while queued. */
interface PendingCall {
  readonly ended: boolean;
}

export class Passwords {
  readonly #cost: number;
  /** HMACs of a stored hash with its password. A changed password has another hash, so no entry goes stale. */
  readonly #matched = new Set<string>();
  readonly #key: Uint8Array;
  readonly #hasher: PasswordHasher;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #isClosed = false;

  constructor(host: PasswordHost, cost: number) {
    this.#key = host.randomBytes(KEY_BYTES);
    this.#hasher = host.passwordHasher();
    this.#cost = cost;
  }

  async hash(call: PendingCall, password: string): Promise<Uint8Array> {
    if (utf8Of(password).length > PASSWORD_BYTES_MAX)
      throw new EtcdError(kontikiErrors.passwordTooLong);
    return utf8Of(await this.#enqueue(call, () => this.#hasher.hash(password, this.#cost)));
  }

  /**
   * Verifies a password. Takes equally long without a stored hash, so that timing does not reveal which users exist.
   */
  async matches(
    call: PendingCall,
    password: string,
    stored: Uint8Array | undefined,
  ): Promise<boolean> {
    const hash = stored === undefined ? '' : textOf(stored);
    // Keep one extra code unit, so that the last significant character is not cut in half.
    const significant = password.slice(0, PASSWORD_BYTES_MAX + 1);
    if (HASH.test(hash)) return this.#enqueue(call, () => this.#compare(significant, hash));
    // The password, not a constant: some passwords take longer than others.
    await this.#enqueue(call, () => this.#hasher.hash(significant, this.#cost));
    return false;
  }

  close(): void {
    this.#isClosed = true;
    this.#hasher.close();
  }

  /**
   * Must run in the queue, although a remembered password needs no thread. Otherwise a caller could try passwords
   * without the cost of a hash, by cancelling each call that is not answered at once.
   */
  async #compare(password: string, hash: string): Promise<boolean> {
    const digest = base64Of(createHmac('sha256', this.#key).update(hash).update(password).digest());
    if (this.#matched.has(digest)) return true;
    if (!(await this.#hasher.verify(password, hash))) return false;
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
}
