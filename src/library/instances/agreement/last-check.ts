// Checks a state that callers have read, before a snapshot replaces the state or its instance stops. The rounds alone
// would miss some reads of a wrong state, because a standby takes no part in them, and localRead() works even on an
// outvoted state.

import { assert } from '../../../core/engine/raft/assert.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { CapturedState } from '../state/checkpoints.ts';
import type { Fingerprint } from './fingerprint.ts';
import { differenceOf } from './fingerprint.ts';
import type { AgreementHost, SendCommand } from './host.ts';
import type { Outvoted, StateRecord } from './state-record.ts';
import type { Loss } from './table.ts';
import { hasLoss } from './table.ts';
import { ownLossText } from './texts.ts';

/** A shutdown waits this long for a round, and as long again until the log has recorded a loss. */
const STOP_WAIT_MS = 2000;

type Finding = Pick<Loss, 'round' | 'what'>;

/** The state that a restore is replacing. */
interface Outgoing {
  readonly index: LogIndex;
  readonly lastChange: LogIndex | null;
  readonly print: Fingerprint;
  readonly outvoted: Outvoted | null;
  /** A copy of the state to set aside, or null if the state can't be saved. */
  readonly copy: CapturedState | null;
}

type Stop =
  | { readonly kind: 'running' }
  /** The instance waits for a round that follows the index `after`. */
  | { readonly kind: 'comparing'; readonly after: LogIndex; readonly until: number }
  | { readonly kind: 'reporting'; readonly until: number };

export class LastCheck {
  /** True while the journal is replayed for a comparison. The rounds in the journal must then scan the state. */
  isReplaying = false;
  readonly #host: AgreementHost;
  readonly #record: StateRecord;
  readonly #send: SendCommand;
  #outgoing: Outgoing | null = null;
  #stop: Stop = { kind: 'running' };
  #savesInFlight = 0;
  /** The latest loss, as long as the replicated table has not recorded it. */
  #unrecorded: Loss | null = null;

  constructor(host: AgreementHost, record: StateRecord, send: SendCommand) {
    this.#host = host;
    this.#record = record;
    this.#send = send;
  }

  /**
   * Captures the state before a restore replaces it, if the state may have to be set aside.
   * @param mayReplay Whether the journal may be replayed, which is so when no replica is using the state machine.
   */
  beforeRestore(index: LogIndex, mayReplay: boolean): Promise<void> | null {
    const { isStarted, outvoted, wasRead, missed } = this.#record;
    this.#outgoing = null;
    if (!isStarted || missed !== null || !this.#host.machine.isSettled) return null;
    // Capture an outvoted state even if it is unread, because it may get its first read during the restore.
    return outvoted !== null || (wasRead && mayReplay) ? this.#capture(index) : null;
  }

  /** Called when the state of `index` has replaced the previous one. */
  restored(index: LogIndex, wasRead: boolean): void {
    const outgoing = this.#outgoing;
    this.#outgoing = null;
    const finding = outgoing && (outgoing.outvoted ?? this.#compare(outgoing, index));
    if (finding === null) return;
    this.#record.forgetReads();
    if (wasRead) void this.#giveUp(finding, outgoing!.copy);
  }

  step(): void {
    const loss = this.#unrecorded;
    if (loss === null || hasLoss(this.#record.table, loss)) this.#unrecorded = null;
    else this.#send({ do: 'lost', loss });
  }

  /** Returns whether the instance may stop now. It is called repeatedly at the end of a graceful shutdown. */
  mayStop(): boolean {
    const record = this.#record;
    const { clock, machine, store, incarnation } = this.#host;
    const leader = store?.standby?.leader;
    const until = clock.now() + STOP_WAIT_MS;
    if (this.#stop.kind === 'running')
      this.#stop = { kind: 'comparing', after: machine.applied.index, until };
    if (this.#stop.kind === 'comparing') {
      const { table, outvoted, wasRead, isStarted } = record;
      const reporter = this.#neededReporter;
      const lacksRound = isStarted && !outvoted && table.decidedAt <= this.#stop.after;
      if (reporter !== NO_NODE && lacksRound && clock.now() < this.#stop.until) {
        if (table.round === null)
          this.#send({ do: 'begin', expected: [...new Set([reporter, ...table.holders])] });
        return false;
      }
      this.#stop = { kind: 'reporting', until };
      if (outvoted !== null && wasRead) {
        record.recordReported(machine.applied.index);
        void this.#giveUp(outvoted, store?.checkpoints.captureOwn() ?? null);
      }
    }
    assert(this.#stop.kind === 'reporting', 'a stop ends with the report');
    // Wait for the record only if a leader can be reached. A member that was removed can only log its loss.
    const canRecord = Boolean(leader) || incarnation().replica.driver.isLeader;
    const isBusy = this.#savesInFlight > 0 || (this.#unrecorded !== null && canRecord);
    return !isBusy || clock.now() >= this.#stop.until;
  }

  /**
   * The leader if this shutdown needs a round, and NO_NODE otherwise. A standby needs a round if callers have read its
   * state. The last member runs a round for its standbys, because they can't compare their states with that of the next
   * cluster.
   */
  get #neededReporter(): NodeId {
    const { machine, store, settings, incarnation } = this.#host;
    if (store?.standby?.leader) return this.#record.wasRead ? store.standby.leader : NO_NODE;
    const { router, isOnlyVoter } = incarnation();
    const hasStandbys = isOnlyVoter && Boolean(store?.standbyServer?.versions.length);
    const hasChanged = machine.lastCommandIndex > this.#record.table.decidedAt;
    return router !== null && hasStandbys && hasChanged ? settings.id : NO_NODE;
  }

  async #capture(index: LogIndex): Promise<void> {
    const record = this.#record;
    const { machine, store } = this.#host;
    this.isReplaying = true;
    if (record.outvoted === null) await store?.replayUpTo(index);
    this.isReplaying = false;
    if (!machine.isSettled || record.missed !== null) return;
    if (record.outvoted === null && !record.wasRead) return;
    this.#outgoing = {
      index: machine.applied.index,
      lastChange: machine.tables.lastChangeIndex,
      print: record.presentPrint(record.outvoted === null),
      outvoted: record.outvoted,
      copy: (await store?.checkpoints.captureOwn()) ?? null,
    };
  }

  /**
   * Compares the replaced state with the restored one. Returns null if they are equal, or if they have applied
   * different commands and so cannot be compared.
   */
  #compare({ index, lastChange, print }: Outgoing, round: LogIndex): Finding | null {
    if (index !== round && lastChange !== this.#host.machine.tables.lastChangeIndex) return null;
    const restored = this.#record.presentPrint(true);
    // Ignore the checksum of results if the indexes differ, because a round between them has reset it.
    const { results } = index === round ? restored : print;
    const what = differenceOf(print, { ...restored, results });
    return what === null ? null : { round, what };
  }

  async #giveUp(
    { round, what }: Finding,
    captured: CapturedState | null | Promise<CapturedState | null>,
  ): Promise<void> {
    const { store, settings, alarm } = this.#host;
    this.#savesInFlight += 1;
    const copy = await captured;
    const outcome = copy && (await store!.checkpoints.saveCapturedAside(settings.id, copy));
    this.#savesInFlight -= 1;
    this.#unrecorded = { round, what, isSaved: outcome === 'saved' };
    alarm(ownLossText(this.#unrecorded));
  }
}
