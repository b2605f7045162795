// The bound on the outage after a single fault: the table "After a single failure" of docs/reference/guarantees.md.
// Clients call every member all the time, and an outage is the time between two successes at a member that the fault
// has not struck.

import type { Judge } from '../oracles/judge.ts';
import type { World } from '../time/world.ts';
import type { FaultClass, Plan } from '../types.ts';

/** Each row's first words, and its time in election timeouts. */
export const OUTAGES = {
  none: ['A follower fails', 0],
  handOver: ['The leader is stopped gracefully', 0],
  crash: ["The leader's process crashes", 0],
  failover: ['The leader loses power', 2],
  stepDown: ['The leader runs, but', 4],
} as const;
export type Outage = keyof typeof OUTAGES;

/** The time between the calls at one member. */
export const PROBE_MS = 100;
/** For the calls' own latency, and the time until the next one. */
const SLACK_MS = 500;
/** An election that fails costs up to this many election timeouts. */
const RETRY_TIMEOUTS = 2;
/** More failed elections in a row are too unlikely to be chance, and extend the bound no further. */
const RETRIES_MAX = 3;

/** The row for a fault of the leader. A class that is missing here must cause no outage. */
const OF_THE_LEADER: Partial<Record<FaultClass, Outage>> = {
  close: 'handOver',
  transfer: 'handOver',
  crash: 'failover',
  crashAtOperation: 'failover',
  pause: 'failover',
  partition: 'failover',
  fsyncError: 'failover',
  fullDisk: 'failover',
  bitRot: 'failover',
  lostDisk: 'failover',
  lostState: 'failover',
  lateVolume: 'failover',
  oldImage: 'failover',
  slowDisk: 'stepDown',
};

export interface SingleFault {
  readonly class: FaultClass;
  /** The member that it strikes, which need not serve. */
  readonly victim: number;
  readonly isLeader: boolean;
  /** The victim receives nothing, but the others still hear it. */
  readonly isDeaf?: boolean;
  /** Its process has ended, and its peers can act on that. */
  readonly isGone?: boolean;
}

export function outageOf({ class: name, isLeader, isDeaf, isGone }: SingleFault): Outage {
  if (!isLeader) return 'none';
  if (isGone) return 'crash';
  return isDeaf ? 'stepDown' : (OF_THE_LEADER[name] ?? 'none');
}

interface Gap {
  lastMs: number;
  longestMs: number;
  endedAtMs: number;
}

/** Measures the outages of one kind of call. */
export class OutageOracle {
  readonly #world: World;
  readonly #judge: Judge;
  readonly #electionMs: number;
  /** The time in which a crash is noticed although no dial is refused. */
  readonly #noticeMs: number;
  readonly #calls: string;
  readonly #gaps = new Map<number, Gap>();

  /** Begins the measurement. `calls` names them in a report. */
  constructor(
    { world, judge, plan }: { world: World; judge: Judge; plan: Plan },
    calls: string,
    members: readonly number[],
  ) {
    this.#world = world;
    this.#judge = judge;
    this.#electionMs = plan.tickMs * plan.electionTicks;
    this.#noticeMs = plan.noRefusals ? 2 * plan.tickMs * plan.heartbeatTicks : 0;
    this.#calls = calls;
    for (const id of members)
      this.#gaps.set(id, { lastMs: world.nowMs, longestMs: 0, endedAtMs: 0 });
  }

  succeeded(member: number): void {
    const { nowMs } = this.#world;
    const gap = this.#gaps.get(member)!;
    if (nowMs - gap.lastMs > gap.longestMs)
      Object.assign(gap, { longestMs: nowMs - gap.lastMs, endedAtMs: nowMs });
    gap.lastMs = nowMs;
  }

  /**
   * Ends the measurement.
   * @param terms How far the term has advanced since the fault.
   * @param extraMs The documented time that these calls need beyond a write.
   */
  check(fault: SingleFault, terms: number, extraMs = 0): void {
    const outage = outageOf(fault);
    const [row, timeouts] = OUTAGES[outage];
    const retries = timeouts === 0 ? 0 : Math.min(RETRIES_MAX, Math.max(0, terms - 1));
    const waitMs =
      outage === 'crash'
        ? this.#noticeMs
        : (timeouts + RETRY_TIMEOUTS * retries) * this.#electionMs;
    const boundMs = waitMs + extraMs + SLACK_MS;
    this.#judge.mark(`outage.${outage}`);
    for (const [id, gap] of this.#gaps) {
      if (id === fault.victim) continue;
      this.succeeded(id);
      this.#judge.check('outage', id, gap.longestMs <= boundMs, () => {
        const ms = Math.round(gap.longestMs);
        const end = Math.round(gap.endedAtMs);
        return `${this.#calls} failed for ${ms} ms until ${end} ms after one ${fault.class}, but "${row}" allows ${boundMs} ms`;
      });
    }
  }
}
