// A node without data probes its peers, and collects the facts for its start-up decision (start/empty.ts). It may have
// voted with a disk that is now lost, so it has no links, and neither votes nor acknowledges.

import type { NodeId } from '../engine/raft/types.ts';
import type { Introduction, KnownMember } from '../engine/wire/introduction.ts';
import { Application } from './application.ts';
import type { Context } from './context.ts';
import { encodeEmptyNodeStatus } from './empty-node-status.ts';
import type { Goal, SilentPeer, WaitReason } from './notices.ts';
import { Restore } from './restore.ts';
import { membersAmong } from './start/empty.ts';
import { planStart, type StartPlan } from './start/plan.ts';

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
  readonly #startedAt: number;
  /** Null without automatic membership. */
  readonly #application: Application | null;
  readonly #answers = new Map<NodeId, Introduction>();
  readonly #problems = new Map<NodeId, Pick<SilentPeer, 'problem' | 'isOtherCluster'>>();

  /** @param lacksState The node has its log and has voted, so it must not bootstrap. */
  constructor(node: Context, lacksState: boolean) {
    this.#node = node;
    this.#startedAt = node.facts.now;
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

  /** This node's part of its handshake. */
  get introduction(): Pick<Introduction, 'members' | 'card'> {
    const members = this.initialMembers;
    const restore = this.restore.status;
    const status = this.#application?.status;
    if (members.length === 0 || restore === undefined)
      return { members, ...(status && { card: encodeEmptyNodeStatus(status) }) };
    const card = encodeEmptyNodeStatus({ ...status, restore });
    return { members, card };
  }

  tick(): void {
    this.probeAll();
    this.tickMs = Math.min(1.5 * this.tickMs, PROBE_MS_MAX);
  }

  probeAll(): void {
    for (const peer of this.#node.settings.peers) this.#node.probe(peer);
    // The leader has to hear the application, and the new list may leave the leader out.
    if (this.#application !== null)
      for (const member of membersAmong(this.#answers)[0]?.members ?? []) this.#node.probe(member);
    const { lookup } = this.restore;
    if (lookup?.kind === 'found') for (const voter of lookup.undeclared) this.#node.probe(voter);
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

  get plan(): StartPlan {
    return planStart({
      directory: 'empty',
      settings: this.#node.settings,
      goal: this.#goal,
      answers: this.#answers,
      problems: this.#problems,
      isListOutdated: this.#application?.isOutdated,
      lookup: this.restore.lookup,
      waitedMs: this.#node.facts.now - this.#startedAt,
    });
  }

  get wait(): WaitReason {
    const { plan } = this;
    if (plan.action === 'wait') return plan.reason;
    const { lookup } = this.restore;
    const founder = this.#node.settings.id;
    if (lookup?.kind === 'found') return { code: 'restoring', founder, backup: lookup.name };
    return { code: 'awaitingBootstrap', founder };
  }
}
