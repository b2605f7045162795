// Runs the console's reads of the store: confirms them with a quorum if there is one, and slices them so that they
// never hold up the event loop.

import { ApiError } from '../../../shared/console/source.ts';
import { compareBytes } from '../../kv/bytes.ts';
import type { Rights } from '../access/rights.ts';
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

/** Runs a scan in short steps. `cost` is the number of yields. */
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
const RESULTS_MAX = 16;

/** With more changes since a result, scanning again is cheaper than checking them. */
const CHANGES_CHECKED_MAX = 128;

export interface Reuse {
  /** The result depends only on keys with this prefix, and holds until one of them changes. Null if it depends on more. */
  readonly prefix: Uint8Array | null;
  /** The result may be somewhat old if its scan is expensive. */
  readonly ifExpensive: boolean;
}

interface KnownResult<Result> {
  readonly result: Result;
  /** Compared by identity: rights are replaced whenever users or roles change. */
  readonly rights: Rights;
  /** The last revision at which the result is known to hold. */
  revision: number;
  readonly untilMs: number;
}

/** Reuses the results of a scan, which every open page asks for again and again. */
export class ScanCache<Result> {
  readonly #member: Member;
  readonly #results = new Map<string, KnownResult<Result>>();

  constructor(member: Member) {
    this.#member = member;
  }

  async get(
    rights: Rights,
    args: object,
    { prefix, ifExpensive }: Reuse,
    scan: () => Scan<Result>,
  ): Promise<Result> {
    checkReadable(this.#member);
    const { revision } = this.#member.kv.store;
    const id = JSON.stringify([rights.user, args]);
    const known = this.#results.get(id);
    if (known?.rights === rights) {
      if (prefix !== null && this.#isUnchanged(prefix, known.revision)) known.revision = revision;
      const isValid = prefix !== null && known.revision === revision;
      if (isValid || performance.now() < known.untilMs) return known.result;
    }
    const { result, cost } = await runScan(this.#member, scan());
    const reuseMs = ifExpensive && cost > CHEAP_COST ? cost * REUSE_MS_PER_COST : 0;
    const untilMs = performance.now() + Math.min(reuseMs, REUSE_MS_MAX);
    this.#results.delete(id);
    this.#results.set(id, { result, rights, revision, untilMs });
    if (this.#results.size > RESULTS_MAX) this.#results.delete(this.#results.keys().next().value!);
    return result;
  }

  #isUnchanged(prefix: Uint8Array, since: number): boolean {
    const { kv } = this.#member;
    const { revision, compactRevision } = kv.store;
    if (since >= revision) return since === revision;
    if (prefix.length === 0 || since < compactRevision) return false;
    const { changes, next } = kv.history(
      { main: since + 1, sub: 0 },
      revision,
      CHANGES_CHECKED_MAX,
    );
    return next === null && !changes.some(({ key }) => startsWith(key, prefix));
  }
}

export function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return compareBytes(key.subarray(0, prefix.length), prefix) === 0;
}
