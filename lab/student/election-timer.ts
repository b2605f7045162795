// Judges a server's election timer by the times at which it starts elections, so that any kind of timer is accepted.
// Times are those of the server's own clock.

import { type Step, startsElection, type Verdict } from './step.ts';

/** Well beyond the longest election timeout that the lab permits, also for a loop that notices it a round late. */
export const SILENCE_MS = 3000;
/** The shortest election timeout that the paper suggests (§5.2), which is below the lab's range. */
const TIMEOUT_MS_MIN = 150;
/** Enough that random timeouts are not all equal by chance, even if a coarse loop polls them. */
export const EQUAL_TIMEOUTS_MAX = 30;
const EQUAL_TIMEOUTS_WITHOUT_PROGRESS = 5;

export class ElectionTimer {
  /** The last time at which the server was allowed to reset its timer, and the requests that it has refused since. */
  #mayResetMs: number;
  #refusals = 0;
  #mustResetMs = Number.NEGATIVE_INFINITY;
  #electionMs = Number.NEGATIVE_INFINITY;
  /** The time between the last two elections, and how often in a row it has occurred. */
  #timeoutMs = 0;
  #equalTimeouts = 0;

  constructor(nowMs: number) {
    this.#mayResetMs = nowMs;
  }

  check(step: Step, nowMs: number, timers: number): Verdict {
    const { before, after, handled } = step;
    const ms = Math.round(nowMs - this.#mustResetMs);
    const campaigns = startsElection(step);
    const isVote = handled?.method === 'requestVote';
    const isHeeded = isVote ? handled.reply.voteGranted : handled?.args.term === after.currentTerm;
    const isRepeated =
      isVote && before.currentTerm === after.currentTerm && before.votedFor !== null;
    if (handled !== null) this.#refusals += 1;
    if (campaigns || isHeeded || before.role === 'leader') {
      this.#mayResetMs = nowMs;
      this.#refusals = 0;
    }
    if (campaigns || (isHeeded && !isRepeated)) this.#mustResetMs = nowMs;
    if (!campaigns) return null;
    this.#recordElection(nowMs);
    if (ms < TIMEOUT_MS_MIN) return ['electionTooEarly', { ms, timers }];
    return this.#checkRandom(EQUAL_TIMEOUTS_MAX);
  }

  /** Returns a reason why this follower or candidate holds up an election, or null. */
  diagnose(nowMs: number, timers: number): Verdict {
    const ms = Math.round(nowMs - this.#mayResetMs);
    if (ms >= SILENCE_MS) return ['noElection', { ms, refusals: this.#refusals, timers }];
    return this.#checkRandom(EQUAL_TIMEOUTS_WITHOUT_PROGRESS);
  }

  #recordElection(nowMs: number): void {
    const timeoutMs = nowMs - this.#electionMs;
    this.#equalTimeouts = Math.abs(timeoutMs - this.#timeoutMs) <= 2 ? this.#equalTimeouts + 1 : 1;
    this.#timeoutMs = timeoutMs;
    this.#electionMs = nowMs;
  }

  #checkRandom(limit: number): Verdict {
    const count = this.#equalTimeouts;
    return count < limit ? null : ['timeoutNotRandom', { count, ms: Math.round(this.#timeoutMs) }];
  }
}
