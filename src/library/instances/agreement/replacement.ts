// Replaces a member's outvoted state by the leader's. If the state has answered callers, it is first set aside in the
// store, and its loss is recorded in the log.

import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { AsideOutcome } from '../state/checkpoints.ts';
import type { AgreementHost, SendCommand } from './host.ts';
import type { StateRecord } from './state-record.ts';
import { hasLoss } from './table.ts';
import { ASIDE_FAILING, FETCHING, ownLossText } from './texts.ts';

/**
 * Calls in flight get this long to finish, because the leader's snapshot skips their entries, so they would get no
 * result.
 */
const DRAIN_MS = 1000;
const ASIDE_RETRY_MS = 5000;
const IGNORE_RESULT = { ready() {}, failed() {} };

export class Replacement {
  /** Whether the outvoted state may be dropped, because its loss is recorded or no caller has seen it. */
  isSecured = false;
  readonly startedAt: number;
  readonly #host: AgreementHost;
  readonly #record: StateRecord;
  readonly #send: SendCommand;
  #aside: 'due' | 'saving' | AsideOutcome = 'due';
  #asideIndex: LogIndex = 0;
  #failedAt: number | null = null;

  constructor(host: AgreementHost, record: StateRecord, send: SendCommand) {
    this.#host = host;
    this.#record = record;
    this.#send = send;
    this.startedAt = host.clock.now();
  }

  get problem(): string {
    return this.#failedAt !== null && !this.isSecured ? ASIDE_FAILING : FETCHING;
  }

  /** The running members that have the kept state. */
  get sources(): NodeId[] {
    const { holders } = this.#record.table;
    return this.#host.incarnation().presentMembers.filter(node => holders.includes(node));
  }

  /** @param fetches Whether to fetch the kept state. False for a leaving member, which will not need it. */
  step(hasAnswered: boolean, fetches: boolean): void {
    const { replica, membership } = this.#host.incarnation();
    const { driver, control } = replica;
    const { sources } = this;
    this.isSecured ||= this.#secure(hasAnswered);
    const copyFrom =
      this.isSecured && fetches && sources.includes(driver.leader) ? driver.leader : NO_NODE;
    const successor = sources.find(node => membership.config.voters.includes(node));
    control.restrict({ refusal: null, isQuarantined: false, copyFrom });
    if (copyFrom !== NO_NODE) this.#send({ do: 'fetch' });
    if (driver.isLeader && successor !== undefined)
      driver.transferLeadership(successor, IGNORE_RESULT);
  }

  #secure(hasAnswered: boolean): boolean {
    const { clock, incarnation, alarm } = this.#host;
    const { outvoted, table, missed } = this.#record;
    if (incarnation().router!.inFlight > 0 && clock.now() - this.startedAt < DRAIN_MS) return false;
    if (outvoted === null || !(hasAnswered || outvoted.mayBeRight)) return true;
    if (missed !== null && this.#aside !== 'saved') this.#aside = 'unsupported';
    const isRetryDue = this.#aside === 'failed' && clock.now() - this.#failedAt! >= ASIDE_RETRY_MS;
    if (this.#aside === 'due' || isRetryDue) void this.#setAside();
    if (this.#aside !== 'saved' && this.#aside !== 'unsupported') return false;
    const { round, what } = outvoted;
    const isSaved = this.#aside === 'saved';
    const loss = { round, what, isSaved };
    const isRecorded = hasLoss(table, loss);
    if (isRecorded) this.#record.recordReported(this.#asideIndex);
    else this.#send({ do: 'lost', loss });
    if (isRecorded && round > table.acceptedAt) alarm(ownLossText(loss));
    return isRecorded;
  }

  async #setAside(): Promise<void> {
    const { clock, machine, store, settings } = this.#host;
    this.#asideIndex = machine.applied.index;
    this.#aside = 'saving';
    this.#aside = (await store?.checkpoints.saveOwnAside(settings.id)) ?? 'unsupported';
    if (this.#aside === 'failed') this.#failedAt = clock.now();
  }
}
