// Counters and timers that exist only for metrics, and the warnings about slow operations.

import type { Clock } from '../../../core/base/clock.ts';
import type { Host } from '../../../core/base/host.ts';
import type { Stopwatch } from '../../../core/base/stopwatch.ts';
import type { DriverReport } from '../../../core/engine/driver/driver-types.ts';
import { methods } from '../../api/methods.ts';
import type { ServerCall } from '../../grpc/calls.ts';
import type { ServerConfig } from '../config/config.ts';
import type { Fields, Logger } from '../config/logger.ts';
import { CALL_BOUNDS, DISK_BOUNDS, Histogram, NETWORK_BOUNDS } from './histogram.ts';

/** The minimum interval between equal warnings, because a slow disk makes every call slow. */
const WARNING_PAUSE_MS = 1000;
const { lock, election, auth, maintenance, kv } = methods;
/**
 * Methods that wait for other clients, hash a password or scan the whole store. They are never counted as slow calls.
 */
const LONG_BY_DESIGN = new Set(
  [
    lock.lock,
    election.campaign,
    auth.authenticate,
    auth.userAdd,
    auth.userChangePassword,
    maintenance.hash,
    maintenance.hashKv,
    maintenance.defragment,
    kv.compact,
  ].map(({ path }) => path),
);

export class Measures {
  leaderChanges = 0;
  failedProposals = 0;
  slowApplies = 0;
  readonly logSyncs: Histogram;
  readonly commits: Histogram;
  /** Ping times by member id. */
  roundTrips = new Map<number, Histogram>();
  /** Call durations by method path. */
  readonly calls = new Map<string, Histogram>();
  readonly #clock: Clock;
  readonly #config: ServerConfig;
  readonly #logger: Logger;
  readonly #warnedAtMs = new Map<string, number>();
  #applyingSinceMs = 0;
  /** Null while a leader is known. */
  #leaderLostAtMs: number | null = -Infinity;

  constructor({ clock }: Host, config: ServerConfig, logger: Logger) {
    this.#clock = clock;
    this.logSyncs = new Histogram(clock, DISK_BOUNDS);
    this.commits = new Histogram(clock, DISK_BOUNDS);
    this.#config = config;
    this.#logger = logger;
  }

  /** The time since this member has last known a leader. Infinity if it has known none since its start. */
  get leaderlessMs(): number {
    return this.#leaderLostAtMs === null ? 0 : this.#clock.now() - this.#leaderLostAtMs;
  }

  leaderChanged(leader: number): void {
    if (leader !== 0) this.leaderChanges += 1;
    this.#leaderLostAtMs = leader === 0 ? (this.#leaderLostAtMs ?? this.#clock.now()) : null;
  }

  readonly applies: Stopwatch = {
    start: () => {
      this.#applyingSinceMs = this.#clock.now();
    },
    stop: () => {
      const ms = this.#clock.now() - this.#applyingSinceMs;
      if (ms <= this.#config.slowApplyMs) return;
      this.slowApplies += 1;
      this.#warn('a batch of commands was slow to apply', ms, {});
    },
  };

  answered({ path, peer }: ServerCall, ms: number): void {
    if (LONG_BY_DESIGN.has(path)) return;
    if (!this.calls.has(path)) this.calls.set(path, new Histogram(this.#clock, CALL_BOUNDS));
    this.calls.get(path)!.add(ms);
    if (ms > this.#config.slowCallMs) this.#warn('a call was slow', ms, { path, remote: peer });
  }

  /** Records the latest round-trip times. Call it at the interval at which members ping each other. */
  recordPings(links: DriverReport['links']): void {
    this.roundTrips = new Map(
      links.map(({ id }) => [
        id,
        this.roundTrips.get(id) ?? new Histogram(this.#clock, NETWORK_BOUNDS),
      ]),
    );
    for (const { id, state, roundTripMs } of links)
      if (state === 'connected' && roundTripMs !== null) this.roundTrips.get(id)!.add(roundTripMs);
  }

  #warn(text: string, ms: number, fields: Fields): void {
    const now = this.#clock.now();
    if (now - (this.#warnedAtMs.get(text) ?? -Infinity) < WARNING_PAUSE_MS) return;
    this.#warnedAtMs.set(text, now);
    this.#logger.warn(text, { took: `${Math.round(ms)}ms`, ...fields });
  }
}
