// What a member counts and times for its metrics alone, and the lines about what is slow.

import { methods } from '../../api/methods.ts';
import type { Stopwatch } from '../../base/stopwatch.ts';
import type { ServerCall } from '../../grpc/calls.ts';
import type { DriverReport } from '../../replica/driver/driver-types.ts';
import type { ServerConfig } from '../config/config.ts';
import type { Fields, Logger } from '../config/logger.ts';
import { CALL_BOUNDS, DISK_BOUNDS, Histogram, NETWORK_BOUNDS } from './histogram.ts';

/** A slow disk makes every call slow: one line in so long is enough. */
const WARNING_PAUSE_MS = 1000;
const { lock, election, auth, maintenance, kv } = methods;
/** These wait for others, hash a password or go through the whole store: an alert on slow calls must not count them. */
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
  readonly logSyncs = new Histogram(DISK_BOUNDS);
  readonly commits = new Histogram(DISK_BOUNDS);
  /** By member. */
  roundTrips = new Map<number, Histogram>();
  /** By path. */
  readonly calls = new Map<string, Histogram>();
  readonly #config: ServerConfig;
  readonly #logger: Logger;
  readonly #warnedAtMs = new Map<string, number>();
  #applyingSinceMs = 0;

  constructor(config: ServerConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
  }

  readonly applies: Stopwatch = {
    start: () => {
      this.#applyingSinceMs = performance.now();
    },
    stop: () => {
      const ms = performance.now() - this.#applyingSinceMs;
      if (ms <= this.#config.slowApplyMs) return;
      this.slowApplies += 1;
      this.#warn('a batch of commands was slow to apply', ms, {});
    },
  };

  answered({ path, peer }: ServerCall, ms: number): void {
    if (LONG_BY_DESIGN.has(path)) return;
    if (!this.calls.has(path)) this.calls.set(path, new Histogram(CALL_BOUNDS));
    this.calls.get(path)!.add(ms);
    if (ms > this.#config.slowCallMs) this.#warn('a call was slow', ms, { path, remote: peer });
  }

  /** To be called as often as members ping each other. */
  notePings(links: DriverReport['links']): void {
    this.roundTrips = new Map(
      links.map(({ id }) => [id, this.roundTrips.get(id) ?? new Histogram(NETWORK_BOUNDS)]),
    );
    for (const { id, state, roundTripMs } of links)
      if (state === 'connected' && roundTripMs !== null) this.roundTrips.get(id)!.add(roundTripMs);
  }

  #warn(text: string, ms: number, fields: Fields): void {
    const now = performance.now();
    if (now - (this.#warnedAtMs.get(text) ?? -Infinity) < WARNING_PAUSE_MS) return;
    this.#warnedAtMs.set(text, now);
    this.#logger.warn(text, { took: `${Math.round(ms)}ms`, ...fields });
  }
}
