// Takes a running node out of service. It still votes and stores the log, but refuses calls, avoids leadership, or waits
// for the leader's snapshot. The node's owner decides that; only a stall of the state machine begins here.

import { type ErrorCode, KontikiError } from '../../base/errors.ts';
import type { Input } from '../raft/io.ts';
import type { Message } from '../raft/messages.ts';
import { type LogIndex, NO_NODE } from '../raft/types.ts';
import type { Applier } from './apply/applier.ts';
import type { LoopOptions, RaftCore, Restriction } from './driver-types.ts';

/** The errors of a program, as opposed to those of its disk. */
const STALL_CODES: ReadonlySet<ErrorCode> = new Set(['MACHINE_FAILED', 'VERSION_AHEAD']);
/** A node that applies nothing stores this many entries, if they fit its limit in bytes. Then it stops acknowledging. */
const UNAPPLIED_ENTRIES_MAX = 500_000;

export const UNRESTRICTED: Restriction = { refusal: null, isQuarantined: false, copyFrom: NO_NODE };

interface ServiceParts {
  readonly options: LoopOptions;
  readonly core: RaftCore;
  readonly applier: Applier;
  step(input: Input): void;
}

/** Holds the restrictions of a node that is out of service, but still votes and stores the log. */
export class Service {
  readonly #parts: ServiceParts;
  #restriction = UNRESTRICTED;
  #fault: KontikiError | null = null;

  constructor(parts: ServiceParts) {
    this.#parts = parts;
  }

  /** The reason why calls are refused; null if they are served. */
  get refusal(): string | null {
    return this.#fault === null ? this.#restriction.refusal : stallText(this.#fault);
  }

  get backlogEntriesMax(): number {
    const { applier, options } = this.#parts;
    return applier.isHeld || applier.isStalled
      ? UNAPPLIED_ENTRIES_MAX
      : options.limits.applyBacklogEntriesMax;
  }

  /** Returns false if the node must stop instead. */
  stall(error: unknown, index: LogIndex): boolean {
    const { options, core, step } = this.#parts;
    if (!(error instanceof KontikiError) || !STALL_CODES.has(error.code)) return false;
    const { voters, outgoing } = core.report().config;
    const all = new Set([...voters, ...outgoing]);
    if (!all.has(options.raft.id) || all.size === 1 || options.mayStall !== true) return false;
    this.#fault = error;
    step({ kind: 'quarantine', isQuarantined: true });
    options.events?.stalled?.(error, index);
    return true;
  }

  restrict(restriction: Restriction): void {
    const { applier, core, step } = this.#parts;
    const index = restriction.copyFrom === NO_NODE ? null : applier.replaceableAt;
    this.#restriction = index === null ? { ...restriction, copyFrom: NO_NODE } : restriction;
    applier.isHeld = index !== null;
    step({ kind: 'quarantine', isQuarantined: restriction.isQuarantined || this.#fault !== null });
    // The leader would make one useless snapshot after the other until it has that entry.
    const isCommitted = index !== null && index <= core.report().commitIndex;
    step({ kind: 'wantSnapshot', index: isCommitted ? index : 0 });
  }

  /** Whether this is a snapshot from another node than the chosen one. */
  rejects({ kind, from }: Message): boolean {
    const { copyFrom } = this.#restriction;
    return kind === 'snapshot' && copyFrom !== NO_NODE && from !== copyFrom;
  }

  /** Called when a snapshot has replaced the state. */
  restored(): void {
    if (this.#fault === null && this.#restriction === UNRESTRICTED) return;
    this.#fault = null;
    this.restrict(UNRESTRICTED);
  }
}

export function stallText(fault: KontikiError): string {
  return `its state machine has stalled: ${fault.text.replace(/\.$/, '')}`;
}

/** The error for a call on a node that is out of service. Its code makes sessions, locks and jobs try again. */
export function outOfServiceError(refusal: string): KontikiError {
  return new KontikiError(
    'NO_LEADER',
    'not-applied',
    `ask another node. This one serves no calls, because ${refusal}.`,
  );
}
