// Reports a `restoreFrom` that has restored nothing: the member had data, has joined a running cluster, or has found
// that the backup was restored before. The check waits for the member's cluster, because the advice has to name its id.

import type { LocalProblem } from '../../base/member-status.ts';
import type { Lineage } from '../../members/lineage.ts';
import { clustersToIgnore } from '../../members/start/choose-backup.ts';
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
  #isStopped = false;

  constructor(parts: MembershipParts) {
    this.#parts = parts;
    this.isDue = parts.choices?.restoreFrom !== undefined && parts.backupLocation !== undefined;
    this.#hadData = this.isDue && !isUnused(parts.store);
  }

  async run(own: Lineage): Promise<void> {
    this.isDue = false;
    const { backupLocation, choices, clock, words, log, onAdvice } = this.#parts;
    const backup = choices!.restoreFrom!;
    const isSource = own.predecessors[0]?.backup === backup;
    if (isSource && !this.#hadData) return;
    const backups = await readBriefly(clock, backupLocation!.list);
    if (this.#isStopped) return;
    const facts = {
      backup,
      hadData: this.#hadData,
      own,
      isMissing: backups?.every(({ id }) => id !== backup) === true,
      toIgnore: clustersToIgnore(backups ?? [], backup, declaredCluster(this.#parts), own),
    };
    const { text, advice } = explainIgnoredRestore(facts, words);
    log('warn', `${text}.`);
    onAdvice?.(advice);
    // The setting may stay in the manifest of the cluster that it has made.
    if (!isSource) this.problems = [{ name: 'RESTORE_IGNORED', detail: `${text}.` }];
  }

  stop(): void {
    this.#isStopped = true;
  }
}
