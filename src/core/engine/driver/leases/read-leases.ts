// Read leases for every member (docs/adr/0046).
//
// The problem: a linearizable read costs a round trip, although the node nearly always has the rows. A page of ten queries
// pays ten. With a lease, a node knows for a short time that nothing is committed beyond an index of its own.
//
// - `early-start`: A node counts its lease from before it asks for a read index, and on both of its clocks. It uses 90 % of LEASE_MS.
// - `current-holder`: The leader grants a lease with a confirmed read index, and only to a member that has all committed entries.
// - `held-commit`: For LEASE_MS from then, it commits nothing that this member has not acknowledged.
// - `new-leader-wait`: A new leader commits nothing for LEASE_MS after its election, unless it is the only member.
// - `publish-first`: A holder publishes its last index before it acknowledges an entry. A leader publishes its commit index before it
//   announces a commit. A read is local if the node has applied the published index.
//
// The assumption: a holder's clock runs at least 90 % as fast as any leader's, so its lease ends before that leader's wait.
// The clocks need not show the same time.
//
// Why it is safe: by rules `current-holder`, `held-commit` and `publish-first`, the published index covers each commit of
// the lease's term and of earlier terms.
// A confirmed read index shows that a quorum was still in that term after the lease began (§6.4). Any later leader needs a vote
// from that quorum, so it is elected after the lease began, and its wait ends after the lease. That includes a leader that
// has restarted and forgotten its grants, and the target of a transfer. Votes carry no promise, and nothing is stored.
//
// A removed holder acknowledges nothing, so its removal waits for the end of its lease. No lease is granted during a membership
// change, and a leader drops its own when it steps down. So nobody else has a lease once a node is the only member.
//
// Rule `new-leader-wait` holds in every format and with every setting, because a new leader knows neither what its predecessor has granted,
// nor whether the entry with format 14 is committed. Leases begin only with that format, when no member can run 0.13.
//
// The core meets all this as one call, `commitLimit`. A commit that comes later than Raft allows is always safe, so a wrong
// clock can make a read stale, but can't affect a write.

import type { Clock, Timer } from '../../../base/clock.ts';
import type { LeaseView } from '../../raft/extensions/lease-view.ts';
import type { Ready } from '../../raft/io.ts';
import type { Message } from '../../raft/messages.ts';
import type { LogIndex, NodeId, Term } from '../../raft/types.ts';
import { LEASE_MS, type LeaseCell, type LeaseEnd, NO_LEASE } from './lease-cell.ts';
import { LeaseDemand } from './lease-demand.ts';
import { LeaseGrants } from './lease-grants.ts';

/** The first cluster format in which every member obeys rule `new-leader-wait`. */
const LEASES_FORMAT = 14;
const RENEW_MS = LEASE_MS / 2;

/**
 * The extent to which a node uses read leases.
 * - `cautious`: a lease comes with a read barrier, and serves only the reads that directly follow a result.
 * - `full`: it serves all reads, and is renewed while they come.
 * - `none`: the node neither holds nor grants leases.
 */
export type LeaseForm = 'none' | 'cautious' | 'full';

export interface LeaseSettings {
  readonly form: LeaseForm;
  readonly cell: LeaseCell;
}

export interface LeaseCore {
  readonly currentTerm: Term;
  readonly isLeader: boolean;
  readonly leaseView: LeaseView;
}

export interface LeaseHost {
  readonly clock: Clock;
  core(): LeaseCore;
  clusterFormat(): number;
  /** Whether the state may be read. */
  serves(): boolean;
  /** Starts a read that nobody waits for. */
  renew(): void;
  limitRose(): void;
}

/** A request for a read index. */
interface Request {
  readonly read: number;
  readonly term: Term;
  readonly isOfLeader: boolean;
  readonly askedAt: number;
  /** Null if it asks for no lease. */
  readonly end: LeaseEnd | null;
}

/** Requests, renews and publishes this node's read lease, and grants leases while the node leads. */
export class ReadLeases {
  readonly #form: LeaseForm;
  readonly #cell: LeaseCell;
  readonly #host: LeaseHost;
  readonly #demand = new LeaseDemand();
  #newest: Request | null = null;
  #granted: Request | null = null;
  #published: LeaseEnd = NO_LEASE;
  #renewal: Timer | null = null;
  /** The number of each peer's newest request for a lease. */
  readonly #wanted = new Map<NodeId, number>();
  #grants: LeaseGrants | null = null;
  #expiry: Timer | null = null;
  #expiresAt = Number.POSITIVE_INFINITY;

  constructor({ form, cell }: LeaseSettings, host: LeaseHost) {
    this.#form = form;
    this.#cell = cell;
    this.#host = host;
    if (form === 'full') cell.coverFirstReads();
  }

  stop(): void {
    this.#granted = null;
    this.#cell.publishEnd(NO_LEASE);
    this.#renewal?.cancel();
    this.#expiry?.cancel();
  }

  /** Rule `early-start`. Call it before the core gets the request. */
  asking(read: number): void {
    if (!this.#isOn) return;
    const { clock } = this.#host;
    const { currentTerm: term, isLeader: isOfLeader } = this.#host.core();
    const askedAt = clock.now();
    this.#demand.recordUse(this.#cell.takeUse(), askedAt);
    // The leader's own lease delays no commit.
    const end = isOfLeader || this.#demand.wantsLease(askedAt) ? this.#cell.endFromNow() : null;
    this.#newest = { read, term, isOfLeader, askedAt, end };
    if (this.#form !== 'full') return;
    this.#renewal?.cancel();
    this.#renewal = clock.after(RENEW_MS, this.#renew);
  }

  /** Call it with each message that the core gets. */
  received(message: Message): void {
    if (message.kind === 'readIndex' && message.wantsLease)
      this.#wanted.set(message.from, message.read);
    if (message.kind !== 'readIndexReply' || !message.grantsLease) return;
    const request = this.#newest;
    if (message.read === request?.read && message.term === request.term) this.#granted = request;
  }

  /** Call it before any effect of the Ready. Returns its messages with their requests for leases and their grants. */
  prepare({ reads, messages }: Ready): readonly Message[] {
    const request = this.#newest;
    if (request !== null && reads.some(one => one.read === request.read && one.index !== null)) {
      this.#demand.recordRoundTrip(this.#host.clock.now() - request.askedAt);
      if (request.isOfLeader) this.#granted = request;
    }
    // The wait of rule `new-leader-wait` begins with the term's first Ready, so that it overlaps the replication of the first entry.
    if (this.#host.core().isLeader) this.#grantsOfTerm();
    this.publish();
    return messages.some(isOfRead) ? messages.map(this.#withLease) : messages;
  }

  /** Rule `publish-first`. Also call it when serves() may have changed. */
  publish(): void {
    const { currentTerm, isLeader, leaseView } = this.#host.core();
    if (this.#granted?.term !== currentTerm || this.#granted.isOfLeader !== isLeader)
      this.#granted = null;
    const end = this.#granted?.end && this.#host.serves() ? this.#granted.end : NO_LEASE;
    if (end !== NO_LEASE) this.#cell.publishIndex(leaseView.readIndex);
    if (end !== this.#published) this.#cell.publishEnd(end);
    this.#published = end;
  }

  readonly commitLimit = (quorumIndex: LogIndex): LogIndex => {
    const { clock } = this.#host;
    const grants = this.#grantsOfTerm();
    const now = clock.now();
    const { index, until } = grants.limit(quorumIndex, now);
    if (until !== this.#expiresAt) {
      this.#expiry?.cancel();
      this.#expiry = index < quorumIndex ? clock.after(until - now, this.#expired) : null;
      this.#expiresAt = until;
    }
    return index;
  };

  get #isOn(): boolean {
    return this.#form !== 'none' && this.#host.clusterFormat() >= LEASES_FORMAT;
  }

  #grantsOfTerm(): LeaseGrants {
    const { currentTerm, leaseView } = this.#host.core();
    if (this.#grants?.term !== currentTerm)
      this.#grants = new LeaseGrants(leaseView, currentTerm, this.#host.clock.now());
    return this.#grants;
  }

  readonly #withLease = (message: Message): Message => {
    if (message.kind === 'readIndex' && message.read === this.#newest?.read)
      return this.#newest.end === null ? message : { ...message, wantsLease: true };
    if (message.kind !== 'readIndexReply' || this.#wanted.get(message.to) !== message.read)
      return message;
    const { currentTerm, isLeader } = this.#host.core();
    const isConfirmed = isLeader && message.term === currentTerm && message.index >= 0;
    const isGranted =
      isConfirmed && this.#isOn && this.#grantsOfTerm().grant(message.to, this.#host.clock.now());
    return isGranted ? { ...message, grantsLease: true } : message;
  };

  readonly #renew = (): void => {
    const now = this.#host.clock.now();
    this.#demand.recordUse(this.#cell.takeUse(), now);
    if (this.#demand.wantsRenewal(now) && this.#host.serves()) this.#host.renew();
  };

  readonly #expired = (): void => {
    this.#expiresAt = Number.POSITIVE_INFINITY;
    this.#host.limitRose();
  };
}

function isOfRead({ kind }: Message): boolean {
  return kind === 'readIndex' || kind === 'readIndexReply';
}
