// Reports a `restoreFrom` that has restored nothing: the member had data, has joined a running cluster, or has found
// that the backup was restored before. The check waits for the member's cluster, because the advice has to name its id.

import type { LocalProblem } from '../../base/member-status.ts';
import type { Lineage } from '../../members/lineage.ts';
import { clustersToIgnore, type StoredBackup } from '../../members/start/choose-backup.ts';
import { readBriefly } from '../backup-location.ts';
import { isUnused } from '../start.ts';
import type { MembershipParts } from './core-host.ts';
import { explainIgnoredRestore } from './restore-texts.ts';
import { declaredCluster } from './restorer.ts';

export class RestoreFromCheck {
  isDue: boolean;
  problems: LocalProblem[] = [];
  readonly #parts: MembershipParts;
  readonly #hadData: boolean;
  readonly #stopped = new AbortController();

  constructor(parts: MembershipParts) {
    this.#parts = parts;
    this.isDue = parts.choices?.restoreFrom !== undefined && parts.backupLocation !== undefined;
    this.#hadData = this.isDue && !isUnused(parts.store);
  }

  async run(own: Lineage): Promise<void> {
    this.isDue = false;
    const { backupLocation, choices, clock } = this.#parts;
    const isSource = own.predecessors[0]?.backup === choices!.restoreFrom;
    if (isSource && !this.#hadData) return;
    const listing = backupLocation!.list(this.#stopped.signal).catch(() => null);
    const backups = await readBriefly(clock, () => listing);
    this.#report(own, backups);
    // The advice needs the listing, however long that takes.
    const late = backups === null ? await listing : null;
    if (late !== null) this.#report(own, late);
  }

  stop(): void {
    this.#stopped.abort();
  }

  #report(own: Lineage, backups: readonly StoredBackup[] | null): void {
    if (this.#stopped.signal.aborted) return;
    const { choices, words, log, onAdvice } = this.#parts;
    const backup = choices!.restoreFrom!;
    const facts = {
      backup,
      hadData: this.#hadData,
      own,
      isInLocation: backups?.some(({ id }) => id === backup),
      hidesOlder: backups?.some(one => one.hidesOlder),
      toIgnore: clustersToIgnore(backups ?? [], backup, declaredCluster(this.#parts), own),
    };
    const { text, advice } = explainIgnoredRestore(facts, words);
    log('warn', `${text}.`);
    onAdvice?.(advice);
    // The setting may stay in the manifest of the cluster that it has made.
    if (own.predecessors[0]?.backup !== backup)
      this.problems = [{ name: 'RESTORE_IGNORED', detail: `${text}.` }];
  }
}
