// Reads a directory or bucket while the node runs, and reports if a restore would not find what the operator expects.
// Every node checks that it sees the cluster's newest backup, and the leader that an empty start would not wait.
// It changes nothing in the location.

import { type Clock, every, type Timer } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { CATALOGS } from './catalog.ts';
import { type Obstacle, obstacleToRestore } from './location-forecast.ts';
import { withRestorePoints } from './log/restore-points.ts';
import { logUser, type StoredLog, type UseLog } from './log/stored-log.ts';
import type { BackupSettings } from './options.ts';
import { NO_LIMIT_MS } from './time-limit.ts';

export interface WatchHost {
  readonly clock: Clock;
  isLeader(): boolean;
  lineage(): Lineage | undefined;
  /** The date of the newest backup that a leader has made by itself; 0 if there is none. */
  lastBackupAt(): number;
  /** Whether the node already reports another cluster or history. */
  hasRival(): boolean;
  /** Reports a failure, even when there is no logger. */
  failed(text: string): void;
}

const TICK_MS = 1000;
/** A network file system may show a new file this late. */
const UNSEEN_MS = 60_000;
/** A bucket bills each request, so a backup that was seen is looked for less often. */
const LOOK_MS = { unseen: 10_000, seen: 300_000 };
/**
 * A forecast reads every header. The pause is a share of the time for which the result has not changed, so it is short
 * after a start, when the old process of a deploy may still write.
 */
const FORECAST_MS = { min: 3000, share: 0.25, withObstacle: 60_000, max: 300_000 };

export class LocationWatch {
  readonly #host: WatchHost;
  readonly #settings: BackupSettings;
  readonly #stopped = new AbortController();
  readonly #useLog: UseLog;
  #timer: Timer | null = null;
  #isReading = false;
  /** The end of the last look, and the date of the cluster's newest backup then. */
  #look = { at: Number.NEGATIVE_INFINITY, date: 0 };
  /** The first backup that this node has not found. A later one counts too. */
  #unseen: { readonly date: number; readonly since: number; readonly why: string } | null = null;
  /** Null unless this node leads. */
  #forecast: { obstacle: Obstacle | null; since: number; dueAt: number } | null = null;

  constructor(host: WatchHost, settings: BackupSettings) {
    this.#host = host;
    this.#settings = settings;
    // No read is given up and repeated: on a volume that hangs, each would take a thread of the pool that also writes the log.
    this.#useLog = logUser(
      host.clock,
      { ...settings, timeoutMs: NO_LIMIT_MS },
      this.#stopped.signal,
    );
  }

  get problems(): LocalProblem[] {
    const { kind, text } = this.#forecast?.obstacle ?? {};
    const unseen = this.#unseen;
    const detail =
      unseen !== null &&
      this.#look.at - unseen.since >= UNSEEN_MS &&
      `this node does not see the cluster's backup of ${new Date(unseen.date).toISOString()} (${unseen.why}). All nodes must share one backup location, outside their containers and volumes. If the location is new, run \`kontiki backup now --url URL\``;
    return [
      ...localProblem('TWO_CLUSTERS', kind === 'missingWrites' && text),
      ...localProblem('BACKUP_FAILING', detail || (kind === 'other' && text)),
    ];
  }

  /** A user's own store is not read, because its load() may fetch a whole backup. */
  begin(): void {
    const { store, rehearsal } = this.#settings;
    if (rehearsal === true || !CATALOGS.has(store.load)) return;
    this.#timer = every(this.#host.clock, TICK_MS, () => void this.#tick());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#stopped.abort(new Error('the node has stopped'));
  }

  async #tick(): Promise<void> {
    if (!this.#host.isLeader()) this.#forecast = null;
    if (this.#isReading) return;
    this.#isReading = true;
    await this.#lookIfDue();
    if (!this.#stopped.signal.aborted) await this.#forecastIfDue();
    this.#isReading = false;
  }

  async #lookIfDue(): Promise<void> {
    const { clock, lastBackupAt } = this.#host;
    const date = lastBackupAt();
    const isSeen = this.#unseen === null && date === this.#look.date;
    const pauseMs = isSeen ? LOOK_MS.seen : LOOK_MS.unseen;
    if (date === 0 || clock.now() < this.#look.at + pauseMs) return;
    const wanted = Math.min(date, this.#unseen?.date ?? date);
    const why = await this.#useLog(log => hasBackupSince(log, wanted)).then(
      isFound => (isFound ? null : 'its location has no such file'),
      messageOf,
    );
    const at = clock.now();
    this.#look = { at, date };
    this.#unseen = why === null ? null : { date: wanted, since: this.#unseen?.since ?? at, why };
  }

  async #forecastIfDue(): Promise<void> {
    const { clock, isLeader, lineage, hasRival, failed } = this.#host;
    const { restore, ignoreClusters = [] } = this.#settings;
    if (restore === false || !isLeader()) return;
    this.#forecast ??= { obstacle: null, since: clock.now(), dueAt: 0 };
    const forecast = this.#forecast;
    const own = clock.now() < forecast.dueAt ? undefined : lineage();
    if (own === undefined) return;
    const before = forecast.obstacle;
    // A location that can't be read takes back nothing that it has shown.
    const found = await this.#useLog(async log => {
      const backups = await withRestorePoints(await log.backups(), log);
      return obstacleToRestore({ backups, records: await log.records() }, own, ignoreClusters);
    }).catch(() => before);
    const obstacle = found?.kind === 'other' && hasRival() ? null : found;
    if (obstacle?.kind !== before?.kind) {
      forecast.since = clock.now();
      if (obstacle?.kind === 'missingWrites') failed(`${obstacle.text}.`);
    }
    const { min, share, withObstacle, max } = FORECAST_MS;
    const pauseMs = Math.max(min, share * (clock.now() - forecast.since));
    forecast.dueAt = clock.now() + Math.min(pauseMs, obstacle === null ? max : withObstacle);
    forecast.obstacle = obstacle;
  }
}

async function hasBackupSince(log: StoredLog, date: number): Promise<boolean> {
  // A directory with a checkpoint lists only that, without a date.
  for await (const { time } of log.newestBackups()) if (time >= date || time === 0) return true;
  return false;
}
