// Asks the bucket at a node's start whether it accepts the node's credentials. Only the leader writes backups, so a deploy
// with a wrong key would otherwise succeed, and end the backups. The answer delays readiness, and never the node's vote.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { CATALOGS, type Catalog } from './catalog.ts';
import type { BackupSettings } from './options.ts';

/** A bucket that has not answered by then has an outage, which must not keep a node out of service. */
const ANSWER_MS = 10_000;
const RETRY_MS = 10_000;

export class AccessCheck {
  readonly #clock: Clock;
  readonly #failed: (text: string) => void;
  readonly #ask: Catalog['refusal'];
  readonly #stopped = new AbortController();
  #timer: Timer | null = null;
  #isWaiting: boolean;
  #refusal: string | null = null;

  /** @param failed Reports a failure, even when there is no logger. */
  constructor(clock: Clock, { store, rehearsal }: BackupSettings, failed: (text: string) => void) {
    this.#clock = clock;
    this.#failed = failed;
    this.#ask = rehearsal === true ? undefined : CATALOGS.get(store.load)?.refusal;
    this.#isWaiting = this.#ask !== undefined;
  }

  /** The reason why a rollout must not go on from this node; null if it may. */
  get rolloutWait(): string | null {
    return this.#isWaiting ? 'the node is checking its access to the bucket' : this.#refusal;
  }

  get problems(): LocalProblem[] {
    return localProblem('BACKUP_FAILING', this.#refusal ?? false);
  }

  begin(): void {
    if (this.#ask === undefined) return;
    this.#timer = this.#clock.after(ANSWER_MS, () => (this.#isWaiting = false));
    void this.#check(this.#ask);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#stopped.abort(new Error('the node has stopped'));
  }

  async #check(ask: NonNullable<Catalog['refusal']>): Promise<void> {
    const error = await ask(this.#stopped.signal);
    if (this.#stopped.signal.aborted) return;
    this.#timer?.cancel();
    this.#isWaiting = false;
    const isFirst = this.#refusal === null;
    this.#refusal =
      error && `the node ${error}. Correct its credentials or the bucket's name, and restart it`;
    if (this.#refusal === null) return;
    if (isFirst) this.#failed(`${this.#refusal}.`);
    this.#timer = this.#clock.after(RETRY_MS, () => void this.#check(ask));
  }
}
