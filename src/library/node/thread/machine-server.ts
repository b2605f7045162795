// Serves the state machine in the service's thread to a replica in the worker thread.

import type { Clock } from '../../../core/base/clock.ts';
import type { BookkeepingChanges, Machine } from '../../../core/engine/driver/machine.ts';
import type { Entry, LogId } from '../../../core/engine/raft/types.ts';
import type { MachineCalls, Names, ReplicaCalls, StoredState } from './calls.ts';
import type { RpcChannel } from './rpc.ts';
import { readRemoteStream, SnapshotStreams } from './snapshot-stream.ts';

const SLICE_MS = 2;
const EVERY_RESULT = { has: () => true };

export interface MachineEvents {
  /** Called with entries of all kinds, if the machine gets those. */
  applying(entries: readonly Entry[]): void;
  /** Called with commands once they are part of the state. */
  applied(commands: readonly Entry[], replies: readonly unknown[]): void;
}

export class MachineServer extends SnapshotStreams implements MachineCalls {
  readonly #machine: Machine;
  readonly #clock: Clock;
  readonly #rpc: RpcChannel<ReplicaCalls>;
  readonly #events: MachineEvents;
  /** Commands that were applied and not committed yet. */
  #commands: readonly Entry[] = [];
  #replies: Uint8Array[] = [];

  constructor(
    machine: Machine,
    clock: Clock,
    rpc: RpcChannel<ReplicaCalls>,
    events: MachineEvents,
  ) {
    super();
    this.#machine = machine;
    this.#clock = clock;
    this.#rpc = rpc;
    this.#events = events;
  }

  /** Called before the replica starts. A state in memory begins empty. */
  start(): StoredState | null {
    return null;
  }

  /** Called when the replica has stopped. */
  stop(): void {}

  /** Releases the machine's files. It may be called again. */
  async closeMachine(): Promise<void> {
    this.closeStreams();
  }

  /** Applies the commands in time slices, so that the service's other work can run. */
  async apply(commands: readonly Entry[]): Promise<readonly Uint8Array[]> {
    let from = this.#clock.now();
    this.#commands = [];
    this.#replies = [];
    for (const command of commands) {
      this.#replies.push(...(this.#machine.apply([command], EVERY_RESULT) as Uint8Array[]));
      if (this.#clock.now() - from < SLICE_MS) continue;
      await new Promise<void>(resolve => this.#clock.endOfTurn(resolve));
      from = this.#clock.now();
    }
    this.#commands = commands;
    return this.#replies;
  }

  commit(last: LogId, names: BookkeepingChanges): void {
    this.#machine.commit(last, names);
    const commands = this.#commands;
    const replies = this.#replies;
    this.#commands = [];
    this.#replies = [];
    if (commands.length > 0) this.#events.applied(commands, replies);
  }

  async restore(last: LogId, content: number, isOptional: boolean): Promise<Names> {
    await this.#machine.restore(last, readRemoteStream(this.#rpc, content), isOptional);
    return this.#names();
  }

  async reset(): Promise<Names> {
    await this.#machine.reset!();
    return this.#names();
  }

  snapshot(): number {
    return this.openStream(this.#machine.snapshot().content());
  }

  #names(): Names {
    return new Map(this.#machine.bookkeeping(''));
  }
}
