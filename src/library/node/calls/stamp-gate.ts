// Gives a command the stamp of the cluster's format. A node that has just started does not know that format yet.

import type { Clock } from '../../../core/base/clock.ts';
import type { Driver } from '../../../core/engine/driver/driver.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { isStamped, restampedData, withUnguardedStamp } from '../formats/envelope.ts';
import { GUARDED_FORMAT } from '../formats/stamp.ts';

export interface StampGateParts {
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly reader: Pick<Driver, 'read'>;
  format(): number;
  /** Called before a command with a stamp is proposed. */
  beforeStamped(): void;
}

export class StampGate {
  readonly #parts: StampGateParts;
  #hasCaughtUp = false;

  constructor(parts: StampGateParts) {
    this.#parts = parts;
  }

  /** Returns the data to propose, or null if the command has to wait for catchUp(). */
  admit(data: Uint8Array): Uint8Array | null {
    if (!isStamped(data)) return data;
    const { beforeStamped, format } = this.#parts;
    beforeStamped();
    const isGuarded = format() >= GUARDED_FORMAT;
    const old = isGuarded || !this.#hasCaughtUp ? withUnguardedStamp(data) : null;
    if (old === null) return data;
    return isGuarded ? restampedData(old, { ...old.stamp!, format: GUARDED_FORMAT }) : null;
  }

  /** `send` gets the time that is left. */
  catchUp(sink: ProposalSink, timeoutMs: number | undefined, send: (ms: number) => void): void {
    const { clock, reader, requestTimeoutMs } = this.#parts;
    const deadline = clock.now() + (timeoutMs ?? requestTimeoutMs);
    const ready = () => {
      this.#hasCaughtUp = true;
      send(Math.max(1, deadline - clock.now()));
    };
    reader.read({ ready, failed: error => sink.failed(error) }, timeoutMs);
  }
}
