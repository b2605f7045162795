// Serves a durable state machine in the service's thread. Such a machine must commit a batch with its bookkeeping in the
// turn in which it has applied it. So this side keeps a session table too, which follows from the log alone.

import type { Clock } from '../../../core/base/clock.ts';
import { stoppedError } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { ApplyBatch } from '../../../core/engine/driver/apply/apply-batch.ts';
import { BatchSize } from '../../../core/engine/driver/apply/batch-size.ts';
import { SESSION_PREFIX, SessionTable } from '../../../core/engine/driver/apply/sessions.ts';
import { LIMITS } from '../../../core/engine/driver/driver-types.ts';
import { machineError } from '../../../core/engine/driver/errors.ts';
import { outOfServiceError, stallText } from '../../../core/engine/driver/service.ts';
import type { Entry, LogId } from '../../../core/engine/raft/types.ts';
import { recordedChain } from '../backups/log/current-chain.ts';
import { REPLIES } from '../formats/reply.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';
import type { DurableMachineCalls, Names, ReplicaCalls, StoredState } from './calls.ts';
import { type MachineEvents, MachineServer } from './machine-server.ts';
import { ownBytes, type RpcChannel } from './rpc.ts';

export class DurableMachineServer extends MachineServer implements DurableMachineCalls {
  readonly #machine: TypedMachine<AnyStateMachine>;
  readonly #clock: Clock;
  readonly #rpc: RpcChannel<ReplicaCalls>;
  readonly #events: MachineEvents;
  readonly #sessions = new SessionTable(LIMITS.sessionsMax);
  readonly #batchSize = new BatchSize(LIMITS, undefined);
  #isStopped = false;

  constructor(
    machine: TypedMachine<AnyStateMachine>,
    clock: Clock,
    rpc: RpcChannel<ReplicaCalls>,
    events: MachineEvents,
  ) {
    super(machine, clock, rpc, events);
    this.#machine = machine;
    this.#clock = clock;
    this.#rpc = rpc;
    this.#events = events;
  }

  override start(): StoredState {
    const machine = this.#machine;
    this.#loaded();
    // The bookkeeping has the locks and schedules of the last image only.
    const tables = jsonCodec.decode(machine.tables.sharedImage()) as Names;
    return { last: machine.applied, names: new Map(machine.bookkeeping('')), tables };
  }

  /** Cuts the entries into batches of its own, so that the service's other work can run between them. */
  async applyEntries(entries: readonly Entry[]): Promise<readonly Uint8Array[]> {
    const clock = this.#clock;
    const replies: Uint8Array[] = [];
    this.#events.applying(entries);
    let turnBeganAt = clock.now();
    for (let next = 0; next < entries.length;) {
      if (clock.now() - turnBeganAt >= LIMITS.applySliceMs) {
        await new Promise<void>(resolve => clock.endOfTurn(resolve));
        turnBeganAt = clock.now();
      }
      while (!this.#isStopped && this.#machine.working) await this.#machine.working;
      if (this.#isStopped) throw stoppedError('unknown');
      const batch = entries.slice(next, next + this.#batchSize.max);
      replies.push(...this.#applyBatch(batch).map(ownBytes));
      next += batch.length;
    }
    return replies;
  }

  /** The replica may not know yet that a batch has failed, and must not stop for a flush that can't work. */
  async flush(): Promise<LogId> {
    const machine = this.#machine;
    return machine.refusal === null ? machine.flush() : machine.durable;
  }

  override async restore(last: LogId, content: number, isOptional: boolean): Promise<Names> {
    const names = await super.restore(last, content, isOptional);
    this.#machine.refusal = null;
    this.#loaded();
    return names;
  }

  override stop(): void {
    this.#isStopped = true;
  }

  override async closeMachine(): Promise<void> {
    this.stop();
    await super.closeMachine();
    await this.#machine.close();
  }

  #applyBatch(entries: readonly Entry[]): Uint8Array[] {
    const machine = this.#machine;
    const from = this.#clock.now();
    const batch = new ApplyBatch(this.#sessions, REPLIES);
    batch.admit(entries);
    const { commands } = batch;
    const { term, index } = entries.at(-1)!;
    let replies: Uint8Array[];
    try {
      replies = machine.apply(commands)!;
      machine.commit({ term, index }, batch.settle(replies, machine));
    } catch (error) {
      const fault = machineError(error);
      // The answer to a read may be on its way, and the state now has half a batch.
      machine.refusal = outOfServiceError(stallText(fault));
      throw fault;
    }
    this.#batchSize.recordDuration(commands.length, this.#clock.now() - from, true);
    this.#sendFacts();
    if (commands.length > 0) this.#events.applied(commands, replies);
    return replies;
  }

  #loaded(): void {
    this.#sessions.load(this.#machine.bookkeeping(SESSION_PREFIX));
    this.#sendFacts();
  }

  #sendFacts(): void {
    const { backend, obsoleteIndex, maps } = this.#machine;
    this.#rpc.notify('machineChanged', {
      isOnDisk: backend!.isOnDisk,
      obsoleteIndex,
      hasLongDraft: backend!.transactions?.engine.hasLongDraft === true,
      chain: recordedChain({ maps }),
    });
  }
}
