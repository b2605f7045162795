// Advances the replicated lease clock while this member is the leader. See kv/lease-time.ts.

import { LeaseTime } from '../../kv/lease-time.ts';
import { supports } from '../../members/features.ts';
import type { Member } from '../member/member.ts';

/** The tick interval: the short grace period of kv/mvcc/lease-grace.ts, minus the time a commit may take. */
const TICK_MS = 150;

export class LeaseKeeper {
  readonly #timer: NodeJS.Timeout;

  constructor({ kv, driver, membership }: Member) {
    const endsPromptly = (): boolean =>
      supports(membership.committedVersion().formats, 'promptLeaseExpiry');
    const time = new LeaseTime({ kv, driver, endsPromptly, now: () => performance.now() });
    this.#timer = setInterval(() => time.tick(), TICK_MS).unref();
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
