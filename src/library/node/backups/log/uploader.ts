// Continuous backup: the leader stores the applied entries as segments of the cluster's chain. If it can't continue that
// chain without a gap, it begins another and requests a full backup. No write waits for any of this.
// If the location has entries that the cluster lacks, the new chain also begins a new history (core/members/histories.ts).

import {
  type Clock,
  every,
  pause,
  type Random,
  randomId,
  type Timer,
  wallOf,
} from '../../../../core/base/clock.ts';
import { messageOf } from '../../../../core/base/errors.ts';
import type { Log } from '../../../../core/base/log.ts';
import type { LocalProblem } from '../../../../core/base/member-status.ts';
import type { Entry, LogIndex } from '../../../../core/raft/types.ts';
import { readBriefly } from '../../../../core/replica/backup-location.ts';
import type { NodeReplica } from '../../../../core/replica/replica.ts';
import { localProblem } from '../../../../shared/health/problems.ts';
import type { AnyStateMachine } from '../../interfaces/state-machine.ts';
import type { TypedMachine } from '../../machine/typed-machine.ts';
import { isSuspect } from '../../tables/comparison-table.ts';
import type { Backup, BackupSettings } from '../options.ts';
import { chainName, type LogPoint } from './chain.ts';
import { ChainCheck } from './chain-check.ts';
import { type Survey, surveyChain } from './chain-end.ts';
import { CHAIN_KEY, currentChain, recordedChain } from './current-chain.ts';
import { recordForks } from './fork-record.ts';
import { lastTimeIn } from './logged-transactions.ts';
import { OwnHistory } from './own-history.ts';
import { logUser, type StoredLog, type UseLog } from './stored-log.ts';
import { UploadQueue } from './upload-queue.ts';

export interface UploaderHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly machine: TypedMachine<AnyStateMachine>;
  readonly replica: NodeReplica;
  readonly skipCommands: readonly LogIndex[];
  readonly log: Log;
  /** Reports a failure, even when there is no logger. */
  failed(text: string): void;
  /** Resolves once the local state has everything that was committed. */
  catchUp(): Promise<unknown>;
  /** Sets an entry of the map LAST_BACKUP. */
  record(key: string, value: string): Promise<void>;
}

const TICK_MS = 250;
const UPLOAD_EVERY_MS = 3000;
const RETRY_MS = { first: 1000, max: 15_000 };
/** A step that takes longer is a problem in the verdict. */
const SLOW_MS = 10_000;
/** An upload is repeated if it takes SLOW_MS longer than at this rate. Each failure doubles that limit. */
const BYTES_PER_MS_MIN = 64;
/** The longest delay of close(), and of a full backup. */
const WAIT_MS = 5000;
const BACKUP_UNFINISHED = 'the full backup that they need is not finished';

const LACKS_ENTRIES = 'the stored log has entries that this cluster lacks';

export class LogUploader {
  /** The time of the last segment that this node has stored or found as the leader; 0 before that. */
  lastSegmentAt = 0;
  readonly #host: UploaderHost;
  readonly #own: OwnHistory;
  readonly #withLog: UseLog;
  readonly #stopped = new AbortController();
  #timer: Timer | null = null;
  #queue: UploadQueue | null = null;
  /** The chain of the queue needs a backup of this index or a later one. */
  #backupFrom: LogIndex | null = null;
  /** `done` never rejects. */
  #step: { readonly since: number; readonly done: Promise<void> } | null = null;
  #failure: { readonly text: string; readonly count: number } | null = null;
  #openedAt = 0;
  #dueAt = 0;
  #check: ChainCheck | null = null;
  /** Set when the chain needs a closer look: the stored points that this node had not applied. */
  #doubted: readonly LogPoint[] | null = null;
  /** The history whose record this node has written or found. A cluster's first history has none. */
  #recordedHistory: number | undefined;
  #hasReadBack = false;
  #hasLoggedFormat = false;
  /** The time at which close() gives up. */
  #deadline: number | null = null;

  constructor(host: UploaderHost, settings: BackupSettings) {
    this.#host = host;
    this.#own = new OwnHistory(host.machine, host.replica);
    this.#withLog = logUser(host.clock, settings, this.#stopped.signal);
  }

  get needsBackup(): boolean {
    return this.#queue !== null && this.#backupFrom !== null;
  }

  get problems(): LocalProblem[] {
    const { clock, replica } = this.#host;
    const isSlow = this.#step !== null && clock.now() - this.#step.since > SLOW_MS;
    const lacksBackup = this.needsBackup && clock.now() - this.#openedAt > SLOW_MS;
    const why =
      this.#failure?.text ||
      (isSlow && 'the store is slow or does not answer') ||
      (lacksBackup && BACKUP_UNFINISHED);
    const detail = replica.driver.isLeader && why && `recent writes are not backed up: ${why}`;
    return localProblem('BACKUP_FAILING', detail);
  }

  begin(): void {
    this.#timer = every(this.#host.clock, TICK_MS, () => this.#tick());
  }

  /** Queues the entries that were applied. */
  collect(): void {
    const { machine, replica } = this.#host;
    const queue = this.#queue;
    if (queue === null) return;
    if (queue.chain !== this.#chain || !queue.fill(machine.applied.index, replica.driver))
      this.#queue = null;
  }

  /** Begins a chain if one is needed, so that the backup can be its first. */
  async beforeBackup(): Promise<void> {
    if (this.#queue === null && this.#isSupported)
      await readBriefly(this.#host.clock, () => this.#run(), WAIT_MS);
  }

  backupSaved({ index }: Backup): void {
    if (index < (this.#backupFrom ?? 0)) return;
    this.#backupFrom = null;
    this.#check?.checkWholeSoon();
  }

  /** Has the next step look at the chain again. `lacked` are stored points that this node has not applied. */
  doubt(lacked: readonly LogPoint[]): void {
    this.#doubted = lacked;
    this.#queue = null;
  }

  /**
   * Stores the last entries. The leader does so before its replica closes, because a program may exit on `closed`. Every
   * node does so afterwards, because the leader may have crashed, or its successor may be closing too.
   */
  async close(closeReplica: () => Promise<void>): Promise<void> {
    const { clock, replica } = this.#host;
    this.#timer?.cancel();
    this.#deadline = clock.now() + WAIT_MS;
    if (replica.driver.isLeader) await this.#flush();
    const leftMs = this.#deadline - clock.now();
    try {
      await closeReplica();
      this.#deadline = clock.now() + leftMs;
      const why = await this.#flush();
      if (why !== null) this.#report(`the backup location may lack the last writes: ${why}`);
    } finally {
      this.stop();
    }
  }

  replicaStopped(): void {
    if (this.#deadline === null) this.stop();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#queue = null;
    this.#stopped.abort(new Error('the node has stopped'));
  }

  get #chain(): string | null {
    const { machine, replica, skipCommands } = this.#host;
    return currentChain(machine, replica.membership.cluster, skipCommands);
  }

  get #isSupported(): boolean {
    return this.#host.machine.tables.supports('logBackups');
  }

  #tick(): void {
    const { clock, replica } = this.#host;
    if (!replica.driver.isLeader) {
      this.#queue = this.#failure = this.#doubted = null;
      return;
    }
    if (!this.#isSupported) return this.#logFormat();
    this.collect();
    const queue = this.#queue;
    const isDue = clock.now() >= this.#dueAt || (queue?.fillsSegment && this.#failure === null);
    const hasWork = queue === null || queue.hasChanges || queue.fillsSegment || this.#failure;
    if (isDue && hasWork) void this.#run();
    if (queue !== null && !this.needsBackup) this.#check?.tick();
  }

  #logFormat(): void {
    if (this.#hasLoggedFormat || this.#host.machine.tables.format === 0) return;
    this.#hasLoggedFormat = true;
    this.#host.log(
      'warn',
      'backups.continuous takes effect when the upgrade is finished. Until then, only full backups are made.',
    );
  }

  /** Resolves to the reason if entries may be left. */
  async #flush(): Promise<string | null> {
    const { clock, replica } = this.#host;
    if (!this.#isSupported || this.#stopped.signal.aborted) return null;
    const flush = async (signal: AbortSignal) => {
      await this.#step?.done;
      if (!signal.aborted) await this.#run();
      if (replica.driver.isLeader && this.#queue !== null && this.#failure === null) {
        await this.#check?.checkEnd();
        if (this.#queue === null && !signal.aborted) await this.#run();
      }
      while (this.needsBackup && !this.#failure && replica.driver.isLeader && !signal.aborted)
        await pause(clock, TICK_MS / 5);
      return true;
    };
    const isDone = await readBriefly(clock, flush, Math.max(0, this.#deadline! - clock.now()));
    if (this.#failure !== null) return this.#failure.text;
    if (this.needsBackup) return BACKUP_UNFINISHED;
    return isDone ? null : `the store did not finish within ${WAIT_MS} ms`;
  }

  /** Starts a step, unless one is running. */
  #run(): Promise<void> {
    this.#step ??= {
      since: this.#host.clock.now(),
      done: this.#withLog(log => this.#advance(log))
        .then(
          () => this.#succeeded(),
          error => this.#failed(error),
        )
        .finally(() => {
          this.#step = null;
        }),
    };
    return this.#step.done;
  }

  async #advance(log: StoredLog): Promise<void> {
    this.collect();
    if (this.#queue === null) await this.#resumeOrBegin(log);
    const queue = this.#queue;
    if (queue?.hasChanges || queue?.fillsSegment) await this.#upload(queue);
    const { history } = this.#own;
    if (history === this.#recordedHistory || !this.#host.replica.driver.isLeader) return;
    await this.#recordForks(log);
    this.#recordedHistory = history;
  }

  async #resumeOrBegin(log: StoredLog): Promise<void> {
    const { machine, replica, catchUp } = this.#host;
    if (this.#resume(this.#chain, await this.#survey(log)) === null) return;
    if (!replica.driver.isLeader) return;
    // The chain may only be ahead of a new leader's state.
    await catchUp();
    const recorded = recordedChain(machine);
    const survey = await this.#survey(log);
    // Another node may have stored more meanwhile, which must not pass for a fork.
    await catchUp();
    if (recordedChain(machine) !== recorded) return;
    const isFork = survey.points.some(point => this.#own.lacks(point));
    const why = isFork ? LACKS_ENTRIES : this.#resume(this.#chain, survey);
    if (why !== null) await this.#beginChain(why, isFork);
  }

  async #survey(log: StoredLog): Promise<Survey> {
    const { machine, replica } = this.#host;
    const { lineage } = replica.membership;
    const chain = this.#chain;
    if (!lineage || (chain === null && !replica.driver.isLeader))
      return { end: 'no stored log leads to the present state', points: [] };
    const near = this.#doubted === null ? machine.applied.index : 0;
    const { end, points } = await surveyChain(log, { chain, own: this.#own, lineage, near });
    return { end, points: [...points, ...(this.#doubted ?? [])] };
  }

  /** Creates the queue for the cluster's chain. Returns the reason if that chain can't be continued. */
  #resume(chain: string | null, { end, points }: Survey): string | null {
    if (typeof end === 'string') return end;
    const own = this.#own;
    const isOwn = own.hasApplied(end.backup) && own.hasApplied(end.last);
    if (chain === null || !isOwn || points.some(point => own.lacks(point)))
      return "the stored log can't be matched with this cluster's entries";
    this.lastSegmentAt = Math.max(this.lastSegmentAt, end.time);
    this.#open(chain, end.last, null);
    return this.#queue === null ? `the entries after ${end.last.index} are compacted` : null;
  }

  async #beginChain(why: string, isFork: boolean): Promise<void> {
    const { machine, replica, random, record, log } = this.#host;
    if (isSuspect(machine.tables.comparison, replica.driver.id))
      throw new Error("the leader's state needs a repair");
    const { index } = machine.applied;
    const history = isFork ? randomId(random) : this.#own.history;
    const chain = chainName(replica.membership.cluster, index, randomId(random), history);
    await record(CHAIN_KEY, chain);
    this.#open(chain, { index, mark: this.#own.markAt(index) }, machine.applied.index);
    log('info', `continuous backup begins ${chain} with a full backup, because ${why}`);
    if (isFork)
      this.#report(
        `the backup location has entries that this cluster lacks, so its disks were cloned or rolled back. It continues as the history ${history}, and reports TWO_CLUSTERS until you choose one.`,
      );
  }

  #open(chain: string, stored: LogPoint, backupFrom: LogIndex | null): void {
    const { clock, replica } = this.#host;
    const queue = new UploadQueue(chain, stored);
    const host = {
      clock,
      own: this.#own,
      useLog: this.#withLog,
      lineage: () => replica.membership.lineage!,
      recordForks: (log: StoredLog) => this.#recordForks(log),
      doubt: (lacked: readonly LogPoint[]) => {
        if (this.#queue === queue) this.doubt(lacked);
      },
    };
    this.#queue = queue;
    this.#check = new ChainCheck(host, queue);
    this.#backupFrom = backupFrom;
    this.#doubted = null;
    this.#openedAt = clock.now();
    this.collect();
  }

  #recordForks(log: StoredLog): Promise<void> {
    const { clock, replica } = this.#host;
    return recordForks(log, replica.membership.lineage!, this.#own.history, wallOf(clock));
  }

  async #upload(queue: UploadQueue): Promise<void> {
    const { clock, machine } = this.#host;
    const replayable = machine.state.description.replayable!;
    this.#dueAt = clock.now() + UPLOAD_EVERY_MS;
    for (const { lastIndex } = queue; queue.stored.index < lastIndex; ) {
      const { entries, ...range } = queue.peek();
      const storedAt = Math.max(0, Math.floor(wallOf(clock)));
      const segment = { ...range, time: lastTimeIn(entries, replayable) ?? storedAt };
      await this.#withLog(async log => {
        await log.write(queue.chain, segment, { engine: replayable.engine, storedAt, entries });
        // The store's rights may allow only writing.
        if (!this.#hasReadBack) for await (const _ of log.read(queue.chain, [segment]));
      }, this.#uploadLimitMs(entries));
      this.#hasReadBack = true;
      this.lastSegmentAt = storedAt;
      queue.removeUpTo(segment.last);
    }
  }

  /** One request on a dead connection must not hold back all later writes. */
  #uploadLimitMs(entries: readonly Entry[]): number {
    const bytes = entries.reduce((sum, { data }) => sum + data.length, 0);
    return (SLOW_MS + Math.floor(bytes / BYTES_PER_MS_MIN)) * 2 ** (this.#failure?.count ?? 0);
  }

  #succeeded(): void {
    if (this.#failure !== null) this.#host.log('info', 'continuous backup works again');
    this.#failure = null;
  }

  #failed(error: unknown): void {
    const text = messageOf(error);
    const count = this.#failure?.count ?? 0;
    this.#dueAt = this.#host.clock.now() + Math.min(RETRY_MS.first * 2 ** count, RETRY_MS.max);
    this.#failure = { text, count: count + 1 };
    if (count === 0 && this.#deadline === null)
      this.#report(`continuous backup failed, and is retried until it works: ${text}`);
  }

  #report(text: string): void {
    if (!this.#stopped.signal.aborted) this.#host.failed(text);
  }
}
