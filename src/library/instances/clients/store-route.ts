// The route of a client that reaches no instance, but has the service's store. It follows the journal and sends its calls
// as a standby does. It only reads the lease, so it never takes over.

import type { Clock } from '../../../core/base/clock.ts';
import type { LockDelay } from '../../../core/base/lock-delay.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { ReplicaEvents } from '../../../core/replica/replica.ts';
import { TimeLimit } from '../../node/backups/time-limit.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import { TypedMachine } from '../../node/machine/typed-machine.ts';
import { CHECKPOINT_DEFAULTS, type CheckpointSettings } from '../../stores/checkpoint-options.ts';
import type { PendingCall } from '../calls/requests.ts';
import { perform } from '../calls/requests.ts';
import { JournalStore } from '../journal/store.ts';
import { isJournaled } from '../lease/record.ts';
import { LeaseStore } from '../lease/store.ts';
import { Mailboxes, Poller } from '../standby/mailboxes.ts';
import { CLIENT_VERSION } from '../standby/messages.ts';
import { Standby } from '../standby/standby.ts';
import { readCheckpoint } from '../state/checkpoint-format.ts';
import type { KeptState } from '../state/kept-state.ts';
import { MapReader } from './map-reader.ts';
import { mapTooLargeError } from './texts.ts';

interface StoreRouteParts {
  readonly id: NodeId;
  readonly service: string;
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly checkpoint: CheckpointSettings;
  /** The node's own tables. */
  readonly state: KeptState;
  readonly events: ReplicaEvents;
  changed(): void;
  failed(text: string): void;
}

/** An instance on this machine usually answers within this time, and the store is then never called. */
const FIRST_LOOK_MS = 250;
const LOOK_MS = 500;

/** The locks, schedules and maps of any service. It passes over the commands and the state of the service's own machine. */
class TablesOnly extends TypedMachine<AnyStateMachine> {
  constructor() {
    super({ commandVersion: CLIENT_VERSION, apply() {}, snapshot: () => null, restore() {} });
    this.state.restore = async () => {};
  }

  override decode(): null {
    return null;
  }
}

export class StoreRoute {
  /** True once the client's calls take this route. That is final. */
  isUsed = false;
  readonly #parts: StoreRouteParts;
  readonly #machine = new TablesOnly();
  readonly #maps = new MapReader(this.#machine.maps, 'store');
  readonly #stopped = new AbortController();
  readonly #standby: Standby;
  readonly #running: readonly { stop(): void }[];
  #hasTables = false;
  #hasCluster = false;
  #leaseProblem: string | null = null;

  constructor(parts: StoreRouteParts) {
    const { clock, checkpoint } = parts;
    const { store, leaseMs = CHECKPOINT_DEFAULTS.leaseMs } = checkpoint;
    const leases = new LeaseStore(store, clock, leaseMs);
    const journal = new JournalStore(store, clock, leaseMs);
    const mailboxes = new Mailboxes(store, clock, leaseMs);
    const search = new Poller(clock, () => this.#lookForCluster(leases));
    this.#parts = parts;
    this.#standby = this.#createStandby(journal, mailboxes);
    this.#running = [search, this.#standby, leases, journal, mailboxes];
    search.within(FIRST_LOOK_MS);
  }

  get leader(): NodeId {
    return this.#standby.leader;
  }

  get cluster(): number {
    return this.#standby.cluster;
  }

  get formats(): number {
    return this.#standby.formats;
  }

  /** Null if the store works, and shows no running cluster. */
  get problem(): string | null {
    const problem = this.#standby.problem ?? this.#leaseProblem;
    if (problem !== null) return `the store fails: ${problem}`;
    return this.#hasCluster
      ? 'no leader has answered through the store. Check that the service runs'
      : null;
  }

  tick(): void {
    this.#standby.tick(this.#hasCluster);
  }

  /** Called once a leader has answered. From then on, the node's tables follow the journal. */
  use(): void {
    this.isUsed = true;
    this.#copyTables();
    this.#machine.tables.onShared = command =>
      void (this.#hasTables && this.#parts.state.tables.applyShared(command));
  }

  take(call: PendingCall): void {
    const { request, sink } = call;
    const query = request.do === 'read' ? request.query : undefined;
    const applied = () => {
      const entries = this.#maps.read(query!);
      if (entries === null) sink.failed(mapTooLargeError());
      else sink.applied(entries, 0, 0);
    };
    perform(this.#standby.caller!, query ? { ...call, sink: { ...sink, applied } } : call);
  }

  lockDelay(): LockDelay | null {
    return this.#standby.lockDelay();
  }

  stop(): void {
    this.#stopped.abort(new Error('the client has stopped'));
    for (const part of this.#running) part.stop();
  }

  async #lookForCluster(leases: LeaseStore): Promise<number | null> {
    const result = await leases.perform({ kind: 'load' });
    const record = result.kind === 'loaded' && result.record !== 'damaged' ? result.record : null;
    this.#leaseProblem = result.kind === 'failed' ? result.problem : null;
    this.#hasCluster = record?.state === 'running' && isJournaled(record);
    if (!this.#hasCluster || this.#stopped.signal.aborted) return LOOK_MS;
    this.tick();
    return null;
  }

  #copyTables(): void {
    if (this.isUsed)
      this.#parts.state.tables.loadShared(
        this.#machine.tables.sharedIndex,
        this.#machine.tables.sharedImage(),
      );
  }

  #createStandby(journal: JournalStore, mailboxes: Mailboxes): Standby {
    const { clock, service, checkpoint, events, failed } = this.#parts;
    const { store, timeoutMs = CHECKPOINT_DEFAULTS.timeoutMs } = checkpoint;
    const limit = () => new TimeLimit(clock, timeoutMs, this.#stopped.signal, 'checkpoint');
    return new Standby({
      ...this.#parts,
      journal,
      mailboxes,
      version: CLIENT_VERSION,
      machine: this.#machine,
      readCheckpoint: needsImage => readCheckpoint({ store, clock, service }, limit(), needsImage),
      events: { ...events, applied() {}, restored: () => this.#copyTables() },
      hasState: () => this.#hasTables,
      stateChanged: ({ kind }) => void (this.#hasTables = kind === 'followed'),
      alarm: failed,
    });
  }
}
