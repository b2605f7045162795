// Checks that the file of the cluster's last backup is still in --backup-dir, so that the reported time stays true.
// Members may have directories of their own, and --backup-command may move the file. So a member expects the file only if
// it has seen it before, or has made it without a command.

import { every, type Timer } from '../../../../core/base/clock.ts';
import { messageOf } from '../../../../core/base/errors.ts';
import { BackupLoss, LOCATION_CHECK } from '../../../../core/replica/backup-loss.ts';
import { hexId } from '../../config/identity.ts';
import type { LastBackup } from '../../formats/backup-record.ts';
import { listBackups } from '../backup-dir.ts';
import type { BackupHost } from '../host.ts';
import type { BackupJob } from './make-backup.ts';

const TICK_MS = 500;

export class BackupFileCheck {
  readonly #job: BackupJob;
  readonly #stamp: NonNullable<BackupHost['stamp']>;
  readonly #loss: BackupLoss;
  readonly #timer: Timer;
  readonly #stopped = new AbortController();
  /** The backup that the following fields describe. */
  #backup: LastBackup | null = null;
  /** The version of the file when it was last seen intact. */
  #version: string | null = null;
  #isLost = false;
  #failure: { readonly why: string; readonly isRepeated: boolean } | null = null;
  #dueAt = 0;
  /** Null unless a check is running. */
  #answeredAt: number | null = null;

  /** @param last The last backup of this cluster. */
  constructor(
    job: BackupJob,
    stamp: NonNullable<BackupHost['stamp']>,
    last: () => LastBackup | null,
  ) {
    this.#job = job;
    this.#stamp = stamp;
    this.#loss = new BackupLoss(job.host.background);
    this.#timer = every(job.host.background, TICK_MS, () => void this.#tick(last()));
  }

  /** Whether this backup must no longer count. */
  disproves(backup: LastBackup | null): boolean {
    const isBad = this.#isLost || (this.#unreadable !== null && this.#isExpected);
    return isBad && backup !== null && backup.time === this.#backup?.time;
  }

  get problem(): string | null {
    const why = this.#unreadable;
    return why === null ? this.#loss.text : `the backup location can't be read: ${why}`;
  }

  stop(): void {
    this.#timer.cancel();
    this.#stopped.abort(new Error('the server is stopping'));
  }

  get #unreadable(): string | null {
    const silentMs = this.#job.host.background.now() - (this.#answeredAt ?? Infinity);
    if (silentMs > LOCATION_CHECK.stallMs) return 'it does not answer';
    return this.#failure?.isRepeated ? this.#failure.why : null;
  }

  get #isExpected(): boolean {
    const { member, config } = this.#job;
    return (
      this.#version !== null || (this.#backup?.member === member.id && config.command === null)
    );
  }

  async #tick(last: LastBackup | null): Promise<void> {
    const clock = this.#job.host.background;
    // On a volume that hangs, each further check would take a thread of the pool that also writes the log.
    if (this.#answeredAt !== null) return;
    if (last?.time !== this.#backup?.time) {
      this.#backup = last;
      this.#version = null;
      this.#isLost = false;
      this.#failure = null;
      this.#dueAt = 0;
    }
    if (last === null || this.#isLost || clock.now() < this.#dueAt) return;
    this.#answeredAt = clock.now();
    try {
      const why = await this.#lossOf(last);
      this.#failure = null;
      this.#isLost = why !== null;
      if (why !== null) this.#job.member.logger.error(this.#loss.add(why));
    } catch (error) {
      // The directory is made with a member's first backup.
      if (this.#isExpected)
        this.#failure = { why: messageOf(error), isRepeated: this.#failure !== null };
    }
    this.#answeredAt = null;
    this.#dueAt = clock.now() + LOCATION_CHECK[this.#failure === null ? 'everyMs' : 'retryMs'];
  }

  /** Null if nothing is lost. */
  async #lossOf({ time, revision, member: maker }: LastBackup): Promise<string | null> {
    const { host, member, config } = this.#job;
    const cluster = hexId(member.members.shownId(member.membership.cluster));
    const date = time - (time % 1000);
    const files = (await listBackups(host, config.dir)).filter(
      one => one.cluster === cluster && one.revision >= revision && one.time >= date,
    );
    // A later backup replaces this one, and removes it before the record says so. But its command may still move it, so
    // seeing it is no reason to expect a file.
    const file =
      files.find(one => one.time === date && one.revision === revision) ??
      (this.#isExpected ? files.at(-1) : undefined);
    const stamp = file && (await this.#stamp(file.path));
    if (!stamp)
      return this.#isExpected ? `the backup of ${new Date(time).toISOString()} is missing` : null;
    // At first sight only the maker reads the file, so that a large backup is not read by all members.
    const isKnown = this.#version === null ? maker !== member.id : this.#version === stamp.version;
    const progress = () => (this.#answeredAt = host.background.now());
    try {
      if (!isKnown)
        await host.backups.verify(file.path, { signal: this.#stopped.signal, progress });
    } catch (error) {
      // A file that has gone meanwhile may have been replaced by a later one.
      if (this.#stopped.signal.aborted || (await this.#stamp(file.path)) === null) throw error;
      return `${file.path} is damaged`;
    }
    this.#version = stamp.version;
    return null;
  }
}
