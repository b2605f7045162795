// The store's part in a bootstrap: the proposer loads the stored state, claims it for the new cluster, and restores it.

import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { BackupHeader } from '../../node/backups/format.ts';
import { withAdvice } from '../../node/backups/store-calls.ts';
import { replayLossText } from '../agreement/texts.ts';
import { PROBLEM_LENGTH_MAX } from '../base/store-calls.ts';
import type { BootstrapPlan, CheckpointLoaded, SaveOutcome } from '../core/io.ts';
import { encodeJournal } from '../journal/record.ts';
import { fenceAfter } from '../journal/rules.ts';
import type { JournalStore } from '../journal/store.ts';
import {
  checkpointName,
  loadState,
  nameSuspects,
  type RestoreHost,
  restoreState,
  type StoredState,
} from '../journal/stored-state.ts';
import { gapText, lostCommandText, unrecordedRefusalText } from '../journal/texts.ts';
import { infoOf } from '../state/checkpoint-format.ts';
import type { Checkpoints } from '../state/checkpoints.ts';
import { clusterOf } from '../state/kept-state.ts';

export interface FirstStateHost extends Omit<RestoreHost, 'discarding'> {
  readonly checkpoints: Checkpoints;
  readonly journal: JournalStore;
  /** The lease says that the last cluster has left writes in the journal. */
  needsJournal(): boolean;
  /** Describes the state of this standby, if its cluster has stopped in an orderly way. */
  handedOver(): BackupHeader | null;
  readonly log: Log;
  alarm(text: string): void;
  warn(text: string): void;
  /** The new cluster lacks writes of the journal, because there is no checkpoint at all. */
  checkpointWasLost(text: string): void;
}

export class FirstState {
  readonly #host: FirstStateHost;
  #loaded: StoredState | null = null;
  /** The lease said at that load that the last cluster had stopped with a checkpoint of all writes. */
  #wasOrderly = false;
  #loads = 0;
  #problem = '';

  constructor(host: FirstStateHost) {
    this.#host = host;
  }

  /** Reads and verifies the stored state, and keeps it if it is newer than `ownIndex`. Never rejects. */
  async load(ownIndex: LogIndex): Promise<Omit<CheckpointLoaded, 'kind' | 'attempt'>> {
    const { journal, checkpoints, needsJournal, isStopped, alarm } = this.#host;
    const load = ++this.#loads;
    try {
      const loaded =
        (await this.#followedState()) ??
        (await loadState(journal, needsImage => checkpoints.read(needsImage), ownIndex));
      if (load === this.#loads) {
        this.#wasOrderly = !needsJournal();
        this.#loaded = loaded;
      }
      return { found: loaded.info, problem: null };
    } catch (error) {
      const problem = messageOf(withAdvice(error, 'checkpoint')).slice(0, PROBLEM_LENGTH_MAX);
      if (problem !== this.#problem && !isStopped())
        alarm(`the checkpoint can't be loaded: ${problem}`);
      this.#problem = problem;
      return { found: null, problem };
    }
  }

  /** A standby that has applied the whole journal needs nothing from the store. The fence fails if a record is added. */
  async #followedState(): Promise<StoredState | null> {
    const { journal, machine, handedOver } = this.#host;
    if (handedOver() === null || machine.lastCommandIndex > 0) return null;
    const head = await journal.head();
    const header = handedOver();
    if (header?.cluster !== head.cluster || header.index !== head.last) return null;
    return {
      checkpoint: { header, image: [] },
      info: infoOf(header),
      entries: [],
      outcomes: [],
      records: [],
      head,
      gap: null,
    };
  }

  /** Appends the fence (J2). Succeeds only if the journal has nothing newer than what was loaded. Never rejects. */
  async claim(plan: BootstrapPlan): Promise<SaveOutcome> {
    const { journal, machine, log, alarm, checkpointWasLost } = this.#host;
    const { checkpoint, head, gap } = this.#loaded!;
    try {
      if (!(await journal.append({ ...fenceAfter(head, plan.cluster), entries: [] })))
        return 'conflict';
      if (gap !== null && (plan.source !== 'memory' || machine.applied.index < gap.last))
        (checkpoint === null ? checkpointWasLost : alarm)(gapText(gap));
      return 'saved';
    } catch (error) {
      log('warn', `the journal in the checkpoint store takes no record: ${messageOf(error)}`);
      return 'failed';
    }
  }

  async restore(discarding: () => void): Promise<void> {
    const loaded = this.#loaded!;
    const journal = loaded.entries.length > 0 ? ' and the journal' : '';
    this.#host.log('info', `starting from ${checkpointName(loaded.checkpoint!.header)}${journal}`);
    const { machine } = this.#host;
    // After an orderly stop, the checkpoint has the results that callers got. This program may have computed others.
    const isFinal = this.#wasOrderly || loaded.checkpoint!.header.index >= machine.applied.index;
    const mayContinue = machine.lastCommandIndex === 0 || !isFinal;
    nameSuspects(loaded, machine, this.#host.warn);
    await restoreState(loaded, { ...this.#host, discarding, isStopped: () => false }, mayContinue);
    this.#checkRefusals(loaded);
  }

  /** J8: a refusal in the replay stands only if the journal records it, or the same code has written the journal. */
  #checkRefusals({ outcomes }: StoredState): void {
    const { machine, log } = this.#host;
    if (machine.divergenceCheck === undefined) return;
    const { accepted, unrecorded } = machine.divergenceCheck.replay.endJournal();
    const code = outcomes.at(-1)?.code;
    const isOtherCode = code !== undefined && code !== machine.state.codeChecksum;
    const missed = machine.tables.agreement?.missed?.indexes ?? [];
    const lost = [...missed, ...accepted, ...(isOtherCode ? unrecorded : [])];
    if (lost.length > 0)
      throw new KontikiError('MACHINE_FAILED', 'not-applied', lostCommandText(lost));
    if (unrecorded.length > 0) log('warn', unrecordedRefusalText(unrecorded));
  }

  /**
   * J9. Called before the state begins a cluster, also if it has followed the last one as a member or standby. Returns
   * null if there is nothing to wait for. Other results never prevent the start: a changed constant can't be told from
   * an unchanged program that is not deterministic.
   */
  checkResults(plan: BootstrapPlan): Promise<void> | null {
    const { machine, checkpoints, alarm } = this.#host;
    const { agreement } = machine.tables;
    const loaded = this.#loaded;
    this.forget();
    if (!loaded?.checkpoint || loaded.checkpoint.header.cluster !== clusterOf(machine)) return null;
    const { checkpoint, records, info } = loaded;
    const stored = records.findLast(({ outcomes }) => outcomes?.results !== undefined)?.outcomes;
    if (stored === undefined || stored.upTo > machine.applied.index) return null;
    const own = agreement?.resultsAt(stored.upTo);
    if (own === undefined || own === stored.results) return null;
    machine.divergenceCheck?.replay.journalDiffers(stored.upTo);
    return checkpoints
      .saveStoredAside(checkpoint, encodeJournal(records), info!.index)
      .then(outcome => {
        agreement!.recordReplayLoss(plan.index, outcome === 'saved');
        alarm(replayLossText(plan.index, outcome === 'saved'));
      });
  }

  /** Frees the memory of the loaded state. */
  forget(): void {
    this.#loaded = null;
  }
}
