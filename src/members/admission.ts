// A node without data probes its peers before it does anything else. It may have voted with a disk that is now lost, so
// it has no links, and neither votes nor acknowledges. It bootstraps a cluster only when every initial member is empty.
// A majority is not enough: two wiped members would start a second history while the third, which holds the data, is
// down.

import type { NodeId } from '../raft/types.ts';
import type { Introduction, KnownMember } from '../wire/introduction.ts';
import { Application } from './application.ts';
import { type Context, idsOf } from './context.ts';
import { encodeEmptyNodeStatus } from './empty-node-status.ts';
import type { Goal, SilentPeer, WaitReason } from './notices.ts';
import { type EmptyPeers, Restore } from './restore.ts';

/** Probes are frequent at first, because all initial members start at about the same time. */
const PROBE_FIRST_MS = 25;
const PROBE_MS_MAX = 1000;

export class Admission {
  tickMs = PROBE_FIRST_MS;
  /** The first answer from a member of some cluster. */
  firstSeen: Introduction | null = null;
  readonly restore: Restore;
  readonly #node: Context;
  readonly #goal: Goal;
  /** Null without automatic membership. */
  readonly #application: Application | null;
  readonly #answers = new Map<NodeId, Introduction>();
  readonly #problems = new Map<NodeId, Pick<SilentPeer, 'problem' | 'isOtherCluster'>>();

  /** @param lacksState The node has its log and has voted, so it must not bootstrap. */
  constructor(node: Context, lacksState: boolean) {
    this.#node = node;
    this.restore = new Restore(node);
    const { declares } = node.settings;
    this.#application = declares === undefined || lacksState ? null : new Application(declares);
    if (lacksState) this.#goal = 'regainState';
    else this.#goal = node.settings.join ? 'join' : 'bootstrap';
  }

  /** The initial members; empty for a node that never bootstraps. */
  get initialMembers(): KnownMember[] {
    const { peers } = this.#node.settings;
    return this.#goal === 'bootstrap' ? peers.map(peer => ({ ...peer, birth: 0 })) : [];
  }

  /**
   * This node's part of its handshake. Release 0.3 ignores the card and would bootstrap an empty cluster, so
   * a node that does not agree to one repeats a member: that release then sees a list that differs from its own.
   */
  get introduction(): Pick<Introduction, 'members' | 'card'> {
    const members = this.initialMembers;
    const restore = this.restore.status;
    const status = this.#application?.status;
    if (members.length === 0 || restore === undefined)
      return { members, ...(status && { card: encodeEmptyNodeStatus(status) }) };
    const card = encodeEmptyNodeStatus({ ...status, restore });
    return { members: [...members, members[0]!], card };
  }

  /** The answers of nodes that belong to a cluster, the newest configuration first. */
  get members(): Introduction[] {
    const members = [...this.#answers.values()].filter(({ cluster }) => cluster !== 0);
    return members.sort((a, b) => b.index - a.index);
  }

  tick(): void {
    this.probeAll();
    this.tickMs = Math.min(1.5 * this.tickMs, PROBE_MS_MAX);
  }

  probeAll(): void {
    for (const peer of this.#node.settings.peers) this.#node.probe(peer);
    // The leader has to hear the application, and the new list may leave the leader out.
    if (this.#application !== null)
      for (const member of this.members[0]?.members ?? []) this.#node.probe(member);
  }

  /** Asks the empty peers again, for a decision that must not rest on earlier answers. */
  refreshAnswers(): void {
    for (const [peer, { cluster }] of this.#answers) if (cluster === 0) this.#answers.delete(peer);
    this.probeAll();
  }

  recordAnswer(peer: NodeId, theirs: Introduction): void {
    if (peer === this.#node.settings.id) return;
    if (theirs.cluster !== 0) this.firstSeen ??= theirs;
    this.#application?.recordAnswer(theirs);
    this.#answers.set(peer, theirs);
    this.#problems.delete(peer);
  }

  /** The peer does not answer at its address. Its earlier answer no longer counts: it may have data by now. */
  recordFailure(peer: NodeId, problem: string | NodeId, isOtherCluster = false): void {
    this.#answers.delete(peer);
    this.#problems.set(peer, { problem, ...(isOtherCluster && { isOtherCluster }) });
  }

  /** The other initial members, once all of them are empty and list the same members; otherwise null. */
  emptyPeers(): EmptyPeers | null {
    const { id: self } = this.#node.settings;
    const others = idsOf(this.initialMembers).filter(id => id !== self);
    if (this.#goal !== 'bootstrap' || !others.every(id => this.#agrees(id))) return null;
    return others.map(id => ({ id, ...this.#answers.get(id)! }));
  }

  /** Whether this node is the one that creates the cluster. */
  get isFounder(): boolean {
    return this.#lowestInitialId === this.#node.settings.id;
  }

  get #lowestInitialId(): NodeId {
    return Math.min(...idsOf(this.initialMembers));
  }

  #agrees(founder: NodeId): boolean {
    const theirs = this.#answers.get(founder);
    return theirs !== undefined && theirs.cluster === 0 && this.#isSameList(theirs);
  }

  #isSameList({ members }: Introduction): boolean {
    const initialMembers = idsOf(this.initialMembers);
    return (
      new Set(idsOf(members)).size === initialMembers.length &&
      members.every(({ id }) => initialMembers.includes(id))
    );
  }

  // -------------------------------------------------------------------------- why the node waits

  get wait(): WaitReason {
    return this.#waitForCluster() ?? this.#waitForAnswers() ?? this.#waitAmongEmptyNodes();
  }

  #waitForCluster(): WaitReason | null {
    const { returns } = this.#node.settings;
    // A node that has just joined knows no members yet.
    const member = this.members.find(({ members }) => members.length > 0);
    if (member === undefined) return null;
    const members = idsOf(member.members);
    if (this.#isExpectedBy(member)) return { code: 'expected', members };
    if (!this.#wasMemberOf(member)) return this.#waitToBeAdded(members);
    if (!returns && this.#hasQuorumAnswered(member)) return { code: 'notReplaced', members };
    return { code: 'dataGone', members, returns };
  }

  #waitToBeAdded(members: readonly NodeId[]): WaitReason {
    if (this.#application === null) return { code: 'notAdded', members };
    return { code: 'notAdmitted', members, isOutdated: this.#application.isOutdated };
  }

  /** A node that asks to rejoin is also recognised by its address. */
  #rejoinsAs({ address }: KnownMember): boolean {
    const { id, peers, returns } = this.#node.settings;
    return returns && peers.some(peer => peer.id === id && peer.address === address);
  }

  #isExpectedBy({ members }: Introduction): boolean {
    const { id } = this.#node.settings;
    return members.some(known => known.birth === 0 && (known.id === id || this.#rejoinsAs(known)));
  }

  #wasMemberOf({ members }: Introduction): boolean {
    if (idsOf(members).includes(this.#node.settings.id)) return true;
    return this.#goal === 'bootstrap' && members.some(known => this.#rejoinsAs(known));
  }

  #hasQuorumAnswered({ cluster, members }: Introduction): boolean {
    return 2 * this.members.filter(other => other.cluster === cluster).length > members.length;
  }

  #waitForAnswers(): WaitReason | null {
    const { settings } = this.#node;
    const peers = settings.peers
      .filter(({ id }) => id !== settings.id && !this.#answers.has(id))
      .map(peer => ({ ...peer, problem: null, ...this.#problems.get(peer.id) }));
    return peers.length === 0 ? null : { code: 'noAnswer', peers, goal: this.#goal };
  }

  #waitAmongEmptyNodes(): WaitReason {
    if (this.#goal === 'regainState') return { code: 'allStatesLost' };
    if (this.#goal === 'join') return { code: 'noCluster' };
    const own = idsOf(this.initialMembers);
    for (const [peer, theirs] of this.#answers) {
      if (!own.includes(peer) || this.#isSameList(theirs)) continue;
      if (theirs.cluster !== 0) return { code: 'joinedWithoutState', peer };
      const listed = [...new Set(idsOf(theirs.members))];
      return { code: 'differentInitialMembers', peer, theirs: listed, own };
    }
    const peers = this.emptyPeers();
    const forBackup = peers === null ? null : this.restore.wait(peers);
    if (forBackup !== null) return forBackup;
    return { code: 'awaitingBootstrap', founder: this.#lowestInitialId };
  }
}
