// Wraps the user's discovery function, which may throw, hang, or return something other than addresses.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import { type InstanceSource, isAddressList } from '../base/options.ts';

const LOOKUP_TIMEOUT_MS = 10_000;
/** Amazon Route 53 answers with at most 8 records, and musl (Alpine Linux) returns at most 48. */
const RECORD_LIMITS = [8, 48];

export class Discovery {
  readonly register: InstanceSource['register'];
  readonly isFixed: boolean;
  /** Why the last lookup failed. */
  problem: string | null = null;
  readonly #lookup: InstanceSource;
  readonly #clock: Clock;
  readonly #log: Log;
  #deadline: Timer | null = null;

  constructor(given: InstanceSource | readonly string[], clock: Clock, log: Log) {
    this.#lookup = typeof given === 'function' ? given : () => given;
    this.isFixed = typeof given !== 'function';
    this.register = this.#lookup.register;
    this.#clock = clock;
    this.#log = log;
  }

  /** Empty when the source fails. One call at a time. */
  async list(): Promise<readonly string[]> {
    try {
      const list = await Promise.race([this.#lookup(), this.#timeout()]);
      if (!isAddressList(list)) throw new Error("it did not return a list of 'host:port'");
      this.problem = null;
      return list;
    } catch (error) {
      const problem = `service discovery (\`instances\`) failed: ${messageOf(error)}`;
      if (this.problem === null) this.#log('warn', problem);
      this.problem = problem;
      return [];
    } finally {
      this.stop();
    }
  }

  /** Whether a resolver may have left records out of this answer. */
  mayBeCapped(list: readonly string[]): boolean {
    return !this.isFixed && this.register === undefined && RECORD_LIMITS.includes(list.length);
  }

  stop(): void {
    this.#deadline?.cancel();
  }

  #timeout(): Promise<never> {
    return new Promise((_, reject) => {
      this.#deadline = this.#clock.after(LOOKUP_TIMEOUT_MS, () =>
        reject(new Error('no answer in time')),
      );
    });
  }
}
