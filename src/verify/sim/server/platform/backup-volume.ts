// The backup location, which all deployments of a run share, and the true state of the files in it.

import { type BackupName, parseBackupName } from '../../../../etcd/server/backup/backup-dir.ts';
import { innerId } from '../../../../etcd/server/config/identity.ts';
import { SimVolume } from '../../host/files/volume.ts';
import { Prng } from '../../time/prng.ts';
import type { RunContext } from '../context.ts';

export interface KnownBackup extends Omit<BackupName, 'cluster'> {
  readonly name: string;
  readonly cluster: number;
  /** The namespace of the deployment that made it. */
  readonly owner: string;
  readonly madeAtMs: number;
  isDamaged: boolean;
}

export class BackupVolume {
  /** `--backup-command` fails now and then, until the run waits for the last problems to clear. */
  isCommandFlaky = true;
  readonly volume: SimVolume;
  /** While this is positive, a process that starts finds no backup directory. */
  unmounts = 0;
  /** Called with each new backup, before it gets its name. */
  onVerified: (backup: KnownBackup) => void = () => {};
  readonly #context: RunContext;
  readonly #backups = new Map<string, KnownBackup>();

  constructor(context: RunContext) {
    this.#context = context;
    const options = { totalBytes: 1024 ** 3, syncUs: 5000 };
    this.volume = new SimVolume('backups', Prng.stream(context.seed, 'backup volume'), options);
  }

  /** Records a backup under its temporary name. */
  verified(path: string, owner: string): void {
    const name = /\.(kontiki-.*\.db)\./.exec(path)?.[1];
    if (name === undefined) return;
    const parsed = parseBackupName(name)!;
    const cluster = innerId(BigInt(`0x${parsed.cluster}`));
    const madeAtMs = this.#context.world.nowMs;
    const backup = { ...parsed, name, cluster, owner, madeAtMs, isDamaged: false };
    this.#backups.set(name, backup);
    this.onVerified(backup);
  }

  /** Whether a temporary file is about to get this name. */
  isReplacing(name: string): boolean {
    return this.volume.files.readdirSync('/').some(other => other.startsWith(`.${name}.`));
  }

  /** The backups that are in the location now, oldest first. */
  all(): KnownBackup[] {
    return this.volume.files
      .readdirSync('/')
      .flatMap(name => this.#backups.get(name) ?? [])
      .sort((a, b) => a.madeAtMs - b.madeAtMs);
  }

  good(): KnownBackup[] {
    return this.all().filter(backup => !backup.isDamaged);
  }
}
