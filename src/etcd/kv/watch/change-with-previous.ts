// An event for a watch that asks for former values.

import { encodeEventRecord } from '../../api/results-codec.ts';
import type { KvMachine } from '../kv-machine.ts';
import type { Change } from '../mvcc/changes.ts';

/** Reads the previous value only when the event is sent, because it may be large. */
export class ChangeWithPrevious {
  readonly #change: Change;
  readonly #machine: KvMachine;

  constructor(change: Change, machine: KvMachine) {
    this.#change = change;
    this.#machine = machine;
  }

  get type(): number {
    return this.#change.type;
  }

  get encodedKv(): Uint8Array {
    return this.#change.encodedKv;
  }

  get encodedPrevKv(): Uint8Array | null {
    return this.#machine.previousKv(this.#change);
  }

  get record(): Uint8Array {
    const { type, encodedKv, encodedPrevKv } = this;
    return encodeEventRecord({ type, encodedKv, encodedPrevKv });
  }
}
