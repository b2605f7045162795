// Carries out standing.ts on a node with a fixed id. It polls the other nodes' statuses while this one has a fault, and
// does nothing otherwise.

import { type Clock, pause, type Timer } from '../../../../core/base/clock.ts';
import { KontikiError, messageOf } from '../../../../core/base/errors.ts';
import type { LocalProblem, ReceivedStatus } from '../../../../core/base/member-status.ts';
import { stallText, UNRESTRICTED } from '../../../../core/engine/driver/service.ts';
import { type LogIndex, NO_NODE, type NodeId } from '../../../../core/engine/raft/types.ts';
import type { NodeReplica, ServiceControl } from '../../../../core/replica/replica.ts';
import { localProblem } from '../../../../shared/health/problems.ts';
import { internalCommandData } from '../../formats/envelope.ts';
import { awaitsRepair, isSuspect } from '../../tables/comparison-table.ts';
import { type Fault, isNeeded, type Standing, type StandingFacts, standingOf } from './standing.ts';
import type { Verdict } from './verdict.ts';

export const POLL_MS = 550;
/** A status that is older shows nothing about a node's service. A stall counts longer, because the node may have stopped for it. */
const FRESH_MS = 3 * POLL_MS;
const STALL_KNOWN_MS = 10 * POLL_MS;
/** An action needs this many polls in a row, which gives the other nodes time to learn of the fault. */
const POLLS_TO_ACT = 3;
/** A node that stalls again waits this many times as long as its last copy took. */
const COPY_PAUSE_FACTOR = 3;
const SET_ASIDE_RETRY_MS = 30_000;

export interface FaultHandlerParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly replica: NodeReplica;
  readonly control: ServiceControl;
  readonly verdict: Verdict;
  /** Publishes the local status, and asks for those of the others. The local one is first. */
  statuses(): readonly ReceivedStatus[];
  /** Saves the state that a repair is about to replace. */
  setAside(): Promise<void>;
  outvotedError(index: LogIndex): KontikiError;
  /** Called when the node leaves service, and with null when it returns. */
  serviceChanged(refusal: string | null): void;
  failed(text: string): void;
}

interface Stall {
  readonly error: KontikiError;
  readonly index: LogIndex;
  readonly isOutdated: boolean;
}

export class FaultHandler {
  /** The reason why the node serves no calls; null if it does. */
  refusal: string | null = null;
  givesCopies = true;
  readonly #keptRunning = Promise.withResolvers<void>();
  /** Resolves when the node has stalled, and has had time to decide whether it stops. */
  readonly keptRunning = this.#keptRunning.promise;
  readonly #parts: FaultHandlerParts;
  #stall: Stall | null = null;
  #timer: Timer | null = null;
  #isRunning = false;
  #hasStarted = false;
  #polls = 0;
  #last: { readonly action: Standing['action']; readonly polls: number } = {
    action: 'none',
    polls: 0,
  };
  /** The highest commit index of any node at the previous poll. */
  #committed: LogIndex = 0;
  /** The repair or suspension for which the state is being set aside, or has been. */
  #aside: {
    readonly index: LogIndex;
    isSaved: boolean;
    failure?: { text: string; at: number };
  } | null = null;
  /** Made at the first poll of a suspension, because it quotes a command that the log may soon compact. */
  #outvoted: { readonly index: LogIndex; readonly error: KontikiError } | null = null;
  #fetchingSince: number | null = null;
  #nextCopyAt = 0;
  /** See StandingFacts. It outlasts a copy after which the node stalls again at once. */
  #wasNeeded = false;
  #restoredAt = 0;

  constructor(parts: FaultHandlerParts) {
    this.#parts = parts;
  }

  get problems(): LocalProblem[] {
    return [
      ...localProblem('MACHINE_STALLED', this.#stall?.error.message),
      ...localProblem('STATE_UNSAVABLE', this.#aside?.failure?.text),
    ];
  }

  begin(): void {
    this.#isRunning = true;
    this.check();
  }

  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
  }

  stalled(stall: Stall): void {
    if (this.#parts.clock.now() - this.#restoredAt > STALL_KNOWN_MS) this.#wasNeeded = false;
    this.#stall = stall;
    this.#setRefusal(stallText(stall.error));
    this.check();
  }

  /** Called when another node's snapshot has replaced the state. */
  restored(): void {
    const now = this.#parts.clock.now();
    this.#nextCopyAt = now + COPY_PAUSE_FACTOR * (now - (this.#fetchingSince ?? now));
    this.#restoredAt = now;
    this.#stall = null;
    this.#reset();
  }

  /** Begins to poll if the node has a fault. Called within the driver's turn, so the work is left to a timer. */
  check(): void {
    if (this.#isRunning && this.#timer === null && this.#fault !== 'none')
      this.#timer = this.#parts.clock.after(0, () => this.#poll());
  }

  /** Resolves when a fault that is known now has taken effect. */
  async settled(): Promise<void> {
    const { clock, replica } = this.#parts;
    if (this.#timer !== null) await pause(clock, 0);
    // An outvoted node starts only if it is needed or is being repaired.
    for (let polls = 0; polls < 3 * POLLS_TO_ACT && this.#fault === 'resultDiffers'; polls++) {
      await pause(clock, POLL_MS);
      if (!this.#isRunning) throw await replica.driver.closed;
    }
    this.#hasStarted = true;
  }

  get #fault(): Fault {
    if (this.#stall !== null) return this.#stall.isOutdated ? 'outdated' : 'cannotApply';
    const { id, verdict } = this.#parts;
    const { table } = verdict;
    if (!isSuspect(table, id) || !verdict.isTableCurrent) return 'none';
    if (awaitsRepair(table, id)) return 'awaitsRepair';
    return this.#suspendedAt === undefined ? 'stateDiffers' : 'resultDiffers';
  }

  get #suspendedAt(): LogIndex | undefined {
    const { id, verdict } = this.#parts;
    return verdict.table.suspended.find(({ node }) => node === id)?.index;
  }

  #reset(): void {
    this.#last = { action: 'none', polls: 0 };
    this.#fetchingSince = null;
    this.#aside = null;
    this.givesCopies = true;
    this.#setRefusal(null);
  }

  #poll(): void {
    const { clock, control, replica } = this.#parts;
    const fault = this.#fault;
    this.#timer = fault === 'none' ? null : clock.after(POLL_MS, () => this.#poll());
    // Also after the fault, so that the others learn of its end.
    const [own, ...others] = this.#parts.statuses();
    if (fault === 'none') {
      control.restrict(UNRESTRICTED);
      return this.#reset();
    }
    const index = this.#suspendedAt;
    if (index !== undefined && index !== this.#outvoted?.index)
      this.#outvoted = { index, error: this.#parts.outvotedError(index) };
    if (own === undefined) return;
    const facts = this.#facts(fault, others);
    const standing = standingOf(facts);
    // A node that replays the log passes through faults that have long been repaired.
    const isCurrent =
      this.#stall !== null ||
      this.#fetchingSince !== null ||
      own.status.appliedIndex >= this.#committed;
    this.#committed = Math.max(...[own, ...others].map(({ status }) => status.commitIndex));
    const polls = standing.action === this.#last.action ? this.#last.polls + 1 : 1;
    this.#last = { action: standing.action, polls };
    const action = polls >= POLLS_TO_ACT && isCurrent ? standing.action : 'none';
    if (fault === 'cannotApply' && (action === 'fetch' || isNeeded(facts))) this.#wasNeeded = true;
    const error = action === 'stop' ? this.#stopError() : null;
    if (error !== null) return control.fail(error);
    if (this.#stall !== null && ++this.#polls > 2 * POLLS_TO_ACT) this.#keptRunning.resolve();
    this.#enforce(standing, facts, action === 'fetch' && this.#mayFetch());
    // An idle leader has no snapshot that is ahead of this node.
    if (this.#fetchingSince !== null && own.status.commitIndex === own.status.appliedIndex)
      control.announce(internalCommandData({ kind: 'mark' })).catch(() => {});
    // The core would choose its successor by the log alone.
    const successor = facts.intact.find(node => facts.config.voters.includes(node));
    if (replica.driver.isLeader && successor !== undefined)
      replica.driver.transferLeadership(successor, { ready() {}, failed() {} });
  }

  #enforce(
    { serves, givesCopies }: Standing,
    { fault, leader }: StandingFacts,
    fetches: boolean,
  ): void {
    const { clock, control } = this.#parts;
    this.#fetchingSince = fetches ? (this.#fetchingSince ?? clock.now()) : null;
    this.givesCopies = givesCopies;
    if (this.#stall === null) {
      const why =
        fault === 'awaitsRepair'
          ? 'a repair is replacing its state'
          : `most nodes answered the command at index ${this.#suspendedAt} differently`;
      this.#setRefusal(serves ? null : why);
    }
    control.restrict({
      refusal: this.refusal,
      isQuarantined: !givesCopies,
      copyFrom: fetches ? leader : NO_NODE,
    });
  }

  #facts(fault: Fault, others: readonly ReceivedStatus[]): StandingFacts {
    const { id, replica, verdict } = this.#parts;
    const { raft, links } = replica.report();
    const { table } = verdict;
    // A node that needs a snapshot from this one could never take over.
    const needed = Math.max(this.#stall?.index ?? this.#suspendedAt ?? 1, raft.compacted.index);
    // The table of a stalled node is out of date.
    const isWrong = (one: ReceivedStatus) =>
      isSuspect(table, one.status.id) && (this.#stall === null || reports(one, 'STATE_DIFFERS'));
    const isConnected = (peer: NodeId) =>
      links.some(link => link.id === peer && link.state === 'connected');
    const intact = others
      .filter(one => isApplying(one) && !isWrong(one))
      .filter(({ status }) => isConnected(status.id) && status.appliedIndex >= needed);
    const stalled = others.filter(
      one => one.ageMs < STALL_KNOWN_MS && reports(one, 'MACHINE_STALLED'),
    );
    const ids = (list: readonly ReceivedStatus[]) => list.map(({ status }) => status.id);
    return {
      id,
      fault,
      config: raft.config,
      leader: raft.leader,
      wasNeeded: this.#wasNeeded,
      intact: ids(intact),
      stalled: ids(stalled),
    };
  }

  /** Null while an outvoted state is being set aside: the leader's snapshot may replace it at the next start. */
  #stopError(): KontikiError | null {
    if (this.#stall !== null) return this.#stall.error;
    const { index, error } = this.#outvoted!;
    if (!this.#hasStarted) return new KontikiError('STORAGE_LOST', 'not-applied', error.text);
    return this.#isSetAside(index) ? error : null;
  }

  /** A repair deletes nothing, so it waits until the local state is set aside. */
  #mayFetch(): boolean {
    const { clock, verdict } = this.#parts;
    if (this.#stall !== null) return clock.now() >= this.#nextCopyAt;
    return this.#isSetAside(verdict.table.repair!.index);
  }

  #isSetAside(index: LogIndex): boolean {
    const { clock, setAside, failed } = this.#parts;
    const known = this.#aside;
    const isRetryDue =
      known?.failure !== undefined && clock.now() - known.failure.at > SET_ASIDE_RETRY_MS;
    if (known?.index === index && !isRetryDue) return known.isSaved;
    const aside: NonNullable<typeof known> = { index, isSaved: false };
    this.#aside = aside;
    setAside().then(
      () => {
        aside.isSaved = true;
      },
      error => {
        const text = `This node waits, because it can't set its state aside: ${messageOf(error)}`;
        aside.failure = { text, at: clock.now() };
        if (this.#isRunning) failed(text);
      },
    );
    return false;
  }

  #setRefusal(refusal: string | null): void {
    if (refusal === this.refusal) return;
    this.refusal = refusal;
    this.#parts.serviceChanged(refusal);
  }
}

function reports({ status }: ReceivedStatus, name: string): boolean {
  return status.problems.some(problem => problem.name === name);
}

/** Whether a recent status shows a node that follows the log. */
export function isApplying(one: ReceivedStatus): boolean {
  const hasProblem = ['MACHINE_STALLED', 'MEMBER_STOPPED', 'NOT_JOINED', 'DISK_STALLED'].some(
    name => reports(one, name),
  );
  return one.ageMs < FRESH_MS && one.status.leader !== NO_NODE && !hasProblem;
}
