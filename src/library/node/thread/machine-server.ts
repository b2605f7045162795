// Serves the state machine in the service's thread to a replica in the worker thread.

import type { Clock } from '../../../core/base/clock.ts';
import type { Entry, LogId } from '../../../core/raft/types.ts';
import type { BookkeepingChanges, Machine } from '../../../core/replica/driver/machine.ts';
import type { MachineCalls, Names, ReplicaCalls } from './calls.ts';
import type { RpcChannel } from './rpc.ts';
import { readRemoteStream, SnapshotStreams } from './snapshot-stream.ts';

const SLICE_MS = 2;
const EVERY_RESULT = { has: () => true };

export class MachineServer extends SnapshotStreams implements MachineCalls {
  readonly #machine: Machine;
  readonly #clock: Clock;
  readonly #rpc: RpcChannel<ReplicaCalls>;
  readonly #applied: (commands: readonly Entry[], replies: readonly unknown[]) => void;
  /** Commands that were applied and not committed yet. */
  #commands: readonly Entry[] = [];
  #replies: Uint8Array[] = [];

  /** @param applied Called with commands once they are part of the state. */
  constructor(
    machine: Machine,
    clock: Clock,
    rpc: RpcChannel<ReplicaCalls>,
    applied: (commands: readonly Entry[], replies: readonly unknown[]) => void,
  ) {
    super();
    this.#machine = machine;
    this.#clock = clock;
    this.#rpc = rpc;
    this.#applied = applied;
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
    if (commands.length > 0) this.#applied(commands, replies);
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
