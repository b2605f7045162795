// The part of a node that makes its backups: on request, at set times and continuously.

import type { CallOptions } from '../../../core/base/call.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { BackupTimes } from '../../../core/replica/backup-policy.ts';
import { AccessCheck } from '../backups/access-check.ts';
import type { ScheduleStamp } from '../backups/format.ts';
import { LocationWatch } from '../backups/location-watch.ts';
import { OwnHistory } from '../backups/log/own-history.ts';
import type { OnStored } from '../backups/log/segment-writer.ts';
import { LogUploader } from '../backups/log/uploader.ts';
import type { Backup, BackupCallOptions, BackupSettings } from '../backups/options.ts';
import { closeAndRecord } from '../backups/orderly-stop.ts';
import { RestoreCheck } from '../backups/restore-check.ts';
import { saveExtraBackup } from '../backups/save.ts';
import { takeBackup } from '../backups/take-backup.ts';
import { TimedBackups } from '../backups/timed-backups.ts';
import type { StateAccess } from '../calls/state-access.ts';
import { LAST_BACKUP } from '../formats/last-backup.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import type { NodePart, PartInputs } from './part.ts';

interface Inputs extends PartInputs {
  readonly settings: BackupSettings | undefined;
  /** Missing without timed backups. */
  readonly dueTimes: BackupTimes | null | undefined;
  readonly skipCommands: readonly LogIndex[];
  readonly access: Pick<StateAccess<AnyStateMachine>, 'read' | 'map'>;
  /** Throws if this node's state must not be backed up. */
  checkGivesCopies(): void;
}

export class Backups implements NodePart {
  readonly timed: TimedBackups | undefined;
  readonly accessCheck: AccessCheck | undefined;
  /** Set by close(), which still writes the last segment and the record of the stop after the replica has closed. */
  lastWrites: Promise<void> | undefined;
  readonly #uploader: LogUploader | undefined;
  readonly #locationWatch: LocationWatch | undefined;
  readonly #restoreCheck: RestoreCheck | undefined;
  readonly #inputs: Inputs;

  constructor(inputs: Inputs) {
    this.#inputs = inputs;
    const { settings, dueTimes, machine, replica, access } = inputs;
    if (settings === undefined) return;
    const host = {
      ...inputs,
      maps: machine.maps,
      isLeader: () => replica.driver.isLeader,
      hasLeader: () => replica.driver.leader !== 0,
      lineage: () => replica.membership.lineage,
      catchUp: () => access.read(() => null),
      record: (key: string, value: number | string) => access.map(LAST_BACKUP.map).set(key, value),
      backup: (stamp: ScheduleStamp) => this.take({}, stamp),
      own: () => new OwnHistory(machine, replica),
      uploader: () => this.#uploader ?? null,
      lastBackupAt: () => this.timed?.lastMadeAt ?? 0,
      lacksFirstBackup: () => this.timed?.lacksFirstBackup ?? true,
      hasRival: () => !!replica.report().problems?.some(one => one.name === 'TWO_CLUSTERS'),
    };
    const check = new RestoreCheck(host, settings);
    const segmentStored: OnStored = (...stored) => check.segmentStored(...stored);
    const foundEmpty = (hasOtherHistory: boolean) => check.foundEmpty(hasOtherHistory);
    this.#restoreCheck = check;
    if (dueTimes) this.timed = new TimedBackups({ ...host, check }, settings, dueTimes);
    if (settings.continuous === true && settings.rehearsal !== true)
      this.#uploader = new LogUploader({ ...host, segmentStored, foundEmpty }, settings);
    this.#locationWatch = new LocationWatch(host, settings);
    this.accessCheck = new AccessCheck(inputs.clock, settings, inputs.failed);
  }

  begin(): void {
    for (const one of [this.timed, this.#uploader, ...this.#checks]) one?.begin();
  }

  applied(): void {
    this.#uploader?.collect();
  }

  stop(): void {
    this.#uploader?.replicaStopped();
    for (const one of [...this.#checks, this.timed]) one?.stop();
  }

  kill(): void {
    for (const one of [this.timed, this.#uploader, ...this.#checks]) one?.stop();
  }

  get #checks(): (AccessCheck | RestoreCheck | LocationWatch | undefined)[] {
    return [this.accessCheck, this.#restoreCheck, this.#locationWatch];
  }

  get problems(): LocalProblem[] {
    return [this.timed?.status, this.#uploader, ...this.#checks]
      .flatMap(one => one?.problems ?? [])
      .filter(({ name }, i, all) => all.findIndex(one => one.name === name) === i);
  }

  async take(options: BackupCallOptions = {}, stamp = this.timed?.stamp): Promise<Backup> {
    const { machine, replica, clock, access, failed } = this.#inputs;
    this.#inputs.checkGivesCopies();
    const read = <R>(query: () => R, options: CallOptions) => access.read(query, options);
    return takeBackup({ machine, replica, clock, read, stamp, warn: failed }, options);
  }

  saveExtra(signal: AbortSignal): Promise<Backup> {
    return saveExtraBackup(() => this.take(), this.#inputs.settings, this.#inputs.clock, signal);
  }

  /** Closes the replica, and then stores the rest of the log and, unless the node `hasEnded` before, the record of the stop. */
  close(closeReplica: () => Promise<void>, hasEnded: boolean): Promise<void> {
    const { settings, replica } = this.#inputs;
    const close = () => this.#uploader?.close(closeReplica) ?? closeReplica();
    if (settings === undefined || hasEnded) return close();
    this.lastWrites = closeAndRecord(this.#inputs, settings, close);
    if (replica.kind === 'disk') replica.keepLogUntil?.(this.lastWrites);
    return this.lastWrites;
  }
}
