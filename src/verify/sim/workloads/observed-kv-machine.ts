// The key-value store of one simulated node, with its watches, wrapped so that the checks can observe it.

import type {
  AwaitedResults,
  BookkeepingChanges,
  Machine,
} from '../../../core/engine/driver/machine.ts';
import type { Entry, LogId } from '../../../core/engine/raft/types.ts';
import type { View } from '../../../etcd/kv/backend/backend.ts';
import { MemoryBackend } from '../../../etcd/kv/backend/memory.ts';
import type { CommandResult } from '../../../etcd/kv/commands/command.ts';
import { KvMachine } from '../../../etcd/kv/kv-machine.ts';
import { isRefusal } from '../../../etcd/kv/mvcc/store.ts';
import { WatchHub } from '../../../etcd/kv/watch/hub.ts';
import type { KvRequest } from '../../check/kv-history.ts';
import { hashBytes, hashText, mix32 } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import { toBytes } from './kv-protocol.ts';

/** The hash of the store is compared at every so many revisions. */
const HASH_EVERY = 64;
/** Replaces results that a server would not compute. A client that receives it fails the run. */
const NOT_MADE = null;
/** A long command changes so few keys in a turn that a deletion of a handful takes several turns. */
const LONG_KEYS_A_TURN = 1;

export interface WatchSettings {
  readonly queueEventsMax: number;
  readonly liveChangesMax: number;
  /** The number of changes that a lagging watcher reads per step; `stepUs` is the interval between steps. */
  readonly changesMax: number;
  readonly stepUs: number;
  /** The number of watchers notified per step. */
  readonly notifiedMax: number;
}

interface KvSettings extends WatchSettings {
  readonly sweepPerBatch: number;
}

/** An observer of a node's store. */
export interface KvObserver {
  willApply(commands: readonly Entry[]): void;
  /** `hash` is that of the result. */
  resultApplied(index: number, hash: number, result: CommandResult): void;
  hashed(revision: number, hash: number): void;
  restored(watchers: number): void;
}

/** A store that reports its commands, results and hashes to an observer. */
export class ObservedKvMachine implements Machine {
  readonly hub: WatchHub;
  readonly #machine: KvMachine;
  readonly #process: Process;
  readonly #ear: KvObserver;
  readonly #settings: KvSettings;
  #nextHash = HASH_EVERY;
  /** The commands of the batch that is not committed yet. */
  #commands: readonly Entry[] = [];
  #results: readonly unknown[] = [];
  #awaited: AwaitedResults | null = null;

  constructor(process: Process, settings: KvSettings, ear: KvObserver) {
    this.#process = process;
    this.#settings = settings;
    this.#ear = ear;
    const { queueEventsMax, liveChangesMax, notifiedMax, sweepPerBatch } = settings;
    this.#machine = new KvMachine(new MemoryBackend(), {
      sweepPerBatch,
      longKeysATurn: LONG_KEYS_A_TURN,
    });
    this.hub = new WatchHub(this.#machine, {
      queueEventsMax,
      liveChangesMax,
      deliveriesMax: notifiedMax,
      work: () => this.#stepLater(),
    });
  }

  get view(): View {
    return this.#machine.view;
  }

  get compactRevision(): number {
    return this.#machine.store.compactRevision;
  }

  get applied(): LogId {
    return this.#machine.applied;
  }

  get durable(): LogId {
    return this.#machine.durable;
  }

  /** Makes the results of all commands, because those of all nodes are compared. */
  apply(commands: readonly Entry[], awaited: AwaitedResults): unknown[] | null {
    this.#ear.willApply(commands);
    this.#commands = commands;
    this.#awaited = awaited;
    return this.#answered(this.#machine.apply(commands));
  }

  resume(): unknown[] | null {
    return this.#answered(this.#machine.resume());
  }

  commit(last: LogId, names: BookkeepingChanges): void {
    this.#machine.commit(last, names);
    for (let i = 0; i < this.#results.length; i++) {
      const result = this.#results[i] as CommandResult;
      this.#ear.resultApplied(this.#commands[i]!.index, hashValue(1, result), result);
    }
    this.#compareHash();
  }

  flush(): Promise<LogId> {
    this.#process.stirred = true;
    return this.#machine.flush();
  }

  bookkeeping(prefix: string): Iterable<[name: string, value: Uint8Array]> {
    return this.#machine.bookkeeping(prefix);
  }

  snapshot(): { readonly last: LogId; content(): AsyncIterable<Uint8Array> } {
    this.#process.stirred = true;
    return this.#machine.snapshot();
  }

  async restore(last: LogId, content: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#machine.restore(last, content);
    this.#ear.restored(this.hub.size);
    this.#nextHash = roundUp(this.#machine.store.revision);
  }

  close(): Promise<void> {
    return this.#machine.close();
  }

  range(request: KvRequest & { kind: 'range' }): unknown {
    return this.#machine.range({
      key: toBytes(request.key),
      rangeEnd: toBytes(request.rangeEnd ?? ''),
      limit: 0,
      revision: 0,
      sortOrder: 0,
      sortTarget: 0,
      serializable: false,
      keysOnly: false,
      countOnly: false,
      minModRevision: 0,
      maxModRevision: 0,
      minCreateRevision: 0,
      maxCreateRevision: 0,
    });
  }

  /** Serves lagging watchers in a later turn, as a server does. */
  #stepLater(): void {
    const { changesMax, stepUs } = this.#settings;
    this.#process.world.after(stepUs, 'turn', this.#process, () => {
      if (this.hub.step(changesMax)) this.#stepLater();
    });
  }

  #answered(results: unknown[] | null): unknown[] | null {
    if (results === null) return null;
    this.#results = results;
    return results.map((result, i) => (this.#awaited!.has(this.#commands[i]!) ? result : NOT_MADE));
  }

  #compareHash(): void {
    const { revision, compactRevision } = this.#machine.store;
    if (revision < this.#nextHash) return;
    const at = this.#nextHash;
    this.#nextHash = roundUp(revision);
    // The hash covers only uncompacted history, so it is comparable only at equal compact revisions.
    if (at < compactRevision) return;
    const hash = this.#machine.hash(at);
    if (isRefusal(hash)) return;
    this.#ear.hashed(at + compactRevision / 2 ** 24, Number(hash.hash));
  }
}

function roundUp(revision: number): number {
  return (Math.floor(revision / HASH_EVERY) + 1) * HASH_EVERY;
}

/** Hashes a result structurally, which is cheaper than hashing its text. */
function hashValue(hash: number, value: unknown): number {
  if (typeof value === 'number') return mix32(mix32(hash, value | 0), Math.floor(value / 2 ** 32));
  if (value instanceof Uint8Array) return hashBytes(hash, value);
  if (typeof value !== 'object' || value === null) return mix32(hash, hashText(String(value)));
  let h = hash;
  for (const key in value) h = hashValue(h, (value as Record<string, unknown>)[key]);
  return mix32(h, 0x5bd1e995);
}
