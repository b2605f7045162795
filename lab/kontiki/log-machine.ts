// Kontiki's state machine in parts 2A to 2D. It passes commands and snapshots to the lab's AppliedLog.

import type { Process } from '../../src/verify/sim/time/process.ts';
import type { AppliedLog } from '../cluster/applied-log.ts';
import { MemoryMachine } from './memory-machine.ts';

export class LogMachine extends MemoryMachine<string> {
  readonly #log: AppliedLog;
  readonly #server: number;

  constructor(process: Process, log: AppliedLog) {
    super(process);
    this.#log = log;
    this.#server = process.node - 1;
    log.reset(this.#server);
  }

  protected execute(index: number, command: string): void {
    this.#log.apply(this.#server, index, command);
  }

  protected saveState(): string {
    return this.#log.snapshotOf(this.#server);
  }

  protected loadState(state: string, index: number): void {
    this.#log.restore(this.#server, index, state);
  }
}
