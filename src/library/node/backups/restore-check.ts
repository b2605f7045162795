// Keeps the reported time of the backups true. That an upload has succeeded does not show that the earlier files are still
// there, so the time comes from the location itself. If files are gone, the check reports that and asks for a full backup.
// The leader checks for the cluster, and so does any node that has known no leader for a while.

import { type Clock, every, type Timer, wallOf } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import { BackupLoss, LOCATION_CHECK } from '../../../core/replica/backup-loss.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { CATALOGS } from './catalog.ts';
import { type Segment, segmentName } from './log/chain.ts';
import type { OwnHistory } from './log/own-history.ts';
import { logUser, type StoredLog, type UseLog } from './log/stored-log.ts';
import type { BackupSettings } from './options.ts';
import {
  type ChainPoint,
  missingText,
  type Restorable,
  RestorableSearch,
  type Shortfall,
  withSegment,
} from './restorable.ts';
import { NO_LIMIT_MS } from './time-limit.ts';

export interface RestoreCheckHost {
  readonly clock: Clock;
  isLeader(): boolean;
  hasLeader(): boolean;
  own(): OwnHistory;
  lineage(): Lineage | undefined;
  /** The date of the newest backup that a leader has made by itself; 0 if there is none. */
  lastBackupAt(): number;
  /** Whether that date may still be the one that a restored or recovered cluster has inherited. */
  lacksFirstBackup(): boolean;
  /** Null without continuous backup. */
  uploader(): { abandonChain(): void } | null;
  /** Reports a failure, even when there is no logger. */
  failed(text: string): void;
}

type Finding = Restorable | Shortfall | { readonly is: 'unreadable'; readonly why: string };

const TICK_MS = 250;
/** Longer than an election. */
const LEADERLESS_MS = 5000;
/** A whole check lists all segments since the newest backup. While those are many, most checks look only at the ends. */
const WHOLE_PAUSE = { msPerSegment: 10, maxMs: 240_000 };
/** A location that loses every new backup must not be filled with them. The pause doubles. */
const REPAIR_MS = { first: 5000, max: 3_600_000 };

export class RestoreCheck {
  readonly #host: RestoreCheckHost;
  readonly #stopped = new AbortController();
  readonly #useLog: UseLog;
  readonly #search: RestorableSearch;
  readonly #loss: BackupLoss;
  readonly #canCheck: boolean;
  #timer: Timer | null = null;
  #leaderSeenAt = 0;
  #dueAt = 0;
  #wholeAt = 0;
  /** Null unless a check is running. */
  #answeredAt: number | null = null;
  /** Null before the first check, and after a new backup. */
  #found: Finding | null = null;
  /** A listing is not atomic, and a request may fail once. So a bad finding counts only when the next check repeats it. */
  #suspected: Finding | null = null;
  /** Changes when the result of a running check has become void. */
  #round = 0;
  #stored: ChainPoint | null = null;
  /** The segments that this node has stored since the last check began. */
  #added: { readonly chain: string; readonly segment: Segment }[] = [];
  /** The history of which this node has made or found a backup. Only such a backup can be lost. */
  #seen: { readonly history: number | undefined } | null = null;
  #repair = { isWanted: false, count: 0, notBefore: 0 };

  constructor(host: RestoreCheckHost, settings: BackupSettings) {
    const { clock } = host;
    this.#host = host;
    // No read is given up and repeated: on a volume that hangs, each would take a thread of the pool that also writes the log.
    this.#useLog = logUser(clock, { ...settings, timeoutMs: NO_LIMIT_MS }, this.#stopped.signal);
    this.#search = new RestorableSearch(() => (this.#answeredAt = clock.now()));
    this.#loss = new BackupLoss(clock);
    this.#canCheck =
      settings.rehearsal !== true && CATALOGS.get(settings.store.load)?.stamps !== undefined;
  }

  /** Whether the recorded backup must not be reported. */
  get hasDoubt(): boolean {
    return this.#isStalled || (this.#found !== null && this.#found.is !== 'restorable');
  }

  /** The latest time that this node has confirmed; 0 if there is none. An export refuses a time in the future. */
  get restorableAt(): number {
    if (this.#found?.is !== 'restorable' || this.#isStalled) return 0;
    return Math.min(this.#found.time, Math.floor(wallOf(this.#host.clock)));
  }

  get needsBackup(): boolean {
    return this.#repair.isWanted;
  }

  get problems(): LocalProblem[] {
    const why = this.#isStalled
      ? 'it does not answer'
      : this.#found?.is === 'unreadable' && this.#found.why;
    const detail = why ? `the backup location can't be read: ${why}` : this.#loss.text;
    return localProblem('BACKUP_FAILING', detail);
  }

  begin(): void {
    if (!this.#canCheck) return;
    this.#leaderSeenAt = this.#host.clock.now();
    this.#timer = every(this.#host.clock, TICK_MS, () => this.#tick());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#stopped.abort(new Error('the node has stopped'));
  }

  backupSaved(): void {
    this.#seen = { history: this.#host.own().history };
    this.#forget();
  }

  segmentStored(chain: string, segment: Segment, version: string | undefined): void {
    if (!this.#canCheck) return;
    if (version !== undefined) this.#search.trust(`${chain}/${segmentName(segment)}`, version);
    this.#stored = { chain, index: segment.last.index };
    if (this.#found?.is === 'restorable' && !this.#isStalled) this.#added.push({ chain, segment });
    else if (this.#found === null) this.#added = [{ chain, segment }];
    this.#tick();
  }

  /** The uploader may be first to find the location empty, as after a restart. Its new backup must not hide the loss. */
  foundEmpty(hasOtherHistory: boolean): void {
    const { own, lacksFirstBackup, lastBackupAt, failed } = this.#host;
    // The recorded backup may be that of the cluster before a restore, or one that is still there from before a fork.
    const isRecordOwn = !lacksFirstBackup() && (own().history === undefined || !hasOtherHistory);
    const date = lastBackupAt();
    if (date === 0 || this.#loss.text !== null || !(this.#hasSeen || isRecordOwn)) return;
    failed(`${this.#loss.add(missingText(date))}.`);
  }

  get #hasSeen(): boolean {
    return this.#seen !== null && this.#seen.history === this.#host.own().history;
  }

  get #isInCharge(): boolean {
    const { clock, isLeader } = this.#host;
    return isLeader() || clock.now() - this.#leaderSeenAt >= LEADERLESS_MS;
  }

  get #isStalled(): boolean {
    const silentMs = this.#host.clock.now() - (this.#answeredAt ?? Number.POSITIVE_INFINITY);
    return silentMs > LOCATION_CHECK.stallMs && this.#isInCharge;
  }

  #forget(): void {
    this.#round += 1;
    this.#found = null;
    this.#suspected = null;
    this.#dueAt = 0;
    this.#wholeAt = 0;
    this.#repair.isWanted = false;
  }

  #tick(): void {
    const { clock, hasLeader, lastBackupAt } = this.#host;
    if (hasLeader()) this.#leaderSeenAt = clock.now();
    if (!this.#isInCharge || lastBackupAt() === 0) return this.#forget();
    const canAdvance = this.#added.length > 0 && this.#suspected === null;
    if (this.#answeredAt !== null || (clock.now() < this.#dueAt && !canAdvance)) return;
    void this.#check();
  }

  async #check(): Promise<void> {
    const { clock, own, lineage, lastBackupAt } = this.#host;
    const round = this.#round;
    const beganAt = clock.now();
    const isDue = beganAt >= this.#dueAt;
    let isWhole = isDue && (beganAt >= this.#wholeAt || this.#suspected !== null);
    this.#answeredAt = beganAt;
    const finding = await this.#useLog<Finding>(async log => {
      const advanced = await this.#advance(log, isWhole);
      isWhole = advanced === null;
      if (advanced !== null) return advanced;
      return this.#search.find(log, {
        own: own(),
        lineage: lineage() ?? null,
        since: lastBackupAt(),
        stored: this.#stored,
        wall: wallOf(clock),
      });
    }).catch((error): Finding => ({ is: 'unreadable', why: messageOf(error) }));
    this.#answeredAt = null;
    if (round !== this.#round || this.#stopped.signal.aborted) return;
    if (finding.is !== 'restorable') return this.#doubt(finding);
    const pauseMs = Math.min(WHOLE_PAUSE.msPerSegment * finding.segments, WHOLE_PAUSE.maxMs);
    if (isDue) this.#dueAt = clock.now() + LOCATION_CHECK.everyMs;
    if (isWhole) this.#wholeAt = clock.now() + pauseMs;
    this.#found = finding;
    this.#suspected = null;
    this.#seen = { history: own().history };
    this.#repair = { isWanted: false, count: 0, notBefore: 0 };
    const stored = this.#stored;
    if (stored === null || finding.chain !== stored.chain || finding.index > stored.index)
      this.#stored = finding;
  }

  /** Adds the new segments to the last finding, if both of its ends are as they were. Null calls for a whole check. */
  async #advance(log: StoredLog, isWhole: boolean): Promise<Restorable | null> {
    const added = this.#added.splice(0);
    const before = this.#found;
    if (isWhole || before?.is !== 'restorable') return null;
    let found = before;
    // The segments of a new chain count once its backup is saved.
    for (const { segment } of added.filter(({ chain }) => chain === before.chain)) {
      if (segment.after.index > found.index) return null;
      if (segment.last.index > found.index) found = withSegment(found, segment);
    }
    return (await this.#search.isUnchanged(log, before)) ? found : null;
  }

  #doubt(finding: Exclude<Finding, Restorable>): void {
    const { clock, uploader, failed } = this.#host;
    const { is, why } = finding;
    const now = clock.now();
    // The text of an error may differ each time.
    const isRepeated =
      this.#suspected?.is === is && (is === 'unreadable' || this.#suspected.why === why);
    this.#suspected = finding;
    this.#dueAt = is === 'unreadable' || isRepeated ? now + LOCATION_CHECK.retryMs : now;
    if (!isRepeated) return;
    this.#found = finding;
    const { isWanted, count, notBefore } = this.#repair;
    // The uploader begins a new history after a fork.
    if (is === 'unreadable' || is === 'forked' || isWanted || now < notBefore) return;
    const pauseMs = Math.min(REPAIR_MS.first * 2 ** count, REPAIR_MS.max);
    this.#repair = { isWanted: true, count: count + 1, notBefore: now + pauseMs };
    if (is === 'absent' && !this.#hasSeen) return;
    failed(`${this.#loss.add(why)}.`);
    uploader()?.abandonChain();
  }
}
