// The peers' presence as the transport reports it, and the peers that a leader finds absent. These are hints: they may be
// false or late, and decide only who has to wait (docs/adr/0041).

import { every, type Timer } from '../../base/clock.ts';
import { isMember, membersOf, quorumHolds } from '../raft/quorum.ts';
import { type Configuration, NO_NODE, type NodeId } from '../raft/types.ts';
import type { Presence } from '../wire/transport.ts';
import type { Absence, AbsentPeers, LoopOptions, RaftCore } from './driver-types.ts';

/** The time that each peer gets to answer a new leader, or to connect again after it has closed its connection. */
const GRACE_HEARTBEATS = 2;
/** The wait for a new connection has this many timers, so that a busy event loop gets enough turns for a handshake. */
const RECONNECT_STEPS = 8;

interface PresenceHost {
  /** A count of ticks that leaves out the pauses of this process. */
  tick(): number;
  /** A peer that has closed its connection has not opened a new one in time. */
  stayedClosed(peer: NodeId): void;
}

/** Tracks which peers are connected, and which ones a leader finds absent. */
export class PeerPresence {
  /** False until the first hint. With a transport that gives none, only timers act. */
  isReported = false;
  readonly #core: RaftCore;
  readonly #options: LoopOptions;
  readonly #host: PresenceHost;
  readonly #lost = new Map<NodeId, Exclude<Presence, 'connected'>>();
  /** A timer for each peer that is `closed`. */
  readonly #closed = new Map<NodeId, Timer>();
  /** For each peer that is `gone` without a refusal, the tick at which it closed. Its event loop may only be blocked. */
  readonly #closedTicks = new Map<NodeId, number>();
  /** The members that have sent nothing since this node became the leader. */
  #unheard = new Set<NodeId>();
  #electedTick = 0;
  /** The last tick at which this node led, or heard its leader. */
  #ledTick = 0;
  #wasLeader = false;

  constructor(core: RaftCore, options: LoopOptions, host: PresenceHost) {
    this.#core = core;
    this.#options = options;
    this.#host = host;
  }

  /** Whether this node has lost its connections to a quorum, which may then elect a leader without a timeout. */
  get isCutOff(): boolean {
    return this.#lost.size > 0 && !quorumHolds(this.#membership, id => !this.#lost.has(id));
  }

  get #membership(): Configuration {
    return this.#core.membership ?? this.#core.report().config;
  }

  set(peer: NodeId, presence: Presence, closedTick?: number): void {
    this.isReported = true;
    for (const id of this.#lost.keys()) {
      if (isMember(this.#membership, id)) continue;
      this.#lost.delete(id);
      this.#closedTicks.delete(id);
    }
    if (closedTick === undefined) this.#closedTicks.delete(peer);
    else this.#closedTicks.set(peer, closedTick);
    if (presence === 'connected') this.#lost.delete(peer);
    else this.#lost.set(peer, presence);
    this.#endWait(peer);
    if (presence === 'closed') this.#waitForReconnect(peer);
    this.#announce();
  }

  stop(): void {
    for (const peer of this.#closed.keys()) this.#endWait(peer);
  }

  heardFrom(peer: NodeId): void {
    if (peer === this.#core.leader) this.#ledTick = this.#host.tick();
    if (this.#isComplete) return;
    const wasGone = this.#lost.get(peer) === 'gone';
    if (wasGone) this.#lost.set(peer, 'disconnected');
    if (this.#unheard.delete(peer) || wasGone) this.#announce();
  }

  leaderChanged(): void {
    if (!this.isReported) return;
    const { isLeader, leader } = this.#core;
    if (this.#wasLeader || (!isLeader && leader !== NO_NODE)) this.#ledTick = this.#host.tick();
    this.#wasLeader = isLeader;
    this.#electedTick = this.#host.tick();
    this.#unheard = new Set(isLeader ? membersOf(this.#membership) : []);
    this.#unheard.delete(leader);
    this.#announce();
  }

  /** Call this periodically. */
  sweep(): void {
    if (!this.#isComplete && this.#core.isLeader) this.#announce();
  }

  #waitForReconnect(peer: NodeId): void {
    const { clock, raft, tickMs } = this.#options;
    const stepMs = (GRACE_HEARTBEATS * raft.heartbeatTicks * tickMs) / RECONNECT_STEPS;
    const closedTick = this.#host.tick();
    let steps = 0;
    const timer = every(clock, stepMs, () => {
      if (++steps < RECONNECT_STEPS) return;
      this.set(peer, 'gone', closedTick);
      this.#host.stayedClosed(peer);
    });
    this.#closed.set(peer, timer);
  }

  #endWait(peer: NodeId): void {
    this.#closed.get(peer)?.cancel();
    this.#closed.delete(peer);
  }

  get #isComplete(): boolean {
    return this.#lost.size === 0 && this.#unheard.size === 0;
  }

  #announce(): void {
    this.#options.events?.presenceChanged?.(this.#absent());
  }

  #absent(): AbsentPeers {
    const absent = new Map<NodeId, Absence>();
    if (!this.#core.isLeader || this.isCutOff) return absent;
    const { raft, tickMs } = this.#options;
    const tick = this.#host.tick();
    if (tick - this.#electedTick >= GRACE_HEARTBEATS * raft.heartbeatTicks)
      for (const id of this.#unheard)
        absent.set(id, { isGone: false, ms: (tick - this.#ledTick) * tickMs });
    for (const [id, presence] of this.#lost) {
      const closedTick = this.#closedTicks.get(id) ?? -Infinity;
      if (presence === 'gone') absent.set(id, { isGone: true, ms: (tick - closedTick) * tickMs });
    }
    return absent;
  }
}
