// Keeps commands with a stamp or an idempotency key out of a cluster whose format is older. A member of an older release
// would stop at them.

import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/raft/types.ts';
import type { Driver } from '../../../core/replica/driver/driver.ts';
import type { ProposalSink } from '../../../core/replica/driver/driver-types.ts';
import { isStamped } from '../formats/envelope.ts';

export interface FormatGateParts {
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly reader: Pick<Driver, 'read'>;
  /** Whether the cluster's format, as this node knows it, has stamps. */
  hasStamps(): boolean;
  /** The members of an older release that have no state machine. */
  withoutMachine(): readonly NodeId[];
  /** Called before a command with a stamp is proposed. */
  admitting?(): void;
}

/** Holds a command back until the cluster can apply it. */
export interface Gate {
  admits(data: Uint8Array): boolean;
  /** Waits for a command that was not admitted, or fails its sink. `send` gets the time that is left. */
  catchUp(
    data: Uint8Array,
    sink: ProposalSink,
    timeoutMs: number | undefined,
    send: (ms: number) => void,
  ): void;
}

export class FormatGate implements Gate {
  readonly #parts: FormatGateParts;

  constructor(parts: FormatGateParts) {
    this.#parts = parts;
  }

  admits(data: Uint8Array): boolean {
    if (!isStamped(data)) return true;
    this.#parts.admitting?.();
    return this.#obstacle() === null;
  }

  /** A node that has just started learns the format when it catches up. */
  catchUp(
    _: Uint8Array,
    sink: ProposalSink,
    timeoutMs: number | undefined,
    send: (ms: number) => void,
  ): void {
    const { clock, reader, requestTimeoutMs } = this.#parts;
    const deadline = clock.now() + (timeoutMs ?? requestTimeoutMs);
    const ready = () => {
      const text = this.#obstacle();
      if (text === null) return send(Math.max(1, deadline - clock.now()));
      sink.failed(new KontikiError('VERSION_AHEAD', 'not-applied', text));
    };
    reader.read({ ready, failed: error => sink.failed(error) }, timeoutMs);
  }

  #obstacle(): string | null {
    if (!this.#parts.hasStamps())
      return 'idempotency keys, objectMachine() and sqliteMachine() need cluster format 7. Update all nodes to Kontiki 0.6 or later, and finish the upgrade (docs/operate/upgrade.md).';
    const nodes = this.#parts.withoutMachine();
    if (nodes.length === 0) return null;
    return `the program on node ${nodes.join(', ')} has no state machine. Try again when all nodes have it.`;
  }
}
