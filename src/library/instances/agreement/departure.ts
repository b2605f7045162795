// The orderly stop of an instance. It answers no command after its last round, and stays until a remaining member has
// the state that this round has kept.

import { assert } from '../../../core/raft/assert.ts';
import type { LogIndex } from '../../../core/raft/types.ts';
import { NO_NODE } from '../../../core/raft/types.ts';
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
  /** The instance's core learns of the stop from release(). */
  | { readonly kind: 'waiting'; readonly until: number; ledAt: number; release(): void }
  /** The core gives up the membership. */
  | { readonly kind: 'released'; readonly until: number }
  /** The instance takes no more commands, and is about to end. */
  | { readonly kind: 'draining'; readonly until: number; readonly since: number };

/** It is independent of the phase, because a successor can join or fail at any time. */
type HandOver =
  /** The member is staying, is alone, or has commands in flight. */
  | { readonly kind: 'answering' }
  /** A round that follows the index `after` has all answers of this member. */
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

  /** Whether a leader that began to leave alone must keep its place, because its successor has only just joined. */
  get delaysLeave(): boolean {
    const phase = this.#phase;
    const { host, replacement } = this.#parts;
    if (phase.kind === 'staying' || phase.kind === 'waiting' || replacement() !== null)
      return false;
    return host.clock.now() < phase.until && !this.#mayLeave();
  }

  /** Whether this state is wrong, and a member that stays has the right one. It must not become the checkpoint. */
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

  /** Whether this member is leaving, and one that stays has the right state. */
  get isDispensable(): boolean {
    if (!this.hasLastRound) return false;
    const { holders, leaving } = this.#parts.record.table;
    return peersOf(this.#parts.host).some(
      node => holders.includes(node) && !leaving.includes(node),
    );
  }

  /** Whether this member answers no command from that round on. */
  hasAllAnswers(round: LogIndex): boolean {
    return 'after' in this.#handOver && this.#handOver.after < round;
  }

  begin(withinMs: number, release: () => void): void {
    assert(this.phase === 'staying', 'an instance stops once');
    const now = this.#parts.host.clock.now();
    this.#phase = { kind: 'waiting', until: now + withinMs, ledAt: now, release };
  }

  /** Notes when a member has given its last answer, or must answer again. */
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
    // The others report the loss, because only outvoted states are left.
    if (!isDone && replacement() === null && record.table.differences > 0)
      void host.store?.checkpoints.saveOwnAside(host.settings.id);
    this.#phase = { kind: 'released', until: phase.until };
    phase.release();
  }

  /** Takes no more commands. Returns false while the journal may get one that the last checkpoint would lack. */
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
    // The removal cuts the links on which the answers to forwarded calls travel.
    const awaitsAnswers = incarnation().router!.hasBacklog && this.#parts.forwards();
    return !awaitsAnswers || clock.now() - this.#handOver.at >= DRAIN_MS;
  }

  /** If all members are leaving, any of them may save the last checkpoint. */
  get #isHandedOver(): boolean {
    const { host, record, replacement } = this.#parts;
    if (record.wrongAt !== 0) return replacement()?.isSecured === true && this.isDispensable;
    return this.isDispensable || peersOf(host).every(node => record.table.holders.includes(node));
  }
}
