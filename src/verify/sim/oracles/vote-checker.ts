// Checks how messages change votes and terms. A vote goes only to a candidate with an up-to-date log. A node
// with a live leader ignores other terms, and does not vote while that leader may hold a lease.

import type { Message, VoteRequest } from '../../../core/engine/raft/messages.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type { Configuration, NodeId } from '../../../core/engine/raft/types.ts';
import type { Judge } from './judge.ts';
import type { NodeShadow } from './node-shadow.ts';
import { hasVote } from './quorums.ts';
import type { WatchableCore } from './watched.ts';

export class VoteChecker {
  readonly #judge: Judge;

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  /** Checks the effect of a received message on its receiver. */
  received(node: NodeShadow, event: TraceEvent, m: Message, core: WatchableCore): void {
    const { was, now } = event;
    if (m.kind === 'append' || m.kind === 'snapshot') {
      if (m.term === now.term) {
        node.ticksSilent = 0;
        node.ticksSinceLeader = 0;
      }
      return;
    }
    if (m.kind === 'voteRequest' && !m.preVote && now.votedFor === m.from) {
      const isNew = was.votedFor !== m.from || was.term < now.term;
      if (isNew) this.#voted(node, event, m);
    }
    if (m.term > was.term) this.#newerTerm(node, event, m, core);
  }

  /** the candidate's log must not be behind that of the voter. A-26: nor does the vote break a lease. */
  #voted(
    voter: NodeShadow,
    { node, now }: TraceEvent,
    { from, last, transfer }: VoteRequest,
  ): void {
    const { ticksSinceLeader, leaseTicks } = voter;
    this.#judge.check('A-26', node, transfer || ticksSinceLeader >= leaseTicks, () => {
      return `node ${node} votes for ${from}, ${ticksSinceLeader} ticks after it heard a leader`;
    });
    const own = now.last;
    const isBehind = last.term < own.term || (last.term === own.term && last.index < own.index);
    this.#judge.check('A-06', node, !isBehind, () => {
      const theirs = `${from}, whose log ends at ${last.index}/${last.term}`;
      return `node ${node} votes for ${theirs}; its own ends at ${own.index}/${own.term}`;
    });
  }

  /** a node that hears a leader takes no newer term from anybody else. */
  #newerTerm(node: NodeShadow, event: TraceEvent, m: Message, core: WatchableCore): void {
    const { was, now } = event;
    if (node.electionTicks === 0 || !disturbs(m)) return;
    const leads = was.role === 'leader';
    const hears = leads || (was.leader !== 0 && node.ticksSilent < node.electionTicks);
    if (!hears) return;
    const isOutsider = !isMember(core.report().config, m.from);
    if (isOutsider) this.#judge.mark('outsiderHeard');
    // A leader must accept a higher term in replies from its own followers.
    if (m.kind !== 'voteRequest' && !(leads && isOutsider)) return;
    this.#judge.check('A-21', node.id, now.term === was.term, () => {
      const who = leads ? 'which leads' : `which hears leader ${was.leader}`;
      const what = `${m.kind} of ${isOutsider ? 'outsider' : 'node'} ${m.from}`;
      return `node ${node.id}, ${who}, goes to term ${now.term} for the ${what}`;
    });
  }
}

/** Whether a message could disrupt a leader. A vote request that follows a leadership transfer does not count. */
function disturbs(m: Message): boolean {
  switch (m.kind) {
    case 'voteRequest':
      return !m.transfer;
    case 'voteReply':
    case 'appendAccepted':
    case 'appendRejected':
    case 'snapshotReply':
      return true;
    default:
      return false;
  }
}

function isMember(config: Configuration, id: NodeId): boolean {
  return hasVote(config, id) || config.learners.includes(id) || config.learnersNext.includes(id);
}
