// Moves the time of leases on while this member leads: kv/lease-time.ts.

import { LeaseTime } from '../../kv/lease-time.ts';
import { supports } from '../../members/features.ts';
import type { Member } from '../member/member.ts';

/** Below the short grace of kv/mvcc/lease-grace.ts, by the time that a commit may take. */
const LOOK_MS = 150;

export class LeaseKeeper {
  readonly #timer: NodeJS.Timeout;

  constructor({ kv, driver, membership }: Member) {
    const endsPromptly = (): boolean => supports(membership.page().formats, 'promptLeaseExpiry');
    const time = new LeaseTime({ kv, driver, endsPromptly, now: () => performance.now() });
    this.#timer = setInterval(() => time.look(), LOOK_MS).unref();
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
