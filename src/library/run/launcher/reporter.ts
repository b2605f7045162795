// Measures one launcher for its peers, the console and the metrics.

import { type Clock, wallOf } from '../../../core/base/clock.ts';
import {
  type FailureOutput,
  type LauncherStatus,
  NO_REQUESTS,
  type RequestCounts,
  type UnreadyReason,
} from '../../../core/base/launcher-status.ts';
import type { ReceivedStatus } from '../../../core/base/member-status.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { ApplicationFacts, FailedStart } from '../../../shared/health/application.ts';
import type {
  ApplicationReporter,
  ApplicationTotals,
} from '../../node/observed/application-reporter.ts';
import type { Epoch, EpochParts } from './epoch.ts';
import type { Measured } from './room-guard.ts';

/** The measurements of the launcher's proxy and its machine. */
export interface Gauges {
  readonly counts: RequestCounts;
  /** The requests that are held now. */
  readonly waiting: number;
  readonly freeBytes: number | null;
  /** Says which clients wait in vain for a connection to the application. */
  readonly unconnected?: string | null;
}

/** The launcher's present state. */
export interface LauncherView {
  facts(): ApplicationFacts;
  /** The holder of the election, and then its waiters. */
  candidates(): NodeId[];
  unready(): UnreadyReason | null;
  epoch(): Epoch | null;
}

type ReporterParts = Pick<EpochParts, 'node' | 'state' | 'site'> & {
  readonly clock: Clock;
  readonly gauges: Gauges;
};

interface Reading extends RequestCounts {
  readonly at: number;
  readonly batches: number;
}

const WINDOW_MS = 60_000;
const READ_EVERY_MS = 1000;
/** The disk of a node that has been silent for longer may have got room. */
const DISK_KNOWN_MS = 30_000;

export class Reporter implements ApplicationReporter {
  starts = 0;
  readonly #parts: ReporterParts;
  readonly #view: LauncherView;
  #failures = 0;
  #batches = 0;
  /** The number of the last batch; null before the first reading. */
  #batch: number | null = null;
  #readings: readonly Reading[] = [];
  #peers: ReadonlyMap<NodeId, Measured | undefined> = new Map();
  #outputs: readonly FailureOutput[] = [];
  /** Kept apart, because the roster has this node's failure only a moment later. */
  #lastOutput: FailureOutput | null = null;

  constructor(parts: ReporterParts, view: LauncherView) {
    this.#parts = parts;
    this.#view = view;
  }

  get facts(): ApplicationFacts {
    return this.#view.facts();
  }

  get totals(): ApplicationTotals {
    const { counts, waiting } = this.#parts.gauges;
    const { starts } = this;
    return { ...counts, waiting, starts, failures: this.#failures, batches: this.#batches };
  }

  get status(): LauncherStatus {
    const { node, site, gauges } = this.#parts;
    const epoch = this.#view.epoch();
    const { counts, waiting, freeBytes } = gauges;
    const before = this.#readings[0] ?? { ...NO_REQUESTS, batches: 0 };
    const names = Object.keys(NO_REQUESTS) as (keyof RequestCounts)[];
    const rises = names.map(name => [name, Math.round(counts[name] - before[name])]);
    return {
      unready: this.#view.unready(),
      freeBytes,
      lacksRoom: site.file.lacksRoom !== null,
      start: epoch?.progress ?? null,
      servesSince: epoch?.servesSince ?? null,
      outputs: this.#wanted(this.#outputs),
      traffic: {
        ...NO_REQUESTS,
        ...Object.fromEntries(rises),
        waiting,
        batches: this.#batches - before.batches,
        paths: epoch?.route ? site.file.costliestPaths() : [],
      },
      lastSegmentAt: Math.round(1000 * node.metrics().lastSegmentTime) || null,
    };
  }

  /** Call it often, while the node is in service. */
  read(): void {
    const { clock, state, gauges } = this.#parts;
    const at = clock.now();
    if (at - (this.#readings.at(-1)?.at ?? -Infinity) < READ_EVERY_MS) return;
    const { batch } = state.pointer;
    this.#batches += Math.max(0, batch - (this.#batch ?? batch));
    this.#batch = batch;
    const kept = this.#readings.filter(one => at - one.at < WINDOW_MS);
    this.#readings = [...kept, { ...gauges.counts, at, batches: this.#batches }];
  }

  /** Returns the record for the roster, which has none of the output. */
  failed(failure: Omit<FailedStart, 'node' | 'at'>, lines: readonly string[]): FailedStart {
    const { node, clock } = this.#parts;
    const key = { node: node.name, at: Math.floor(wallOf(clock)) };
    this.#failures += 1;
    this.#outputs = this.#wanted(this.#outputs);
    this.#lastOutput = { ...key, lines };
    return { ...failure, ...key };
  }

  /** Rule `disk-reserve`. */
  diskOf(id: NodeId): Measured | undefined {
    const { node, gauges } = this.#parts;
    return id === node.id ? { freeBytes: gauges.freeBytes } : this.#peers.get(id);
  }

  heard(statuses: readonly ReceivedStatus[]): void {
    const recent = statuses.filter(({ ageMs }) => ageMs < DISK_KNOWN_MS);
    this.#peers = new Map(recent.map(({ status }) => [status.id, status.launcher]));
    const theirs = statuses.flatMap(({ status }) => status.launcher?.outputs ?? []);
    this.#outputs = this.#wanted([...this.#outputs, ...theirs]);
  }

  /** The leadership follows the application, and a node leaves the election before it stops. */
  isPlanned(from: NodeId, to: NodeId): boolean {
    const candidates = this.#view.candidates();
    return from !== to && (to === candidates[0] || !candidates.includes(from));
  }

  /** The outputs that belong to the roster's failures. */
  #wanted(outputs: readonly FailureOutput[]): FailureOutput[] {
    const all = this.#lastOutput === null ? outputs : [...outputs, this.#lastOutput];
    return this.facts.failures.flatMap(
      ({ node, at }) => all.find(one => one.node === node && one.at === at) ?? [],
    );
  }
}
