// Runs the console's reads of the store: confirms them with a quorum if there is one, and slices them so that they
// never hold up the event loop.

import { ApiError } from '../../console/source.ts';
import type { Member } from '../member/member.ts';
import type { Caller, Step } from '../scheduling/request-scheduler.ts';

/** A read that yields after each seek, or work of a similar cost. No view or cursor may be kept across a yield. */
export type Scan<Result> = Generator<void, Result, void>;

const STEP_MS = 0.5;
/** All consoles share one place in the scheduler, so together they get the share of one client. */
const CONSOLE: Caller = { isHeldUp: false };

/** Resolves to whether this member has applied everything that was committed before the call. */
export function confirmWithQuorum({ driver, barrier }: Member, waitMs: number): Promise<boolean> {
  if (driver.leader === 0) return Promise.resolve(false);
  return new Promise(resolve => {
    const timer = setTimeout(resolve, waitMs, false).unref();
    const settle = (isConfirmed: boolean): void => {
      clearTimeout(timer);
      resolve(isConfirmed);
    };
    barrier.read({ ready: () => settle(true), failed: () => settle(false) });
  });
}

export function checkReadable({ kv, barrier }: Member): void {
  if (kv.isClosed) throw new ApiError('UNAVAILABLE', 'This member is stopping.');
  if (!barrier.isOpen)
    throw new ApiError('UNAVAILABLE', 'This member has not caught up yet. Open another member.');
}

/** `cost` is the number of yields. */
export function runScan<Result>(
  member: Member,
  scan: Scan<Result>,
): Promise<{ result: Result; cost: number }> {
  return new Promise((resolve, reject) => {
    let cost = 0;
    const step: Step = () => {
      try {
        checkReadable(member);
        for (const endsAt = performance.now() + STEP_MS; performance.now() < endsAt; cost++) {
          const { done, value } = scan.next();
          if (!done) continue;
          resolve({ result: value, cost });
          return null;
        }
        return step;
      } catch (error) {
        reject(error);
        return null;
      }
    };
    member.work.runJob(CONSOLE, step);
  });
}

/** A seek takes about 10 µs, so reusing a result for this long per seek keeps a scan near 1 % of a core. */
const REUSE_MS_PER_COST = 1;
const REUSE_MS_MAX = 30_000;
const CHEAP_COST = 100;

/** Reuses the result of an expensive scan, which every open page asks for once a second. */
export class ScanCache<Result> {
  readonly #member: Member;
  /** By the caller's rights, which are replaced whenever users or roles change. */
  readonly #results = new WeakMap<object, { result: Result; until: number }>();

  constructor(member: Member) {
    this.#member = member;
  }

  async get(rights: object, scan: () => Scan<Result>): Promise<Result> {
    const known = this.#results.get(rights);
    if (known !== undefined && performance.now() < known.until) return known.result;
    const { result, cost } = await runScan(this.#member, scan());
    const until = performance.now() + Math.min(cost * REUSE_MS_PER_COST, REUSE_MS_MAX);
    if (cost > CHEAP_COST) this.#results.set(rights, { result, until });
    return result;
  }
}
