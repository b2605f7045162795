// How an instance hands its state over during a graceful shutdown. The instance answers no command after its last
// round, and stays until a remaining member has the state that this round has kept.

import { assert } from '../../../core/engine/raft/assert.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { AgreementHost } from './host.ts';
import { peersOf } from './host.ts';
import type { Replacement } from './replacement.ts';
import type { StateRecord } from './state-record.ts';

const DRAIN_MS = 1000;
/** A leaving member waits this long for a leader. */
const LEADERLESS_MS = 2000;

/** The phases follow each other in this order. `until` ends the wait for the hand-over. */
type Phase =
  | { readonly kind: 'staying' }
  /** The member waits for the hand-over. Only release() tells the instance's core to leave. */
  | { readonly kind: 'waiting'; readonly until: number; ledAt: number; release(): void }
  /** The instance's core is giving up the membership. */
  | { readonly kind: 'released'; readonly until: number }
  /** The instance takes no more commands, and is about to end. */
  | { readonly kind: 'draining'; readonly until: number; readonly since: number };

/** The progress of the hand-over. It is separate from the phase, because a successor can join or fail in any phase. */
type HandOver =
  /** The member still answers commands, because it is staying, is alone, or has commands in flight. */
  | { readonly kind: 'answering' }
  /** The member has given its last answer. Any round after the index `after` covers all its answers. */
  | { readonly kind: 'comparing'; readonly after: LogIndex }
  /** Another member has had the kept state since the time `at`. */
  | { readonly kind: 'complete'; readonly after: LogIndex; readonly at: number }
  /** The hand-over was complete, and no other member is connected any more. */
  | { readonly kind: 'detached'; readonly at: number };

interface DepartureParts {
  readonly host: AgreementHost;
  readonly record: StateRecord;
  replacement(): Replacement | null;
  /** Whether commands go to another member. */
  forwards(): boolean;
}

export class Departure {
  readonly #parts: DepartureParts;
  #phase: Phase = { kind: 'staying' };
  #handOver: HandOver = { kind: 'answering' };

  constructor(parts: DepartureParts) {
    this.#parts = parts;
  }

  get phase(): Phase['kind'] {
    return this.#phase.kind;
  }

  /** Whether this member is leaving, and others can answer in its place. */
  get isRetiring(): boolean {
    return this.phase !== 'staying' && peersOf(this.#parts.host).length > 0;
  }

  /**
   * Whether a leader must postpone leaving. It was alone when its shutdown began, and a successor has joined since that
   * does not have its state yet.
   */
  get delaysLeave(): boolean {
    const phase = this.#phase;
    const { host, replacement } = this.#parts;
    if (phase.kind === 'staying' || phase.kind === 'waiting' || replacement() !== null)
      return false;
    return host.clock.now() < phase.until && !this.#mayLeave();
  }

  /**
   * Whether the local state is outvoted, and a remaining member has the kept state. The local state must then not be
   * saved as the checkpoint.
   */
  get isSuperseded(): boolean {
    const { kind } = this.#handOver;
    const { host, record, replacement } = this.#parts;
    return (
      record.wrongAt !== 0 &&
      (kind === 'complete' || kind === 'detached') &&
      replacement()?.isSecured === true &&
      !host.incarnation().isOnlyVoter
    );
  }

  get hasLastRound(): boolean {
    const { decidedAt, leaving } = this.#parts.record.table;
    return this.hasAllAnswers(decidedAt) && leaving.includes(this.#parts.host.settings.id);
  }

  get needsLastRound(): boolean {
    return 'after' in this.#handOver && !this.hasLastRound;
  }

  /** Whether this member is leaving, and a remaining member has the kept state. */
  get isDispensable(): boolean {
    if (!this.hasLastRound) return false;
    const { holders, leaving } = this.#parts.record.table;
    return peersOf(this.#parts.host).some(
      node => holders.includes(node) && !leaving.includes(node),
    );
  }

  /** Whether the round at this index covers all answers of this member, which gives no further ones. */
  hasAllAnswers(round: LogIndex): boolean {
    return 'after' in this.#handOver && this.#handOver.after < round;
  }

  begin(withinMs: number, release: () => void): void {
    assert(this.phase === 'staying', 'an instance stops once');
    const now = this.#parts.host.clock.now();
    this.#phase = { kind: 'waiting', until: now + withinMs, ledAt: now, release };
  }

  /** Records that a leaving member has given its last answer, or that it must answer again because it is alone. */
  stepHandOver(commandsInFlight: number): void {
    const last = this.#handOver;
    const after = this.#parts.host.machine.applied.index;
    assert(this.phase !== 'staying' || last.kind === 'answering', 'only a stop hands over');
    if (!this.isRetiring) {
      if (last.kind === 'comparing') this.#handOver = { kind: 'answering' };
      if (last.kind === 'complete') this.#handOver = { kind: 'detached', at: last.at };
    } else if (commandsInFlight === 0) {
      if (last.kind === 'answering') this.#handOver = { kind: 'comparing', after };
      if (last.kind === 'detached') this.#handOver = { kind: 'complete', after, at: last.at };
    }
  }

  stepPhase(): void {
    const phase = this.#phase;
    const { host, record, replacement } = this.#parts;
    if (phase.kind !== 'waiting') return;
    const now = host.clock.now();
    if (host.incarnation().leader !== NO_NODE) phase.ledAt = now;
    const isDone = this.#mayLeave();
    if (!isDone && now < Math.min(phase.until, phase.ledAt + LEADERLESS_MS)) return;
    // The hand-over has timed out after a round found a difference, so this may be the last copy of the kept state.
    // Save it. The others report the loss when they find only outvoted states.
    if (!isDone && replacement() === null && record.table.differences > 0)
      void host.store?.checkpoints.saveOwnAside(host.settings.id);
    this.#phase = { kind: 'released', until: phase.until };
    phase.release();
  }

  /**
   * Stops a leader from taking commands. Returns false while commands are in flight, because the journal could get one
   * that the last checkpoint lacks.
   */
  drain(): boolean {
    const { clock, incarnation } = this.#parts.host;
    const { router, replica } = incarnation();
    if (router === null || !replica.driver.isLeader) return true;
    if (this.#phase.kind === 'released')
      this.#phase = { ...this.#phase, kind: 'draining', since: clock.now() };
    assert(this.#phase.kind === 'draining', 'an instance leaves only after its release');
    return router.commandsInFlight === 0 || clock.now() - this.#phase.since >= DRAIN_MS;
  }

  #mayLeave(): boolean {
    const { clock, incarnation, isMember } = this.#parts.host;
    if (!isMember() || !this.isRetiring) return true;
    if (!this.hasLastRound || !this.#isHandedOver) return false;
    if (this.#handOver.kind === 'comparing')
      this.#handOver = { ...this.#handOver, kind: 'complete', at: clock.now() };
    assert(this.#handOver.kind === 'complete', 'the last round follows the last answer');
    // Wait for the answers to forwarded calls, because the removal of this member closes the links that carry them.
    const awaitsAnswers = incarnation().router!.hasBacklog && this.#parts.forwards();
    return !awaitsAnswers || clock.now() - this.#handOver.at >= DRAIN_MS;
  }

  /**
   * Whether a remaining member has the kept state. If all members are leaving, all must have that state, because any of
   * them may save the last checkpoint.
   */
  get #isHandedOver(): boolean {
    const { host, record, replacement } = this.#parts;
    if (record.wrongAt !== 0) return replacement()?.isSecured === true && this.isDispensable;
    return this.isDispensable || peersOf(host).every(node => record.table.holders.includes(node));
  }
}
