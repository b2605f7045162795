// Keeps instances on one state although their programs may differ (docs/adr/0039). They compare their states in rounds:
// when one joins, when one leaves, and regularly. Each round keeps one state (decision.ts), and every other one is
// replaced. Each step looks at the table afresh, so a lost command, a new leader or a rebuilt state needs no special
// case.

import type { Timer } from '../../../core/base/clock.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import { supports } from '../../../core/members/features.ts';
import type { LogIndex, NodeId } from '../../../core/raft/types.ts';
import { NO_NODE } from '../../../core/raft/types.ts';
import { IGNORING_SINK } from '../../../core/replica/driver/driver-types.ts';
import { UNRESTRICTED } from '../../../core/replica/driver/service.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { internalCommandData } from '../../node/machine/envelope.ts';
import { missingMachineError } from '../../node/machine/no-machine.ts';
import { firstReply, isRefusal, tookEffect } from '../../node/machine/reply.ts';
import type { Incarnation } from '../incarnation.ts';
import type { CallRoute, RoutePolicy } from './call-router.ts';
import { Answered } from './decision.ts';
import type { AgreementHost, SendCommand } from './host.ts';
import { Replacement } from './replacement.ts';
import { Rounds } from './rounds.ts';
import { StateRecord } from './state-record.ts';
import type { AgreementCommand } from './table.ts';
import { differsText, lossText } from './texts.ts';

const STEP_MS = 50;
const DRAIN_MS = 1000;
const REPEAT_MS = 1000;
/**
 * A member that has differed lets another answer its commands for this long, so that it differs in no further answer.
 */
const FORWARD_MS = 600_000;
/** A leaving member waits this long for a leader. */
const LEADERLESS_MS = 2000;
/** A replacement that takes longer is a problem. */
const SLOW_MS = 3000;

interface Leave {
  /** The first round that can have all answers of this member follows this index. Null while it still answers. */
  after: LogIndex | null;
  ledAt: number;
  readonly until: number;
  done: (() => void) | null;
  handedOverAt?: number;
  /** Set once the instance is about to end. */
  drainsUntil?: number;
}

export class Agreement implements RoutePolicy {
  readonly record: StateRecord;
  readonly #host: AgreementHost;
  readonly #rounds: Rounds;
  readonly #sent = new Map<AgreementCommand['do'], { readonly key: string; readonly at: number }>();
  #timer: Timer | null = null;
  #isStopped = false;
  /** The replica that has been compared since it joined, or had nothing to compare. */
  #compared: Incarnation | null = null;
  #replacement: Replacement | null = null;
  #leave: Leave | null = null;
  /** The last commands whose result, and whose refusal, this state has given to a caller. */
  #answeredAt = { result: 0, refusal: 0 };
  #difference: {
    readonly round: LogIndex;
    readonly what: string;
    readonly at: number;
    readonly isRepeated: boolean;
  } | null = null;
  /** The first and the highest index that a step has seen since this replica became a member. */
  #seen: { readonly incarnation: Incarnation; readonly first: LogIndex; index: LogIndex } | null =
    null;
  #savedFor = '';
  #hasSeenDifference = false;

  constructor(host: AgreementHost) {
    this.#host = host;
    this.record = new StateRecord({
      ...host,
      scans: host.isRunning,
      changed: () => this.#stepAfter(0),
    });
    this.#rounds = new Rounds(host, this.record, this.#send);
    host.machine.tables.agreement = this.record;
  }

  get problems(): LocalProblem[] {
    const { losses, decidedAt } = this.record.table;
    const [replacement, difference] = [this.#replacement, this.#difference];
    const isSlow =
      replacement !== null && this.#host.clock.now() - replacement.startedAt >= SLOW_MS;
    const hasOthers = !this.#host.isMember() || this.#hasPeers;
    const isRepeated = difference?.isRepeated && difference.round === decidedAt && hasOthers;
    const repeated =
      isRepeated &&
      `This replica differs in ${difference.what} again and again, and takes the others' state each time.`;
    return [
      ...localProblem('STATE_DIFFERS', isSlow ? replacement.problem : repeated),
      ...localProblem('ANSWERS_DIFFERED', losses.length > 0 && lossText(losses)),
    ];
  }

  get holdReason(): string {
    if (this.#replacement !== null) return 'it is taking the state of the other replicas';
    return this.#leave === null
      ? 'its state is being compared with that of the other replicas'
      : 'it is stopping';
  }

  /** A member that must get a vote, because only a leader can give its state to the others. */
  get neededVoter(): NodeId | undefined {
    const { voters } = this.#host.incarnation().membership.config;
    const sources = this.#replacement?.sources ?? [];
    return sources.find(node => voters.includes(node)) ?? sources[0];
  }

  route(isCommand: boolean): CallRoute {
    const { clock, machine, settings, incarnation } = this.#host;
    const isWrong = this.#replacement !== null || this.record.wrongAt !== 0;
    if (!isCommand) return isWrong && !this.#isDispensable ? 'hold' : 'local';
    if (isWrong && !this.#isDispensable) return 'hold';
    if (this.#leave?.drainsUntil !== undefined) return 'hold';
    if (this.#compared !== incarnation() && this.#awaitsComparison) return 'hold';
    const { answerer, holders } = this.record.table;
    if (this.isRetiring) {
      // The answerer may not know yet that it is outvoted.
      const isReady = this.#hasLastRound && answerer !== null && holders.includes(answerer.node);
      return (isReady && this.#nextHop) || 'hold';
    }
    if (answerer === null || answerer.node === settings.id) return 'local';
    // Programs of one version promise the same results, so the caller can take those of either.
    const isOtherCode =
      answerer.version === machine.version && answerer.code !== machine.state.codeChecksum;
    const hasDiffered = this.#difference !== null && clock.now() - this.#difference.at < FORWARD_MS;
    return ((isOtherCode || hasDiffered) && this.#nextHop) || 'local';
  }

  answered(index: LogIndex, reply: Uint8Array): void {
    const first = firstReply(reply);
    if (tookEffect(first)) this.#answeredAt.result = index;
    else if (isRefusal(first)) this.#answeredAt.refusal = index;
  }

  /** Calls `done` when a member that stays has the state which this one has answered from, or after `withinMs`. */
  handOver(withinMs: number, done: () => void): void {
    const now = this.#host.clock.now();
    this.#leave = { after: null, ledAt: now, until: now + withinMs, done };
    this.step();
  }

  /** Whether this member is leaving, and others can answer in its place. */
  get isRetiring(): boolean {
    return this.#leave !== null && this.#hasPeers;
  }

  /** Whether a leader that began to leave alone must keep its place, because its successor has only just joined. */
  get delaysLeave(): boolean {
    const leave = this.#leave;
    if (leave?.done !== null || this.#replacement !== null) return false;
    return this.#host.clock.now() < leave.until && !this.#mayLeave(leave);
  }

  /** Whether this state is wrong, and a member that stays has the right one. It must not become the checkpoint. */
  get isSuperseded(): boolean {
    return (
      this.record.wrongAt !== 0 &&
      this.#leave?.handedOverAt !== undefined &&
      this.#replacement?.isSecured === true &&
      !this.#host.incarnation().isOnlyVoter
    );
  }

  /** Takes no more commands. Returns false while the journal may get one that the last checkpoint would lack. */
  drain(): boolean {
    const { clock, incarnation } = this.#host;
    const { router, replica } = incarnation();
    if (this.#leave === null || router === null || !replica.driver.isLeader) return true;
    this.#leave.drainsUntil ??= clock.now() + DRAIN_MS;
    return router.commandsInFlight === 0 || clock.now() >= this.#leave.drainsUntil;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Called at each tick of the instance, and when the record has changed. */
  step(): void {
    const { store, incarnation, isRunning, isMember } = this.#host;
    if (this.#isStopped) return;
    if (isRunning() && this.#isCurrent()) {
      this.#noteFindings();
      if (isMember() && this.#isSupported) this.#stepAsMember();
      else if (store?.standby?.caller && this.record.wrongAt !== 0) this.#send({ do: 'fetch' });
    }
    if (isRunning()) incarnation().router?.advance();
    if (this.#leave?.done) this.#stepLeave(this.#leave);
    const isInRound = this.record.table.round !== null && isMember();
    if (isInRound || this.#replacement !== null || this.#leave?.done) this.#stepAfter(STEP_MS);
  }

  #stepAfter(ms: number): void {
    this.#timer?.cancel();
    if (!this.#isStopped) this.#timer = this.#host.clock.after(ms, () => this.step());
  }

  /** False while a member's state is rebuilt after a crash of apply(), because the table is then an earlier one too. */
  #isCurrent(): boolean {
    const { machine, isMember } = this.#host;
    const [incarnation, { index }] = [this.#host.incarnation(), machine.applied];
    if (!machine.isSettled || (this.#seen?.incarnation === incarnation && index < this.#seen.index))
      return false;
    if (this.#seen?.incarnation === incarnation) this.#seen.index = index;
    else if (isMember()) this.#seen = { incarnation, first: index, index };
    return true;
  }

  #noteFindings(): void {
    const { clock, machine, incarnation, warn, fail } = this.#host;
    const { outvoted, wrongAt, keptAt } = this.record;
    if (wrongAt !== 0 && machine.state.description.isAbsent) return fail(missingMachineError());
    if (wrongAt !== 0) this.#replacement ??= new Replacement(this.#host, this.record, this.#send);
    else if (this.#replacement !== null) {
      // A later round may also have found the state equal, or have kept it.
      if (this.#replacement.isSecured) this.#answeredAt = { result: 0, refusal: 0 };
      this.#replacement = null;
      incarnation().replica.control.restrict(UNRESTRICTED);
    }
    const last = this.#difference;
    if (outvoted !== null && outvoted.round !== last?.round) {
      if (last === null || clock.now() - last.at >= FORWARD_MS) warn(differsText(outvoted.what));
      this.#difference = { ...outvoted, at: clock.now(), isRepeated: last?.round === keptAt };
    }
  }

  #stepAsMember(): void {
    const { machine, settings, incarnation, fail } = this.#host;
    const { table, missed } = this.record;
    const [replacement, leave, { id: node }] = [this.#replacement, this.#leave, settings];
    const { router, replica, presentMembers } = incarnation();
    if (router === null) return;
    // Until its types are known, the others could accept a command that it lacks after they have handed over to it.
    if (
      replacement === null &&
      leave === null &&
      !machine.tables.types.has(node, machine.state.description.types)
    )
      return this.#stepAfter(STEP_MS);
    // Only the leader is linked to every member. A round without the holders would keep an outvoted state.
    const hasNoSource = replacement?.sources.length === 0 && replica.driver.isLeader;
    if (missed !== null && hasNoSource && this.problems.length > 0) return fail(missed.error);
    if (leave !== null && this.#hasPeers && router.commandsInFlight === 0)
      leave.after ??= machine.applied.index;
    if (!this.#hasPeers && leave !== null) leave.after = null;
    if (this.#compared !== incarnation() && !this.#awaitsComparison) {
      this.#compared = incarnation();
      // The rounds now judge whatever this process has replayed as a standby.
      if (this.#isSupported && incarnation().admittedAt > incarnation().firstIndex)
        machine.divergenceCheck?.replay.forget();
    }
    replacement?.step(this.#answered !== Answered.NOTHING, !this.#isDispensable);
    if (
      replacement === null &&
      table.decidedAt > 0 &&
      table.round === null &&
      presentMembers.length > 0 &&
      !table.holders.includes(node)
    )
      this.#send({ do: 'holds', round: table.decidedAt, node });
    const needsLastRound = leave !== null && leave.after !== null && !this.#hasLastRound;
    // After an upgrade, the first round starts the checksum of results that the journal needs.
    const needsFirstRound = this.#compared !== incarnation() || !this.record.isStarted;
    const isNeeded = hasNoSource || needsLastRound || needsFirstRound;
    // Another member answers in its place from that round on, so the round must have all its answers.
    const isLeaving = (leave?.after ?? Number.POSITIVE_INFINITY) < (table.round?.index ?? 0);
    this.#rounds.step({ answered: this.#answered, isLeaving }, isNeeded);
    this.#hasSeenDifference ||= table.differences > 0;
    if (replica.driver.isLeader && replacement === null) this.#saveKeptState();
  }

  /** A standby waits for this checkpoint, and the last one may be of a leader that was outvoted. */
  #saveKeptState(): void {
    const { machine, store, incarnation } = this.#host;
    const [{ fetchedAt }, { firstIndex, term }] = [this.record.table, incarnation()];
    const reason = `${firstIndex} ${term} ${fetchedAt}`;
    // From an entry of this term on, the checkpoint replaces all those of the previous leader.
    if (reason === this.#savedFor || machine.applied.term !== term) return;
    this.#savedFor = reason;
    if (fetchedAt > firstIndex || this.#hasSeenDifference) void store?.checkpoints.saveSoon();
  }

  #stepLeave(leave: Leave): void {
    const { clock, store, settings, incarnation } = this.#host;
    if (incarnation().leader !== NO_NODE) leave.ledAt = clock.now();
    const isDone = this.#mayLeave(leave);
    if (!isDone && clock.now() < Math.min(leave.until, leave.ledAt + LEADERLESS_MS)) return;
    // The others report the loss, because only outvoted states are left.
    if (!isDone && this.#replacement === null && this.record.table.differences > 0)
      void store?.checkpoints.saveOwnAside(settings.id);
    const { done } = leave;
    leave.done = null;
    done!();
  }

  #mayLeave(leave: Leave): boolean {
    const { clock, incarnation, isMember } = this.#host;
    if (!isMember() || !this.#hasPeers) return true;
    if (!this.#hasLastRound || !this.#isHandedOver) return false;
    leave.handedOverAt ??= clock.now();
    // The removal cuts the links on which the answers to forwarded calls travel.
    const awaitsAnswers = incarnation().router!.hasBacklog && typeof this.route(true) === 'number';
    return !awaitsAnswers || clock.now() - leave.handedOverAt >= DRAIN_MS;
  }

  /** The answerer, or the leader if both it and this member are learners; NO_NODE if it can't be reached. */
  get #nextHop(): NodeId {
    const incarnation = this.#host.incarnation();
    const { node = NO_NODE } = this.record.table.answerer ?? {};
    if (!this.#isPresent(node)) return NO_NODE;
    return [node, incarnation.leader].find(one => incarnation.isLinkedTo(one)) ?? NO_NODE;
  }

  get #isSupported(): boolean {
    return supports(this.#host.incarnation().formats, 'agreement');
  }

  /** Whether this replica has members to compare with. */
  get #hasPeers(): boolean {
    const { router, presentMembers } = this.#host.incarnation();
    return router !== null && this.#isSupported && presentMembers.length > 0;
  }

  /** A new member answers no command before it is known to start from the state of the others. */
  get #awaitsComparison(): boolean {
    const { incarnation, isMember } = this.#host;
    const { admittedAt, firstIndex } = incarnation();
    if (!this.#isSupported) return false;
    if (!isMember()) return true;

    const seen = this.#seen;
    const isCompared =
      seen?.incarnation === incarnation() && this.record.table.decidedAt > seen.first;
    return admittedAt > firstIndex && !isCompared;
  }

  get #hasLastRound(): boolean {
    const { decidedAt, leaving } = this.record.table;
    return (
      decidedAt > (this.#leave?.after ?? decidedAt) && leaving.includes(this.#host.settings.id)
    );
  }

  /** Whether this member is leaving, and one that stays has the right state. */
  get #isDispensable(): boolean {
    const { holders, leaving } = this.record.table;
    return (
      this.#hasLastRound && holders.some(node => !leaving.includes(node) && this.#isPresent(node))
    );
  }

  /** If all members are leaving, any of them may save the last checkpoint. */
  get #isHandedOver(): boolean {
    const { holders } = this.record.table;
    if (this.record.wrongAt !== 0)
      return this.#replacement?.isSecured === true && this.#isDispensable;
    return (
      this.#isDispensable ||
      this.#host.incarnation().presentMembers.every(node => holders.includes(node))
    );
  }

  get #answered(): number {
    const { keptAt } = this.record;
    if (this.#answeredAt.result > keptAt) return Answered.RESULT;
    return this.#answeredAt.refusal > keptAt ? Answered.REFUSAL : Answered.NOTHING;
  }

  #isPresent(node: NodeId): boolean {
    return this.#host.incarnation().presentMembers.includes(node);
  }

  readonly #send: SendCommand = order => {
    const { clock, store, incarnation } = this.#host;
    const { driver } = incarnation().replica;
    const { round, decidedAt } = this.record.table;
    const sent = {
      key: `${round?.index} ${decidedAt} ${driver.term} ${driver.leader}`,
      at: clock.now(),
    };
    const last = this.#sent.get(order.do);
    if (last?.key === sent.key && sent.at - last.at < REPEAT_MS) return;
    this.#sent.set(order.do, sent);
    const caller = store?.standby?.caller ?? (driver.leader === NO_NODE ? null : driver);
    caller?.propose(internalCommandData({ kind: 'agree', order }), IGNORING_SINK, REPEAT_MS);
  };
}
