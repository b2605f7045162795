// Keeps replaced data from serving (docs/adr/0035). Before a member's first election, it reads in the backup location
// whether a restored or recovered cluster has replaced its own. If its own cluster replaces one, it records that there.
// It keeps reading while it runs, to raise the alarm and to contest the record of a copy (contest.ts).
//
// A restore by hand derives the cluster id, so a repeated one finds the successors of its earlier attempt. It replaces
// them once it has a leader: a single directory that was restored long ago, and starts only now, must change nothing.

import { NO_NODE } from '../engine/raft/types.ts';
import { clustersToContest, contestsOf, countsAsStopped } from './contest.ts';
import type { Context } from './context.ts';
import { historyOf, rivalHistories } from './histories.ts';
import type { RecordsResult } from './io.ts';
import { type LineageRecord, lists, needsRecord, successorsOf } from './lineage.ts';
import type { Alarm, WaitReason } from './notices.ts';
import { LOCATION_WAIT_MS, planStart } from './start/plan.ts';

/** The location is read again while it shows a problem, at intervals that double between these. */
const AGAIN_MS = { min: 2000, max: 60_000 };
/** The intervals without a problem. A bucket bills each request, so only the leader reads often. */
const WATCH_MS = { leader: 10_000, other: 60_000 };

export class SuccessorCheck {
  /** The reason why this member neither votes nor campaigns; null if it may. */
  wait: WaitReason | null = null;
  readonly #node: Context;
  #startedAt: number | null = null;
  #hasSeenLeader = false;
  #successors: readonly LineageRecord[] | null = null;
  /** Null until the location has been read. */
  #foundAtStart: readonly number[] | null = null;
  #contestAlarms: readonly Alarm[] = [];
  #forks: readonly LineageRecord[] = [];
  #isContesting = false;
  #isReopening = false;
  #ownRecord: LineageRecord | undefined;
  /** Restored by hand, and the location may still show the successors of an earlier attempt. */
  #isJustRestored = false;
  #isReplacingSuccessors = false;
  #unrecorded: string | null = null;
  /** Infinity while an exchange is in flight. */
  #answeredAt = Number.POSITIVE_INFINITY;
  #askAt = Number.NEGATIVE_INFINITY;
  #againMs = AGAIN_MS.min;

  constructor(node: Context) {
    this.#node = node;
  }

  /** Whether the first leader changes what this member does. */
  get awaitsLeader(): boolean {
    return this.wait !== null || (this.#isJustRestored && !this.#hasSeenLeader);
  }

  get alarms(): Alarm[] {
    const waitedMs = this.#node.facts.now - (this.#startedAt ?? 0);
    if (this.wait !== null || (this.#successors === null && waitedMs < LOCATION_WAIT_MS)) return [];
    const successors = this.#isJustRestored ? [] : (this.#successors ?? []);
    return [
      ...(successors.length > 0 ? [{ code: 'runsSuperseded', successors } as const] : []),
      ...this.#contestAlarms,
      ...this.#forkAlarms,
      ...(this.#unrecorded === null
        ? []
        : [{ code: 'lineageUnrecorded', problem: this.#unrecorded } as const]),
    ];
  }

  /** Whether the backup location records that this cluster replaces the other one, or may be about to. */
  mayReplace(other: number): boolean {
    return this.wait !== null || (this.#ownRecord !== undefined && lists(this.#ownRecord, other));
  }

  /** Call it only once the address book lists this replica: before that it may be a predecessor's. */
  update(): void {
    const node = this.#node;
    const { book, settings, facts } = node;
    if (settings.hasBackupLocation !== true) return;
    const writes = this.#writesRecord;
    const mayWait = writes || node.hasStartedWithData;
    if (!mayWait && !this.#watches) return;
    if (this.#startedAt === null) {
      this.#startedAt = facts.now;
      if (writes && needsRecord(book.newest, []))
        this.#unrecorded = 'the backup location does not answer';
      const isByHand = book.newest.predecessors?.[0]?.backup === undefined;
      this.#isJustRestored = settings.holdsOnlyBackup === true && isByHand;
    }
    this.#hasSeenLeader ||= facts.leader !== NO_NODE;
    this.#exchangeIfDue(writes);
    if (!mayWait) return;
    const plan = planStart({
      directory: 'intact',
      hasLeader: this.#hasSeenLeader,
      isIgnored: settings.choices?.ignoredClusters?.includes(book.newest.cluster),
      isJustRestored: this.#isJustRestored,
      successors: this.#successors,
      waitedMs: facts.now - this.#startedAt,
    });
    this.wait = plan.action === 'wait' ? plan.reason : null;
    node.abstain('superseded', this.wait !== null);
  }

  #exchangeIfDue(writes: boolean): void {
    const node = this.#node;
    const replaces = this.#isJustRestored && this.#hasSeenLeader && !!this.#successors?.length;
    const isUrgent = replaces && !this.#isReplacingSuccessors && Number.isFinite(this.#askAt);
    const contests = clustersToContest({
      successors: this.#watches && !replaces ? (this.#successors ?? []) : [],
      foundAtStart: this.#foundAtStart ?? [],
      hasLeader: node.facts.leader !== NO_NODE,
    });
    const reopens = this.#watches && countsAsStopped(this.#ownRecord, node.settings.id);
    const isNew = reopens ? !this.#isReopening : contests.length > 0 && !this.#isContesting;
    if (!isUrgent && !this.#isDue(isNew)) return;
    if (isUrgent) node.notify({ code: 'restoredAgain', replaced: this.#successors! });
    this.#askAt = Number.POSITIVE_INFINITY;
    this.#isReplacingSuccessors = replaces;
    this.#answeredAt = Number.POSITIVE_INFINITY;
    this.#isReopening = reopens;
    this.#isContesting = !reopens && contests.length > 0;
    const first = writes && this.#ownRecord === undefined ? 'ifMissing' : 'nothing';
    const other = this.#isContesting ? { contests } : first;
    const usual = reopens ? { running: node.settings.id } : other;
    node.emit({ kind: 'exchangeRecords', writes: replaces ? 'overSuccessors' : usual });
  }

  #isDue(hasNewWrite: boolean): boolean {
    const { now, isLeader } = this.#node.facts;
    const usualMs = isLeader ? WATCH_MS.leader : WATCH_MS.other;
    const pauseMs = hasNewWrite ? 0 : usualMs;
    return now >= this.#askAt || (this.#watches && now >= this.#answeredAt + pauseMs);
  }

  recordResult({ records, problem }: RecordsResult): void {
    const { book, settings, facts } = this.#node;
    this.#answeredAt = facts.now;
    if (records !== null) this.#recordContests(records);
    // A location that has become unreadable takes back nothing that it has shown.
    this.#successors =
      records === null
        ? (this.#successors ?? [])
        : successorsOf(book.newest, records, settings.choices ?? {});
    const own = records?.find(({ cluster }) => cluster === book.newest.cluster);
    this.#ownRecord = own ?? this.#ownRecord;
    const lacksRecord =
      this.#writesRecord &&
      this.#ownRecord === undefined &&
      needsRecord(book.newest, records ?? []);
    if (this.#unrecorded !== null || lacksRecord || this.#isReplacingSuccessors)
      this.#unrecorded = problem;
    if (problem === null && this.#successors.length === 0) {
      this.#isJustRestored = false;
      return;
    }
    this.#askAt = facts.now + this.#againMs;
    this.#againMs = Math.min(2 * this.#againMs, AGAIN_MS.max);
  }

  #recordContests(records: readonly LineageRecord[]): void {
    const { book, settings } = this.#node;
    this.#foundAtStart ??= records.map(({ cluster }) => cluster);
    const { copies, originals } = contestsOf(book.newest.cluster, records, settings.choices ?? {});
    this.#forks = records.filter(({ forkOf }) => forkOf === book.newest.cluster);
    const alarms = [
      { code: 'hasCopies', others: copies },
      { code: 'isCopy', others: originals },
    ] as const;
    this.#contestAlarms = alarms.filter(({ others }) => others.length > 0);
  }

  get #forkAlarms(): Alarm[] {
    const { book, settings } = this.#node;
    const ignored = settings.choices?.ignoredClusters ?? [];
    const mayHaveFork = this.#forks.length > 0 || (ignored.length > 0 && this.#successors !== null);
    if (!mayHaveFork || !this.#watches) return [];
    const { cluster } = book.newest;
    const own = { cluster, history: settings.historyId?.(cluster) };
    const history = historyOf(own);
    const isIgnored = ignored.includes(history);
    const rivals = rivalHistories(own, this.#forks, ignored);
    if (rivals.length === 0 && !isIgnored) return [];
    return [{ code: 'forked', history, isIgnored, rivals, forks: this.#forks }];
  }

  get #watches(): boolean {
    const { storesNoRecords, choices } = this.#node.settings;
    return storesNoRecords !== true && choices?.isRehearsal !== true;
  }

  get #writesRecord(): boolean {
    const { book, settings } = this.#node;
    return book.newest.predecessors !== undefined && settings.choices?.isRehearsal !== true;
  }
}
