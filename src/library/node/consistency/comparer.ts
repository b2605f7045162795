// A node's part in the comparison table (comparison-table.ts): it hashes slices of its state, reports what it knows about
// itself, and as the leader paces the scan.

import { call } from '../../../core/base/call.ts';
import type { Clock, Timer } from '../../../core/base/clock.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import { supports } from '../../../core/members/features.ts';
import { membersOf } from '../../../core/raft/quorum.ts';
import { type LogIndex, NO_NODE, type NodeId } from '../../../core/raft/types.ts';
import type { NodeReplica } from '../../../core/replica/replica.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { internalCommandData } from '../machine/envelope.ts';
import type { AnyStateMachine } from '../machine/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';
import {
  awaitsRepair,
  type Comparison,
  type ComparisonCommand,
  emptyComparison,
  mentions,
  type Roster,
} from './comparison-table.ts';
import { STATE_VALUES_MAX } from './object-scanner.ts';

const SLICE_INTERVAL_MS = 250;
/** The wait for a node that is connected, but does not answer a round. */
const ROUND_TIMEOUT_MS = 5000;
/** An unchanged state is scanned again, for edits and damage, after this long or after this many times a pass. */
const IDLE = { intervalMs: 600_000, passes: 20 };
/** The pause between two passes is at least this many times the last slice. */
const PAUSE_FACTOR = 200;

export interface ComparerParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly compareMs: number;
  readonly machine: TypedMachine<AnyStateMachine>;
  readonly replica: NodeReplica;
  /** Whether the entry was written before this process joined, so that nobody waits for an answer to it. */
  isPast(index: LogIndex): boolean;
  warn(text: string): void;
}

export class Comparer {
  /** The duration of the last whole pass that this process took part in; 0 if there was none. */
  passSeconds = 0;
  readonly #parts: ComparerParts;
  /** The facts about this node that the log lacks. Each tick proposes one, until that succeeds. */
  #hasStarted = false;
  #copy: { readonly source: NodeId; readonly index: LogIndex } | null = null;
  #difference: { readonly index: LogIndex; readonly others: readonly NodeId[] } | null = null;
  #isAnnouncing = false;
  #timer: Timer | null = null;
  #isRunning = false;
  #roundAt: number;
  #passBeganAt: number | null = null;
  #sliceMs = 0;
  #hasWarned = false;

  constructor(parts: ComparerParts) {
    this.#parts = parts;
    this.#roundAt = parts.clock.now();
  }

  get table(): Comparison {
    const { machine, replica } = this.#parts;
    const { comparison } = machine.tables;
    const isOwn = comparison.cluster === 0 || comparison.cluster === replica.membership.cluster;
    return isOwn ? comparison : emptyComparison(0);
  }

  get isSupported(): boolean {
    return supports(this.#parts.replica.membership.formats, 'stateComparison');
  }

  get hasUnannouncedCopy(): boolean {
    return this.#copy !== null;
  }

  /** False while the table describes a state of this node that has been replaced. */
  get isTableCurrent(): boolean {
    return this.#copy === null && (this.table.births[this.#id] ?? this.#birth) === this.#birth;
  }

  get problems(): LocalProblem[] {
    const [{ table }, id] = [this, this.#id];
    if (!mentions(table, id) || !this.isTableCurrent) return [];
    if (awaitsRepair(table, id))
      return localProblem(
        'STATE_DIFFERS',
        `A repair keeps the state of node ${table.repair!.keep}, which this node has yet to fetch.`,
      );
    const { members } = this.roster();
    const named = (node: NodeId) => (node === id ? `${node} (this one)` : node);
    const sentences = table.findings.flatMap(({ what, groups, outvoted }) => {
      const sides = groups
        .map(group => group.filter(node => members.includes(node)))
        .filter(group => group.length > 0)
        .sort((a, b) => a[0]! - b[0]!);
      const isConcerned = (outvoted.length > 0 ? outvoted : groups.flat()).includes(id);
      if (sides.length < 2 || !isConcerned) return [];
      const verdict =
        outvoted.length > 0
          ? 'The majority outvotes this node'
          : 'No side has a majority of independent copies';
      return `There is a difference in ${what}: ${sides.map(side => `node ${side.map(named).join(' and ')}`).join(' against ')}. ${verdict}.`;
    });
    const suspension = table.suspended.some(({ node }) => node === id)
      ? ['A majority has outvoted one of its results, so it serves no calls.']
      : [];
    return localProblem(
      'STATE_DIFFERS',
      [...new Set(sentences.slice(-3)), ...suspension].join(' ') || null,
    );
  }

  begin(): void {
    this.#isRunning = true;
  }

  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
  }

  /** Called about once a second. */
  tick(): void {
    this.#announce();
    if (this.#timer === null) this.#pace();
  }

  /** Called for each applied command of the table, while the state is that of its index. */
  applied(index: LogIndex, command: ComparisonCommand): void {
    const { machine, clock, isPast } = this.#parts;
    const { scanner, program } = machine.state;
    if (command.do !== 'scan' || scanner === null || !this.#isRunning || isPast(index)) return;
    if (!command.members.includes(this.#id)) return;
    const { cursor } = machine.tables.comparison.pass!;
    this.#roundAt = clock.now();
    const slice = machine.state.scan(cursor);
    this.#sliceMs = clock.now() - this.#roundAt;
    if (cursor === null) this.#passBeganAt = this.#roundAt;
    if (slice.parts.length === 0) this.#cannotCompare();
    else if (slice.next === null && this.#passBeganAt !== null)
      this.passSeconds = Math.max(1, clock.now() - this.#passBeganAt) / 1000;
    // Until the table knows of a copy, it would count this node as a witness.
    if (this.#copy !== null) return;
    const report = { node: this.#id, program, engine: scanner.engine, ...slice };
    this.propose({ do: 'scanned', round: index, ...report }).catch(() => {});
  }

  /** Called when another node's snapshot has replaced the state. */
  restored(index: LogIndex): void {
    const { replica } = this.#parts;
    const { table } = this;
    const matters = table.passedAt > 0 || table.repair !== null || mentions(table, this.#id);
    this.#difference = null;
    if (matters) this.#copy = { source: replica.driver.leader, index };
    this.#announce();
  }

  resultDiffers(index: LogIndex, others: readonly NodeId[]): void {
    if (others.length >= (this.#difference?.others.length ?? 0))
      this.#difference = { index, others };
    this.#announce();
  }

  roster(): Roster {
    const { config } = this.#parts.replica.driver.report().raft;
    return { members: [...membersOf(config)], voters: config.voters };
  }

  propose(order: ComparisonCommand): Promise<unknown> {
    const { control, driver, membership } = this.#parts.replica;
    const data = internalCommandData({ kind: 'compare', cluster: membership.cluster, order });
    return control?.announce(data) ?? call({}, 'unknown', sink => driver.propose(data, sink));
  }

  /** An instance gets a new id with each replica. */
  get #id(): NodeId {
    const { id, replica } = this.#parts;
    return replica.control === undefined ? replica.driver.id : id;
  }

  get #birth(): number {
    return this.#parts.replica.control?.birth ?? 0;
  }

  #announce(): void {
    const { machine, replica } = this.#parts;
    if (
      this.#isAnnouncing ||
      !this.#isRunning ||
      !this.isSupported ||
      replica.driver.leader === NO_NODE
    )
      return;
    const [node, birth, copy, difference] = [this.#id, this.#birth, this.#copy, this.#difference];
    const { comparison } = machine.tables;
    const isNew = !this.#hasStarted && comparison.passedAt > 0;
    const isUnknown = mentions(comparison, node) && comparison.births[node] !== birth;
    if (copy !== null) {
      this.#send({ do: 'copied', node, ...copy }, () => {
        if (this.#copy === copy) this.#copy = null;
      });
    } else if (difference !== null) {
      this.#send({ do: 'differs', node, birth, ...difference, ...this.roster() }, () => {
        if (this.#difference === difference) this.#difference = null;
      });
    } else if ((isNew || isUnknown) && this.roster().members.includes(node)) {
      this.#send({ do: 'started', node, birth }, () => {
        this.#hasStarted = true;
      });
    }
  }

  #send(command: ComparisonCommand, applied: () => void): void {
    this.#isAnnouncing = true;
    void this.propose(command)
      .then(applied, () => {})
      .then(() => {
        this.#isAnnouncing = false;
      });
  }

  /** Proposes the next round when it is due. The timer runs only during a pass. */
  #pace(): void {
    const { clock, machine, replica, compareMs } = this.#parts;
    this.#timer = null;
    if (machine.state.scanner === null || !replica.driver.isLeader || !this.isSupported) return;
    const { pass, round, passedAt, wantedAt } = this.table;
    const waitedMs = clock.now() - this.#roundAt;
    const hasChanged =
      passedAt === 0 ||
      Math.max(wantedAt, machine.lastCommandIndex, machine.tables.lastChangeIndex ?? 0) > passedAt;
    const idleMs = Math.max(IDLE.intervalMs, IDLE.passes * 1000 * this.passSeconds);
    const pauseMs = Math.max(compareMs, hasChanged ? PAUSE_FACTOR * this.#sliceMs : idleMs);
    if (pass === null && waitedMs < pauseMs) return;
    const roster = this.roster();
    const connected = replica.driver.report().links.filter(({ state }) => state === 'connected');
    const expected = roster.members.filter(
      node => node === this.#id || connected.some(({ id }) => id === node),
    );
    if (expected.length < 2) return;
    this.#timer = clock.after(SLICE_INTERVAL_MS, () => this.#pace());
    if (this.#isAnnouncing || (round !== null && waitedMs < ROUND_TIMEOUT_MS)) return;
    this.#send({ do: 'scan', expected, ...roster }, () => {});
  }

  #cannotCompare(): void {
    this.passSeconds = 0;
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#parts.warn(
      `the nodes compare only their results, because the state can't be scanned. That of an objectMachine() may have ${STATE_VALUES_MAX} values.`,
    );
  }
}
