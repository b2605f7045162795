// After a lost quorum an operator may recover a new cluster from one member's data (replica/lost-quorum.ts). Members
// that come back with their old data could form a quorum of the old cluster, and both clusters would accept writes.
// So an old member that hears of the recovered cluster abstains from elections, and records that on its disk.
//
// An old cluster that has a leader keeps running, because the recovered one may be a copy made for a test. Then both
// sides warn every minute, and the operator decides (docs/adr/0013).

import { NO_NODE, type NodeId } from '../engine/raft/types.ts';
import type { Introduction, Origin, PeerAddress } from '../engine/wire/introduction.ts';
import type { MembershipVersion } from './address-book.ts';
import type { Context } from './context.ts';
import type { SplitBrainNotice, WaitReason } from './notices.ts';

/** What this node has heard of a recovered cluster. */
interface KnownRecovery {
  readonly origin: Origin;
  /** The member from whose data it was recovered. */
  readonly source: NodeId;
  readonly toldBy: NodeId;
}

const WARN_EVERY_MS = 60_000;
/** A recovered cluster probes its former members several times a second. */
const AWAITED_MS = 5000;
const NEVER = Number.NEGATIVE_INFINITY;

export class RecoveredCluster {
  readonly #node: Context;
  #recovery: KnownRecovery | null = null;
  #abstains = false;
  #isOnDisk = false;
  #leaderSeenAt = NEVER;
  /** When this node last met a member of another cluster with a common history. */
  #otherSeenAt = NEVER;
  #warnedAt = NEVER;
  #awaited = { peer: NO_NODE, at: NEVER };

  constructor(node: Context) {
    this.#node = node;
  }

  /** The origin of the recovered cluster that has replaced this node's cluster; null if none has. */
  get replacedBy(): Origin | null {
    return this.#abstains ? (this.#recovery?.origin ?? null) : null;
  }

  get wait(): WaitReason | null {
    if (this.#recovery === null || !this.#abstains) return null;
    const { source, toldBy } = this.#recovery;
    return { code: 'replaced', source, toldBy, isOnDisk: this.#isOnDisk };
  }

  /** Set if a recovered cluster expects this node but its source is unknown here, which is not enough to abstain. */
  awaitedElsewhere(now: number): WaitReason | null {
    const { peer, at } = this.#awaited;
    return now - at < AWAITED_MS ? { code: 'awaitedElsewhere', peer } : null;
  }

  /** Restores the recovery record from disk: the recovered cluster may be unreachable after this restart. */
  restore(origin: Origin): void {
    this.#recordRecovery(origin, null);
    this.#isOnDisk = true;
  }

  onOtherClusterHandshake(peer: NodeId, theirs: Introduction): void {
    const { origin, isLed } = theirs;
    const membership = this.#node.book.newest;
    const replacesThis = origin !== null && this.#recordRecovery(origin, peer);
    if (!replacesThis && this.#isAwaitedBy(theirs))
      this.#awaited = { peer, at: this.#node.facts.now };
    const source = theirs.members.find(({ birth }) => birth === membership.origin?.birth);
    const isOld = isLed && source !== undefined;
    // This recovered cluster expects the peer to come back empty, but the peer works in another cluster.
    const isSecond = !replacesThis && isLed && isFormerMember(peer, membership);
    if (replacesThis || isOld || isSecond) this.#otherSeenAt = this.#node.facts.now;
    if (isOld) this.#warn({ code: 'oldClusterRuns', source: source.id, peer });
    else if (isSecond)
      this.#warn({ code: origin === null ? 'worksElsewhere' : 'recoveredTwice', peer });
  }

  #isAwaitedBy({ origin, isLed, members }: Introduction): boolean {
    const self = this.#node.settings.id;
    return isLed && origin !== null && members.some(({ id, birth }) => id === self && birth === 0);
  }

  /** Accepts a report of the recovery from a member of the local cluster, unless this node has seen a leader. */
  onMemberHandshake(peer: NodeId, { origin }: Introduction): void {
    const isNews = this.#recovery === null && this.#leaderSeenAt === NEVER;
    if (origin !== null && isNews) this.#recordRecovery(origin, peer);
  }

  /** Decides whether this node abstains, and whether to persist the recovery record. */
  decide(cluster: number): void {
    if (this.#node.facts.leader !== NO_NODE) this.#sawLeader();
    const abstains = this.#isReplaced();
    this.#node.abstain('recovered', abstains);
    this.#abstains = abstains;
    // A process that has seen a leader persists no record, because the recovered cluster may be a copy.
    const isCertain = abstains && this.#leaderSeenAt === NEVER;
    if (isCertain === this.#isOnDisk) return;
    this.#isOnDisk = isCertain;
    const recovery = isCertain ? { ...this.#recovery!.origin, of: cluster } : null;
    this.#node.emit({ kind: 'persistRecovery', recovery });
  }

  #sawLeader(): void {
    this.#leaderSeenAt = this.#node.facts.now;
    // A second-hand report is dropped once the local cluster works.
    if (this.#otherSeenAt === NEVER) this.#recovery = null;
    if (this.#recovery !== null)
      this.#warn({ code: 'recoveredClusterRuns', source: this.#recovery.source });
  }

  /** While the source is connected as a member of the local cluster, only a copy of its data was recovered. */
  #isReplaced(): boolean {
    const { facts, settings } = this.#node;
    if (this.#recovery === null || this.#node.isConnected(this.#recovery.source)) return false;
    return facts.now - this.#leaderSeenAt >= settings.requestTimeoutMs;
  }

  /** Records the recovery, but only if its source is another replica in the local address book. */
  #recordRecovery(origin: Origin, toldBy: NodeId | null): boolean {
    const membership = this.#node.book.newest;
    if (!isNewer(origin, membership.origin)) return false;
    const source = [...membership.members].find(([, { birth }]) => birth === origin.birth)?.[0];
    if (source === undefined || source === this.#node.settings.id) return false;
    this.#recovery = { origin, source, toldBy: toldBy ?? source };
    return true;
  }

  /** Logs the warning at most once a minute, and only while the other cluster is still being met. */
  #warn(notice: SplitBrainNotice): void {
    const { now } = this.#node.facts;
    if (this.#otherSeenAt <= this.#warnedAt || now - this.#warnedAt < WARN_EVERY_MS) return;
    this.#warnedAt = now;
    this.#node.notify(notice);
  }
}

function isFormerMember(
  id: NodeId,
  { origin, wishes: pendingMembers }: MembershipVersion,
): boolean {
  return origin !== null && pendingMembers.get(id)?.birth === 0;
}

/**
 * Whether `theirs` is another recovery than `own`, and not an earlier one of the same replica. The same replica may be
 * recovered more than once; the recovery at the higher index is the later one.
 */
export function isNewer(theirs: Origin, own: Origin | null): boolean {
  return own === null || own.birth !== theirs.birth || own.index < theirs.index;
}

/**
 * The members of the old cluster that have not rejoined. A recovered cluster keeps probing them: it may have moved, and
 * they could elect a leader before they find it.
 */
export function formerMembers({
  origin,
  wishes: pendingMembers,
}: MembershipVersion): PeerAddress[] {
  if (origin === null) return [];
  const awaited = [...pendingMembers].filter(
    ([, { address, birth }]) => birth === 0 && address !== '',
  );
  return awaited.map(([id, { address }]) => ({ id, address }));
}
