// Routes calls to the leader while the instance is a guest, and to its own replica otherwise. Both share one transport.

import { listsReplica, type MembershipVersion } from '../../../members/address-book.ts';
import type { InstanceStatus } from '../../../members/instances/status.ts';
import { type LogIndex, NO_NODE, type NodeId, type Term } from '../../../raft/types.ts';
import type { DriverEvents } from '../../../replica/driver/driver-types.ts';
import { type NodeReport, Replica, type ReplicaParts } from '../../../replica/replica.ts';
import { ELECTION_MS } from '../../../replica/settings.ts';
import { type KeptState, type StateView, viewOf } from '../kept-state.ts';
import { Guest } from './guest.ts';
import { GuestCalls } from './guest-calls.ts';
import { GuestServer } from './guest-server.ts';
import type { GuestMessage } from './messages.ts';
import type { Caller } from './requests.ts';
import { SharedLinks } from './shared-links.ts';

export interface RouterHost {
  readonly events: DriverEvents;
  card(): InstanceStatus;
  leaderChanged(leader: NodeId, term: Term): void;
  pageChanged(): void;
  needsState(): void;
}

export class Router {
  readonly replica: Replica;
  readonly guestServer: GuestServer;
  readonly #host: RouterHost;
  readonly #own: Pick<InstanceStatus, 'id' | 'birth'>;
  readonly #view: StateView;
  readonly #links: SharedLinks;
  readonly #guest: Guest;
  readonly #calls: GuestCalls;
  readonly #hasState = (): boolean => this.#view.founded !== 0;
  #lastReported = { leader: NO_NODE, term: 0 };
  /**
   * The index of the first applied membership that lists this incarnation. Kept after a removal: the state stays
   * complete.
   */
  #admission: LogIndex = 0;
  #hasStopped = false;

  constructor(parts: ReplicaParts, state: KeptState, host: RouterHost) {
    const {
      clock,
      requestTimeoutMs,
      driver: { raft, tickMs },
    } = parts;
    this.#host = host;
    this.#own = host.card();
    this.#view = viewOf(state);
    this.#links = this.#createLinks(parts);
    this.replica = new Replica(
      { ...parts, transport: this.#links },
      this.#view,
      this.#driverEvents(),
    );
    const common = { clock, state, links: this.#links, driver: this.replica.driver };
    const silentMs = 2 * Math.max(raft.electionTicks * tickMs, ELECTION_MS);
    const limits = { requestTimeoutMs, entryBytesMax: raft.entryBytesMax };
    this.guestServer = new GuestServer({
      ...common,
      page: () => this.page,
      founded: () => this.#view.founded,
    });
    this.#guest = new Guest({ ...common, silentMs, pageChanged: () => this.#pageChanged() });
    this.#calls = new GuestCalls({
      ...common,
      ...limits,
      guest: this.#guest,
      birth: this.#own.birth,
      hasState: this.#hasState,
    });
  }

  get isGuest(): boolean {
    return this.#guest.isServed;
  }

  /** The index at which this replica was added; earlier entries are replayed history. 0 until that entry is applied. */
  get admission(): LogIndex {
    if (this.#admission !== 0) return this.#admission;
    const page = this.replica.membership.committedVersion();
    return listsReplica(page, this.#own.id, this.#own.birth) ? page.index : 0;
  }

  /** Whether the replica's first snapshot has replaced the state that the instance had. */
  get hasRestored(): boolean {
    return this.#hasState();
  }

  /**
   * The highest index exposed to callers as a guest. The first snapshot may be older than the guest's own writes and
   * the locks that it holds.
   */
  get exposedIndex(): LogIndex {
    return Math.max(this.#guest.index, this.#calls.exposedIndex);
  }

  /**
   * The target for calls. On a guest, its read() waits only for the lock and schedule tables, not for the whole state.
   */
  get caller(): Caller {
    return this.#calls.caller;
  }

  get leader(): NodeId {
    return (this.isGuest ? this.#guest : this.replica.driver).leader;
  }

  get term(): Term {
    return (this.isGuest ? this.#guest : this.replica.driver).term;
  }

  get founded(): LogIndex {
    return (this.isGuest ? this.#guest : this.#view).founded;
  }

  /** The newest committed configuration. */
  get page(): MembershipVersion {
    return this.#newerOf(this.replica.membership.committedVersion());
  }

  get newestPage(): MembershipVersion {
    return this.#newerOf(this.replica.membership.newestVersion());
  }

  /** Guests count as learners: any of them may become one. */
  report(): NodeReport {
    const report = this.#withCalls(this.replica.report());
    const { page, leader, term: currentTerm } = this;
    const { config } = page.index > report.raft.configIndex ? page : report.raft;
    const learners = [...new Set([...config.learners, ...page.guests.keys()])];
    const raft = { ...report.raft, config: { ...config, learners } };
    if (!this.isGuest) return { ...report, raft };
    return { ...report, raft: { ...raft, leader, currentTerm }, isComing: false, isBehind: false };
  }

  tick(): void {
    this.#admission = this.admission;
    this.guestServer.tick();
    this.#guest.sendHeartbeat();
    this.#advance();
  }

  #withCalls(report: NodeReport): NodeReport {
    const { proposals, reads } = this.#calls.pending;
    const pendingProposals = report.pendingProposals + proposals;
    return { ...report, pendingProposals, pendingReads: report.pendingReads + reads };
  }

  /** While it catches up, a former guest knows a newer membership than its log has. */
  #newerOf(own: MembershipVersion): MembershipVersion {
    const heard = this.#guest.page;
    return heard !== null && heard.index > own.index ? heard : own;
  }

  #pageChanged(): void {
    this.#links.redial();
    this.#host.pageChanged();
  }

  #createLinks({ transport, clock }: ReplicaParts): SharedLinks {
    return new SharedLinks(transport, {
      clock,
      card: this.#host.card,
      page: () => this.page,
      hasState: this.#hasState,
      received: (from, guestMessage, data) => this.#received(from, guestMessage, data),
      connected: peer => this.#connected(peer),
      unreachable: peer => this.#calls.linkLost(peer),
    });
  }

  #connected(peer: NodeId): void {
    this.guestServer.connected(peer);
    this.#guest.sendHeartbeat();
    this.#advance();
  }

  #received(from: NodeId, guestMessage: GuestMessage, data: Uint8Array): void {
    if (this.#hasStopped) return;
    switch (guestMessage.kind) {
      case 'here':
        return this.guestServer.heartbeat(from, guestMessage);
      case 'call':
        return this.guestServer.call(from, guestMessage, data);
      case 'applied':
      case 'failed':
        return this.#calls.answer(guestMessage, data);
      case 'tooLarge':
        return this.#host.needsState();
      case 'news':
        this.#guest.update(from, guestMessage);
        return this.#advance();
      case 'tables':
        this.#guest.tables(guestMessage, data);
        return this.#advance();
    }
  }

  #advance(): void {
    if (this.#hasStopped) return;
    this.#reportLeader();
    this.#calls.advance();
  }

  #reportLeader(): void {
    const { leader, term } = this;
    if (
      leader === this.#lastReported.leader &&
      (leader === NO_NODE || term === this.#lastReported.term)
    )
      return;
    this.#lastReported = { leader, term };
    if (leader !== NO_NODE) this.#calls.leaderChanged(leader);
    this.#host.leaderChanged(leader, term);
  }

  #driverEvents(): DriverEvents {
    const { events } = this.#host;
    return {
      ...events,
      leaderChanged: () => this.#reportLeader(),
      configApplied: entry => {
        this.#admission = this.admission;
        events.configApplied?.(entry);
      },
      restored: meta => {
        this.#admission = this.admission;
        events.restored?.(meta);
      },
      stopped: error => {
        this.#hasStopped = true;
        events.stopped?.(error);
        this.#calls.stop();
      },
    };
  }
}
