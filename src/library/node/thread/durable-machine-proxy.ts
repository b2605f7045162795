// A proxy for a durable state machine in the replica's thread. The other thread gets whole entries and commits them
// itself (durable-machine-server.ts), so its state may be ahead of this proxy, but never behind.

import type { Clock } from '../../../core/base/clock.ts';
import { type Entry, type LogId, type LogIndex, ORIGIN } from '../../../core/engine/raft/types.ts';
import { isUrgent, runsAlone } from '../formats/envelope.ts';
import type { DurableFacts, DurableMachineCalls, Names } from './calls.ts';
import { MachineProxy, ownEntries } from './machine-proxy.ts';
import type { RpcChannel } from './rpc.ts';
import type { SnapshotStreams } from './snapshot-stream.ts';

export class DurableMachineProxy extends MachineProxy {
  facts: DurableFacts = { isOnDisk: false, obsoleteIndex: 0, hasLongDraft: false, chain: '' };
  /** The last entry that the other thread was given. */
  sentIndex: LogIndex = 0;
  readonly runsAlone = ({ data }: Entry): boolean => runsAlone(data);
  readonly isUrgent = ({ data }: Entry): boolean => isUrgent(data);
  readonly #rpc: RpcChannel<DurableMachineCalls>;
  readonly #clock: Clock;
  #durable: LogId = ORIGIN;
  #heardAt = 0;

  constructor(
    rpc: RpcChannel<DurableMachineCalls>,
    contents: SnapshotStreams,
    restored: (last: LogId, names: Names) => void,
    clock: Clock,
  ) {
    super(rpc, contents, restored);
    this.#rpc = rpc;
    this.#clock = clock;
  }

  override get durable(): LogId {
    return this.#durable;
  }

  get obsoleteIndex(): LogIndex {
    return this.facts.obsoleteIndex;
  }

  /** The time for which the other thread has made no progress with the batch in flight. */
  get silentMs(): number {
    return this.working === null ? 0 : this.#clock.now() - this.#heardAt;
  }

  changed(facts: DurableFacts): void {
    this.facts = facts;
    this.#heardAt = this.#clock.now();
  }

  isReadyForSnapshot(): boolean {
    return !this.facts.hasLongDraft;
  }

  override apply(_commands: readonly Entry[], _awaited: unknown, entries?: readonly Entry[]): null {
    this.#heardAt = this.#clock.now();
    this.sentIndex = entries!.at(-1)!.index;
    return this.awaitReplies(this.#rpc.call('applyEntries', ownEntries(entries!)));
  }

  override commit(...batch: Parameters<MachineProxy['commit']>): void {
    this.recordCommit(...batch);
  }

  /** The flush may cover entries that the driver has not finished yet, and so can't compact. */
  override async flush(): Promise<LogId> {
    const { applied } = this;
    const flushed = await this.#rpc.call('flush');
    const durable = flushed.index < applied.index ? flushed : applied;
    if (durable.index > this.#durable.index) this.#durable = durable;
    return this.#durable;
  }

  /** The directory stays locked until this resolves. */
  override close(): Promise<void> {
    return this.#rpc.call('closeMachine');
  }

  /** A state that was loaded or restored is on the disk. */
  override begin(last: LogId, names: Names): void {
    if (this.facts.isOnDisk) this.#durable = last;
    super.begin(last, names);
  }
}
