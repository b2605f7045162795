// The Watch service: tracks the open streams and runs their progress and leader timers. The stream protocol is in
// watch-stream.ts, and event dispatch is in kv/watch/hub.ts.

import { every, type Timer } from '../../../core/base/clock.ts';
import { etcdErrors } from '../../api/errors.ts';
import type { StreamCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { refuse } from '../member/replies.ts';
import { failIfNoLeader } from './linearizable-reads.ts';
import { WatchStream } from './watch-stream.ts';

/** A stream that requires a leader ends after this many election timeouts without one, as in etcd. */
const LEADERLESS_TIMEOUTS_MAX = 3;
/** Jitter, so that members do not all send their progress notifications at the same time. */
const PROGRESS_JITTER = 0.1;

export class WatchService {
  readonly #member: Member;
  readonly #streams = new Set<WatchStream>();
  readonly #progressTimer: Timer;
  readonly #leaderTimer: Timer;
  #checksWithoutLeader = 0;

  constructor(member: Member) {
    this.#member = member;
    const { watchProgressNotifyIntervalMs, electionTimeoutMs } = member.config;
    const progressMs = watchProgressNotifyIntervalMs * (1 + member.host.random() * PROGRESS_JITTER);
    this.#progressTimer = every(member.host.background, progressMs, () => this.#notifyProgress());
    this.#leaderTimer = every(member.host.background, electionTimeoutMs, () => this.#checkLeader());
  }

  watch(call: StreamCall): void {
    if (failIfNoLeader(this.#member, call)) return;
    if (this.#member.driver.lacksState) return refuse(call, etcdErrors.noLeader);
    const asksForLeader = call.metadata.get('hasleader') === 'true';
    const ended = (stream: WatchStream) => this.#streams.delete(stream);
    this.#streams.add(new WatchStream(this.#member, call, { asksForLeader, ended }));
  }

  /** The number of open streams. */
  get streams(): number {
    return this.#streams.size;
  }

  /** Ends all streams with UNAVAILABLE, which makes clients resume on another member. */
  close(): void {
    this.#progressTimer.cancel();
    this.#leaderTimer.cancel();
    for (const stream of [...this.#streams]) stream.end(etcdErrors.stopped);
  }

  checkRights(): void {
    for (const stream of this.#streams) stream.checkRights();
  }

  #notifyProgress(): void {
    for (const stream of this.#streams) stream.notifyProgress();
  }

  #checkLeader(): void {
    const hasLeader = this.#member.driver.leader !== 0;
    this.#checksWithoutLeader = hasLeader ? 0 : this.#checksWithoutLeader + 1;
    if (this.#checksWithoutLeader < LEADERLESS_TIMEOUTS_MAX) return;
    for (const stream of [...this.#streams]) {
      if (stream.asksForLeader) stream.end(etcdErrors.noLeader);
    }
  }
}
