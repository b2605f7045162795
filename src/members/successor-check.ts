// Keeps replaced data from serving (docs/adr/0035). Before a member's first election, it reads in the backup location
// whether a restored or recovered cluster has replaced its own. If its own cluster replaces one, it records that there.

import { NO_NODE } from '../raft/types.ts';
import type { Context } from './context.ts';
import type { RecordsResult } from './io.ts';
import { type Lineage, successorsOf } from './lineage.ts';
import type { Alarm, WaitReason } from './notices.ts';
import { LOCATION_WAIT_MS, planStart } from './start/plan.ts';

/** The location is read again while it shows a problem, at intervals that double between these. */
const AGAIN_MS = { min: 2000, max: 60_000 };

export class SuccessorCheck {
  /** The reason why this member neither votes nor campaigns; null if it may. */
  wait: WaitReason | null = null;
  readonly #node: Context;
  #startedAt: number | null = null;
  #hasSeenLeader = false;
  #successors: readonly number[] | null = null;
  #ownRecord: Lineage | undefined;
  #unrecorded: string | null = null;
  #askAt = Number.NEGATIVE_INFINITY;
  #againMs = AGAIN_MS.min;

  constructor(node: Context) {
    this.#node = node;
  }

  get alarms(): Alarm[] {
    const waitedMs = this.#node.facts.now - (this.#startedAt ?? 0);
    if (this.wait !== null || (this.#successors === null && waitedMs < LOCATION_WAIT_MS)) return [];
    const successors = this.#successors ?? [];
    return [
      ...(successors.length > 0 ? [{ code: 'runsSuperseded', successors } as const] : []),
      ...(this.#unrecorded === null
        ? []
        : [{ code: 'lineageUnrecorded', problem: this.#unrecorded } as const]),
    ];
  }

  /** Whether the backup location records that this cluster replaces the other one, or may be about to. */
  mayReplace(other: number): boolean {
    return (
      this.wait !== null ||
      this.#ownRecord?.predecessors.some(({ cluster }) => cluster === other) === true
    );
  }

  /** Call it only once the address book lists this replica: before that it may be a predecessor's. */
  update(): void {
    const node = this.#node;
    const { book, settings, facts } = node;
    if (settings.hasBackupLocation !== true) return;
    const writes = book.newest.predecessors !== undefined && settings.choices?.isRehearsal !== true;
    if (!writes && !node.hasStartedWithData) return;
    if (this.#startedAt === null && writes)
      this.#unrecorded = 'the backup location does not answer';
    this.#startedAt ??= facts.now;
    if (facts.now >= this.#askAt) {
      this.#askAt = Number.POSITIVE_INFINITY;
      node.emit({ kind: 'exchangeRecords', writes });
    }
    this.#hasSeenLeader ||= facts.leader !== NO_NODE;
    const plan = planStart({
      directory: 'intact',
      hasLeader: this.#hasSeenLeader,
      isIgnored: settings.choices?.ignoredClusters?.includes(book.newest.cluster),
      successors: this.#successors,
      waitedMs: facts.now - this.#startedAt,
    });
    this.wait = plan.action === 'wait' ? plan.reason : null;
    node.abstain('superseded', this.wait !== null);
  }

  recordResult({ records, problem }: RecordsResult): void {
    const { book, settings, facts } = this.#node;
    // A location that has become unreadable takes back nothing that it has shown.
    this.#successors =
      records === null
        ? (this.#successors ?? [])
        : successorsOf(book.newest, records, settings.choices ?? {});
    this.#ownRecord ??= records?.find(({ cluster }) => cluster === book.newest.cluster);
    if (this.#unrecorded !== null) this.#unrecorded = problem;
    if (problem === null && this.#successors.length === 0) return;
    this.#askAt = facts.now + this.#againMs;
    this.#againMs = Math.min(2 * this.#againMs, AGAIN_MS.max);
  }
}
