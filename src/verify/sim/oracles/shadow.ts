// The reference model of the whole cluster: each term's leader, every durable vote, and the committed log. It sees
// every step, message and completed log write, so a violation is reported when it happens, not when its effect shows.
// The cost per step is constant, because logs are compared by hash (shadow-log.ts).

import type { Input } from '../../../core/engine/raft/io.ts';
import type { Message } from '../../../core/engine/raft/messages.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type {
  Configuration,
  Entry,
  LogIndex,
  NodeId,
  Term,
} from '../../../core/engine/raft/types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { Judge } from './judge.ts';
import { NodeShadow } from './node-shadow.ts';
import { describe, hasVote, isEnough, isQuorum } from './quorums.ts';
import { ShadowLog } from './shadow-log.ts';
import { SpecChecker } from './spec-checker.ts';
import { VoteChecker } from './vote-checker.ts';
import type { LeaderCommit, WatchableCore } from './watched.ts';

export class Shadow {
  readonly judge: Judge;
  /** Hashes of the committed log; grows, never changes. */
  readonly committed = new ShadowLog();
  /** The term that each of its entries was committed in, which may be later than its own. */
  readonly #committedIn: Term[] = [0];
  readonly spec: SpecChecker;
  readonly #votes: VoteChecker;
  /** Configurations that were ever in a log. */
  #configs: { index: LogIndex; term: Term; config: Configuration }[] = [];
  elections = 0;
  readonly #leaders = new Map<Term, NodeId>();
  /** The last heartbeat round that the leader of each term has sent. */
  readonly #rounds = new Map<Term, number>();
  /** Terms that a candidate began. */
  readonly #begun = new Set<Term>();
  /** Durable votes: term to voter to candidate. */
  readonly #durableVotes = new Map<Term, Map<NodeId, NodeId>>();
  /** The one hash that a log may have up to (index, term). */
  readonly #chains = new Map<number, number>();
  readonly #nodes = new Map<NodeId, NodeShadow>();
  // Counters for the checks of every step, kept as fields because this is the simulator's hot loop.
  #steps = 0;
  #leaderSteps = 0;
  #entries = 0;
  #acknowledgements = 0;

  constructor(judge: Judge) {
    this.judge = judge;
    this.spec = new SpecChecker(judge);
    this.#votes = new VoteChecker(judge);
  }

  node(id: NodeId): NodeShadow {
    let node = this.#nodes.get(id);
    if (node === undefined) {
      node = new NodeShadow(id, this);
      this.#nodes.set(id, node);
    }
    return node;
  }

  get nodes(): Iterable<NodeShadow> {
    return this.#nodes.values();
  }

  /** How often each of the invariants in this file was checked. */
  get checks(): Record<string, number> {
    return {
      'A-02': this.#steps,
      'A-14': this.#steps,
      'A-08': this.#leaderSteps,
      'A-09': this.#entries,
      'A-27': this.#acknowledgements,
      'A-29': this.#acknowledgements,
      echo: this.#acknowledgements,
      spec: this.spec.steps,
    };
  }

  get commitIndex(): LogIndex {
    return this.committed.lastIndex;
  }

  // -------------------------------------------------------------------------- the log

  /** the same index and term, the same log. */
  noteChain(node: NodeId, term: Term, index: LogIndex, hash: number): void {
    const key = term * 2 ** 28 + index;
    const known = this.#chains.get(key);
    if (known === undefined) this.#chains.set(key, hash);
    else if (known !== hash) {
      const text = `the logs of node ${node} and of another agree in ${index}/${term}`;
      this.judge.fail('A-09', node, `${text} (index/term) but differ at or before that entry`);
    }
    this.#entries += 1;
  }

  /** A first entry that was lost before it was committed has bootstrapped nothing, so the next one may differ. */
  #forgetLostFounding(): void {
    const areEmpty = [...this.nodes].every(({ handed }) => handed.lastIndex === 0);
    if (areEmpty && this.commitIndex === 0) this.#chains.clear();
  }

  /** this node says that its log up to `index` is committed. */
  noteCommit(node: NodeShadow, to: LogIndex): void {
    const { committed } = this;
    const log = node.handed;
    const known = Math.min(to, committed.lastIndex);
    const theirs = log.chainAt(known);
    const ours = committed.chainAt(known);
    const agrees = theirs === undefined || ours === undefined || theirs === ours;
    this.judge.check('A-11', node.id, agrees, () => {
      const text = `node ${node.id} considers entry ${known} of term ${log.termAt(known)} committed`;
      return `${text}, where one of term ${committed.termAt(known)} was committed before`;
    });
    for (let index = committed.lastIndex + 1; index <= to; index++) {
      const term = log.termAt(index);
      const hash = log.chainAt(index);
      if (term === undefined || hash === undefined) {
        this.judge.fail('A-14', node.id, `node ${node.id} commits ${index}, beyond its log`);
        return;
      }
      committed.push(term, hash);
      this.#committedIn.push(node.term);
    }
  }

  // -------------------------------------------------------------------------- steps

  /** Checks one step of a core. The core is queried only where the event does not suffice. */
  step(event: TraceEvent, input: Input, core: WatchableCore): void {
    const { was, now, node: id } = event;
    const node = this.node(id);
    const { judge } = this;
    this.#steps += 1;
    if (input.kind === 'tick') {
      node.ticksSilent += 1;
      node.ticksSinceLeader += 1 + (input.missed ?? 0);
    }
    // A tick that changes nothing needs no new checks.
    if (now === was && input.kind === 'tick' && now.role !== 'leader') return;
    if (now.term < was.term || now.term < node.term) {
      const before = Math.max(was.term, node.term);
      judge.fail('A-02', id, `node ${id} went from term ${before} back to ${now.term}`);
    }
    if (now.term > was.term) this.#termRose(event);
    if (input.kind === 'found') this.#forgetLostFounding();
    if (now.stableIndex >= node.firstInFlight) {
      const text = `node ${id} takes entry ${now.stableIndex} for durable`;
      judge.fail(
        'A-27',
        id,
        `${text}, while ${node.firstInFlight} and later entries are still being written`,
      );
    }
    node.term = now.term;
    node.commitIndex = now.commitIndex;
    node.isLeader = now.role === 'leader';
    if (now.appliedIndex > now.commitIndex || now.commitIndex > now.last.index) {
      const places = `applied ${now.appliedIndex}, committed ${now.commitIndex}`;
      judge.fail('A-14', id, `node ${id}: ${places}, last ${now.last.index}`);
    }
    if (now.role === 'leader') this.#checkLeader(node, event, core);
    if (input.kind === 'receive') this.#votes.received(node, event, input.message, core);
    if (event.halt !== null || node.lostUpTo > 0) this.#checkLoss(node, event, input);
    this.spec.step(event, input, core);
  }

  /**
   * Checks that a node halts exactly when a leader reports an acknowledged entry that is missing from its in-memory
   * log.
   */
  #checkLoss(node: NodeShadow, { was, halt }: TraceEvent, input: Input): void {
    const m = input.kind === 'receive' && input.message.kind === 'append' ? input.message : null;
    const told = m !== null && m.term === was.term && m.acknowledged > was.last.index;
    this.judge.check('loss', node.id, !told || halt !== null, () => {
      const text = `node ${node.id} is told by ${m?.from} that it acknowledged entry ${m?.acknowledged}`;
      return `${text}, has entries only up to ${was.last.index}, but does not halt`;
    });
    if (halt === null) return;
    if (!node.halted) this.judge.mark('lossDetected');
    node.halted = true;
    const lost = node.lostUpTo > 0 && halt.kind !== 'twoLeaders';
    this.judge.check('loss', node.id, lost, () => {
      return `node ${node.id} halts with ${halt.kind}, although it has lost nothing`;
    });
  }

  /** only a real candidacy starts a term; a pre-vote does not. */
  #termRose({ node, was, now, input, rules }: TraceEvent): void {
    // The bootstrap term has no candidate.
    if (now.role === 'candidate' || input === 'found') this.#begun.add(now.term);
    const asked = was.role === 'preCandidate' || rules.some(({ rule }) => rule === '§9.6');
    if (now.role === 'candidate' && input === 'tick' && !asked) this.judge.mark('ranUnasked');
    this.judge.check('A-07', node, this.#begun.has(now.term), () => {
      return `node ${node} is in term ${now.term}, in which nobody ever ran for leader`;
    });
  }

  #checkLeader(node: NodeShadow, event: TraceEvent, core: WatchableCore): void {
    const { judge } = this;
    const { was, now } = event;
    if (was.role !== 'leader') this.#elected(node, now.term, core.report().config);
    if (this.committed.lastTerm > now.term) this.#deposed(event);
    if (event.input === 'receive readIndex') this.#checkShortRead(event, core);
    if (was.role === 'leader' && was.term === now.term) {
      this.#leaderSteps += 1;
      if (now.last.index < was.last.index) {
        const lost = `lost entries ${now.last.index + 1} and on`;
        judge.fail('A-08', node.id, `leader ${node.id} of term ${now.term} ${lost}`);
      }
    }
  }

  /** A-22: only a quorum confirms a read. Stale answers of a minority are too rare to rely on the clients' history. */
  #checkShortRead({ node, from, rules }: TraceEvent, core: WatchableCore): void {
    const { config, pendingReads } = core.report();
    if (pendingReads > 0 || rules.some(({ rule }) => rule === '§6.4.1')) return;
    this.judge.check('A-22', node, isQuorum(config, [node, from]), () => {
      return `leader ${node} answers a read of ${from} at once, although they are no quorum of ${describe(config)}`;
    });
  }

  /** a deposed leader serves no read under its lease. */
  #deposed({ node, now, rules }: TraceEvent): void {
    const { lastTerm } = this.committed;
    const usesLease = rules.some(({ rule }) => rule === '§6.4.1');
    this.judge.check('A-26', node, !usesLease, () => {
      const text = `leader ${node} of term ${now.term} answers a read under its lease`;
      return `${text}, after an entry of term ${lastTerm} was committed`;
    });
  }

  /** Checks that a leader's new commit index is safe. Called after the Ready with those entries was seen. */
  leaderCommitted(node: NodeShadow, { term, index, config }: LeaderCommit): void {
    const { judge } = this;
    const own = node.handed.termAt(index);
    judge.check('A-16', node.id, own === term, () => {
      return `leader ${node.id} of term ${term} counts replicas of entry ${index} of term ${own}`;
    });
    const hash = node.handed.chainAt(index);
    const holders: NodeId[] = [];
    for (const other of this.#nodes.values()) {
      if (other.durable.chainAt(index) === hash) holders.push(other.id);
      else if (other.durable.base > index) holders.push(other.id);
    }
    if (!isQuorum(config, holders))
      holders.push(...this.#lostHolders(config, holders, index, hash));
    this.#countsVoters(node, config, holders, `commits entry ${index}`);
    judge.check('A-10', node.id, isQuorum(config, holders), () => {
      const text = `leader ${node.id} commits entry ${index} of term ${term}`;
      return `${text}; durable only on ${holders.join(', ') || 'no node'} of ${describe(config)}`;
    });
  }

  /**
   * The nodes whose disk lost the entry after it was durable, which a leader can't tell from their acks. They count only
   * if no quorum can be formed without a node that still has it.
   */
  #lostHolders(
    config: Configuration,
    holders: NodeId[],
    index: LogIndex,
    hash: number | undefined,
  ): NodeId[] {
    const others = [...new Set([...config.voters, ...config.outgoing])].filter(
      id => !holders.includes(id),
    );
    if (hash === undefined || isQuorum(config, others)) return [];
    return others.filter(id => this.#nodes.get(id)?.beforeLoss?.chainAt(index) === hash);
  }

  /** learners, non-members and removed nodes may hold entries or vote, but never count towards a quorum. */
  #countsVoters(node: NodeShadow, config: Configuration, nodes: NodeId[], does: string): void {
    const others = nodes.filter(id => !hasVote(config, id));
    if (others.length === 0) return;
    const holds = isQuorum(config, nodes) || !isEnough(config, nodes);
    this.judge.check('A-20', node.id, holds, () => {
      return `node ${node.id} ${does} of ${describe(config)} by counting ${others}, who have no vote`;
    });
  }

  #elected(node: NodeShadow, term: Term, config: Configuration): void {
    const { judge } = this;
    this.elections += 1;
    const other = this.#leaders.get(term);
    judge.check('A-01', node.id, other === undefined || other === node.id, () => {
      return `nodes ${other} and ${node.id} both lead term ${term}`;
    });
    this.#leaders.set(term, node.id);
    const voters = [...(this.#durableVotes.get(term) ?? [])]
      .filter(([, candidate]) => candidate === node.id)
      .map(([voter]) => voter);
    this.#countsVoters(node, config, voters, `leads term ${term}`);
    judge.check('A-05', node.id, isQuorum(config, voters), () => {
      const text = `node ${node.id} leads term ${term} of ${describe(config)}`;
      return `${text} with the durable votes of ${voters.join(', ') || 'nobody'}`;
    });
    // A leader of an old term that comes late need not have what later terms committed.
    const last = this.#committedIn.findLastIndex(at => at < term);
    const theirs = node.handed.chainAt(last);
    const complete = theirs === this.committed.chainAt(last) || node.handed.base > last;
    judge.check('A-11', node.id, complete, () => {
      return `node ${node.id} leads term ${term} without the committed entry ${last}`;
    });
  }

  // -------------------------------------------------------------------------- durability

  voteDurable(voter: NodeId, term: Term, candidate: NodeId): void {
    if (candidate === NO_NODE) return;
    let votes = this.#durableVotes.get(term);
    if (votes === undefined) {
      votes = new Map();
      this.#durableVotes.set(term, votes);
    }
    const before = votes.get(voter);
    this.judge.check('A-03', voter, before === undefined || before === candidate, () => {
      return `node ${voter} voted for ${before} and for ${candidate} in term ${term}`;
    });
    votes.set(voter, candidate);
  }

  /** A wiped node may vote twice in a term: the fault that wipes it must ensure that no candidate can win by that. */
  forgetVotes(voter: NodeId): void {
    for (const votes of this.#durableVotes.values()) votes.delete(voter);
  }

  /** Checks that the votes and acks in a message are already durable on its sender. */
  sent(m: Message): void {
    this.spec.sent(m);
    if (m.kind === 'append' || m.kind === 'snapshot') {
      if (m.round > this.#roundOf(m.term)) this.#rounds.set(m.term, m.round);
      return;
    }
    if (m.kind === 'voteReply') {
      if (!m.granted || m.preVote) return;
      // A durable later term is enough, because the node can never vote in this term again. The message then counts as
      // the vote.
      const isPast = this.node(m.from).vote.term > m.term;
      if (isPast) this.voteDurable(m.from, m.term, m.to);
      const durable = this.#durableVotes.get(m.term)?.get(m.from);
      this.judge.check('A-04', m.from, durable === m.to, () => {
        return `node ${m.from} sends ${m.to} its vote in term ${m.term} before it is durable`;
      });
    } else if (m.kind === 'appendAccepted') {
      const node = this.node(m.from);
      const { syncFailed } = node;
      this.#acknowledgements += 1;
      this.#checkEcho(m);
      // Entries that a newer leader replaced before they were written were in the log at every vote this node has cast
      // since, so the ack to the older leader is harmless.
      const isReplaced = node.vote.term > m.term;
      const isMissing = m.match > node.durable.lastIndex && !node.wasDurable(m.match, m.term);
      if (isMissing && !isReplaced) {
        const text = `node ${m.from} tells ${m.to} that it holds entry ${m.match}`;
        const end = `but its durable log ends at ${node.durable.lastIndex}`;
        this.judge.fail('A-27', m.from, `${text}, ${end}`);
      }
      if (syncFailed) {
        const text = `node ${m.from} acknowledges entry ${m.match} after a sync failed`;
        this.judge.fail('A-29', m.from, text);
      }
    } else if (m.kind === 'appendRejected' || m.kind === 'snapshotReply') this.#checkEcho(m);
  }

  #roundOf(term: Term): number {
    return this.#rounds.get(term) ?? 0;
  }

  /** A heartbeat round confirms leadership. Echoed in another term, it would confirm reads that must not be served. */
  #checkEcho({ from, to, term, round }: Message & { readonly round: number }): void {
    if (round <= this.#roundOf(term)) return;
    const text = `node ${from} confirms round ${round} to ${to} in term ${term}`;
    this.judge.fail('echo', from, `${text}, whose leader began ${this.#roundOf(term)}`);
  }

  // -------------------------------------------------------------------------- configurations

  noteConfig({ index, term, config }: Entry): void {
    if (config === null || this.#configs.some(c => c.index === index && c.term === term)) return;
    this.#configs.push({ index, term, config });
    this.judge.mark(config.outgoing.length > 0 ? 'jointConfiguration' : 'configuration');
  }

  /** The newest committed configuration, and those beyond the commit that may yet be in force. */
  liveConfigurations(founding: Configuration): Configuration[] {
    const { committed } = this;
    let newest: { index: LogIndex; config: Configuration } = { index: 0, config: founding };
    for (const { index, term, config } of this.#configs) {
      if (index > newest.index && committed.termAt(index) === term) newest = { index, config };
    }
    const beyond = this.#configs.filter(({ index }) => index > committed.lastIndex);
    return [newest.config, ...beyond.map(({ config }) => config)];
  }
}
