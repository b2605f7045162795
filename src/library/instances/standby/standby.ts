// An instance that can't reach the holder of the lease, but shares its store. It follows the journal and sends its calls
// through the store, until it joins a cluster or takes over.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { LockDelay } from '../../../core/base/lock-delay.ts';
import { type LogIndex, NO_NODE, type NodeId } from '../../../core/engine/raft/types.ts';
import { WIRE_VERSION } from '../../../core/engine/wire/message.ts';
import { EMPTY_CONFIG } from '../../../core/members/address-book.ts';
import type { ReplicaEvents } from '../../../core/replica/replica.ts';
import type { Caller } from '../calls/requests.ts';
import type { StateEvent } from '../core/local-state.ts';
import { lockWaitError } from '../lease/texts.ts';
import { StandbyCalls, type StandbyCallsHost } from './calls.ts';
import { Follower, type FollowerHost } from './follower.ts';
import { CLIENT_VERSION } from './messages.ts';

export interface StandbyHost
  extends Omit<StandbyCallsHost, 'hasApplied' | 'journalProblem' | 'wantsJournal'>,
    Pick<FollowerHost, 'machine' | 'journal' | 'readCheckpoint' | 'warn'> {
  readonly events: ReplicaEvents;
  /** Whether the application may read the state. */
  hasState(): boolean;
  stateChanged(event: StateEvent): void;
  changed(): void;
  alarm(text: string): void;
  /** Ends the instance. */
  fail?(error: KontikiError): void;
}

const HEARTBEAT_MS = 2000;
const SILENT_MS = 3 * HEARTBEAT_MS;
const TAKEOVER = 'was lost because another cluster has taken over';

export class Standby {
  /** The format of the cluster that it follows; 0 until it has that cluster's state. */
  formats = 0;
  /** False once the state machine has failed on the stored state. */
  canFollow = true;
  readonly #host: StandbyHost;
  readonly #calls: StandbyCalls;
  #follower: Follower | null = null;
  #stopped: Promise<void> = Promise.resolve();
  #heartbeatAt = Number.NEGATIVE_INFINITY;

  constructor(host: StandbyHost) {
    this.#host = host;
    this.#calls = new StandbyCalls({
      ...host,
      hasApplied: index =>
        host.hasState() &&
        !host.machine.tables.agreement?.wrongAt &&
        host.machine.isSettled &&
        host.machine.applied.index >= index,
      journalProblem: () => this.problem,
      wantsJournal: () => this.#follower?.hurry(),
    });
  }

  /** Null unless the instance follows a cluster. */
  get caller(): Caller | null {
    return this.cluster === 0 ? null : this.#calls.caller;
  }

  get cluster(): number {
    return this.#follower?.cluster ?? 0;
  }

  get header(): Follower['header'] {
    return this.#follower?.header ?? null;
  }

  get pastIndex(): LogIndex | undefined {
    return this.#follower?.pastIndex;
  }

  /** NO_NODE unless calls work. */
  get leader(): NodeId {
    const { id, heardAt } = this.#calls.leader;
    const isHeard = this.#host.clock.now() - heardAt < SILENT_MS;
    return isHeard && this.cluster !== 0 && this.#follower!.problem === null ? id : NO_NODE;
  }

  /** Why the instance does not follow the journal; null if it does, or has not tried. */
  get problem(): string | null {
    return this.#follower?.problem ?? null;
  }

  lockDelay(): LockDelay | null {
    const ms = this.#calls.locksFrom - this.#host.clock.now();
    return ms > 0 ? { ms, graceMs: 0, error: () => lockWaitError(ms) } : null;
  }

  /** @param isDue The instance should begin to follow, if it does not yet. */
  tick(isDue: boolean): void {
    const { clock, changed } = this.#host;
    if (isDue && this.canFollow) this.#follower ??= this.#follow();
    // The journal has the entry that finishes an upgrade.
    if (this.formats < WIRE_VERSION)
      this.formats = Math.max(this.formats, this.header?.formats ?? 0);
    this.#calls.advance();
    if (this.caller === null || clock.now() - this.#heartbeatAt < HEARTBEAT_MS) return;
    this.#heartbeatAt = clock.now();
    if (this.leader === NO_NODE) this.caller.read({ ready: changed, failed() {} });
    else this.#calls.sendHeartbeat();
  }

  /** Reads the journal and the awaited answers now. */
  poll(): void {
    this.#follower?.poll();
    this.#calls.poll();
  }

  /** Resolves when the state machine is free for a replica. Calls that were sent still get their answers. */
  stopFollowing(): Promise<void> {
    const follower = this.#follower;
    this.#follower = null;
    if (follower === null) return this.#stopped;
    this.#stopped = follower.stop();
    // The next cluster may drop the waiters of all locks.
    if (follower.cluster !== 0) this.#host.events.displaced?.(TAKEOVER, true);
    return this.#stopped;
  }

  stop(): void {
    void this.#follower?.stop();
    this.#calls.stop();
  }

  #follow(): Follower {
    const { machine, events, stateChanged, changed, alarm } = this.#host;
    this.#heartbeatAt = Number.NEGATIVE_INFINITY;
    return new Follower({
      ...this.#host,
      announce: this.#host.version === CLIENT_VERSION ? null : () => this.#calls.sendHeartbeat(),
      discarding: () => stateChanged({ kind: 'discarded' }),
      loaded: (formats, { isReplaced, isOtherCluster }) => {
        this.formats = formats;
        stateChanged({ kind: 'followed' });
        if (isReplaced)
          events.restored({ last: machine.applied, config: EMPTY_CONFIG, configIndex: 0 });
        if (isOtherCluster) events.displaced?.(TAKEOVER, true);
        this.#calls.advance();
        changed();
      },
      applied: (commands, results) => {
        events.applied(commands, results);
        this.#calls.advance();
      },
      failed: error => {
        const { text } = error;
        if (machine.state.description.isAbsent) return this.#host.fail?.(error);
        this.canFollow = false;
        stateChanged({ kind: 'discarded' });
        void this.stopFollowing();
        alarm(
          `this standby can't follow the journal, so its calls fail and it runs no jobs: ${text}`,
        );
      },
    });
  }
}
