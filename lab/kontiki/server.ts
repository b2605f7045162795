// One Kontiki server of the lab. Driver, core, write-ahead log and snapshot files are the production code.
// Clock, disk and network are simulated, and the disk outlives each crash.

import { Driver } from '../../src/core/engine/driver/driver.ts';
import type { DriverLimits, ReplyCodec } from '../../src/core/engine/driver/driver-types.ts';
import type { Machine } from '../../src/core/engine/driver/machine.ts';
import { DEFAULTS, type RaftConfig } from '../../src/core/engine/raft/config.ts';
import type { RaftReport } from '../../src/core/engine/raft/report.ts';
import {
  type Entry,
  type LogIndex,
  NO_NODE,
  type NodeId,
} from '../../src/core/engine/raft/types.ts';
import type { Loss } from '../../src/core/engine/storage/memory/inode.ts';
import { openLogStore } from '../../src/core/engine/storage/open.ts';
import { jsonCodec } from '../../src/library/node/interfaces/state-machine.ts';
import { SimDisk } from '../../src/verify/sim/environment/sim-disk.ts';
import { tracked, WatchedCore, WatchedStore } from '../../src/verify/sim/oracles/watched.ts';
import { Prng } from '../../src/verify/sim/time/prng.ts';
import { Process } from '../../src/verify/sim/time/process.ts';
import { SimClock } from '../../src/verify/sim/time/sim-clock.ts';
import type { World } from '../../src/verify/sim/time/world.ts';
import type { Server, ServerView, Settings } from '../cluster/server.ts';
import { LabTransport, type TransportParts } from './transport.ts';

export const TICK_MS = 10;
/** Elections begin after 300 to 600 ms. Production waits 1 to 2 s. */
export const ELECTION_TICKS = 30;
const HEARTBEAT_TICKS = 10;
const CLUSTER_ID = 1;
const STORE = { segmentBytes: 32 * 1024, alignBytes: 512, trailingEntries: 0 };
const SNAPSHOT_FILES = 'snapshots/';
/** The result of a command shows in the applied log. */
const IGNORE_RESULT = { applied() {}, failed() {} };
const encoder = new TextEncoder();
const decoder = new TextDecoder();

export interface KontikiSettings extends Settings {
  /** Whether a new leader appends an empty entry, as in production. Without it, indexes count only commands. */
  readonly noop?: boolean;
  readonly raft?: Partial<RaftConfig>;
  /** Overrides `raft` for single nodes. */
  readonly raftOf?: (node: NodeId) => Partial<RaftConfig>;
  readonly limits?: Partial<DriverLimits>;
  /** The mean duration of an fsync. */
  readonly syncMs?: number;
}

export interface ServerParts extends TransportParts {
  readonly world: World;
  readonly settings: KontikiSettings;
  createMachine(process: Process): Machine;
  /** Called when the server stops by itself. */
  stopped(error: unknown): void;
}

interface Incarnation {
  readonly process: Process;
  readonly transport: LabTransport;
  driver: Driver | null;
  machine: Machine | null;
  core: WatchedCore | null;
}

type CoreParts = Parameters<NonNullable<ConstructorParameters<typeof Driver>[0]['createCore']>>;

export class KontikiServer implements Server {
  readonly node: NodeId;
  readonly disk: SimDisk;
  /** The fate of unsynced writes when the server dies at a disk operation (`disk.mood.dieAt`). */
  deathLoss: Loss = 'lost';
  snapshotsInstalled = 0;
  readonly #parts: ServerParts;
  readonly #entries = new Map<LogIndex, Entry>();
  #incarnation: Incarnation | null = null;
  #starts = 0;

  constructor(node: NodeId, parts: ServerParts) {
    this.node = node;
    this.#parts = parts;
    const { syncMs = 1 } = parts.settings;
    this.disk = new SimDisk(`server-${node}`, this.#random('disk'), syncMs * 1000);
    this.disk.onDeath = () => {
      parts.world.after(0, 'fault', null, () => this.kill(this.deathLoss));
    };
  }

  get isUp(): boolean {
    return this.#incarnation !== null;
  }

  get isRunning(): boolean {
    return this.driver !== null;
  }

  get isPaused(): boolean {
    return (this.#incarnation?.process.pausedUntil ?? 0) > this.#parts.world.now;
  }

  get term(): number {
    return this.isRunning ? this.#incarnation!.core!.currentTerm : -1;
  }

  get isLeader(): boolean {
    return this.isRunning && this.#incarnation!.core!.isLeader;
  }

  get driver(): Driver | null {
    return this.#incarnation?.driver ?? null;
  }

  get process(): Process {
    return this.#incarnation!.process;
  }

  get machine(): Machine | null {
    return this.#incarnation?.machine ?? null;
  }

  get raft(): RaftReport {
    return this.driver!.report().raft;
  }

  /** The size of the largest complete snapshot file. */
  get snapshotBytes(): number {
    let bytes = 0;
    for (const [path, file] of this.disk.files) {
      const isComplete = path.startsWith(SNAPSHOT_FILES) && !/\.(tmp|part)$/.test(path);
      if (isComplete) bytes = Math.max(bytes, file.size);
    }
    return bytes;
  }

  view(): ServerView | null {
    if (!this.isRunning) return null;
    const { role, currentTerm, votedFor, commitIndex, appliedIndex, compacted, last } = this.raft;
    return {
      role,
      term: currentTerm,
      votedFor: votedFor === NO_NODE ? null : votedFor - 1,
      commitIndex,
      lastApplied: appliedIndex,
      snapshotIndex: compacted.index,
      lastIndex: last.index,
      entryAt: index => {
        const { term, kind, data } = this.#entries.get(index)!;
        return { term, command: kind === 'command' ? decoder.decode(data) : '' };
      },
    };
  }

  /** Loading the state takes virtual time. `driver` is set afterwards. */
  start(): void {
    if (this.#incarnation !== null) throw new Error(`node ${this.node} is already up`);
    const process = new Process(this.#parts.world, this.node, 0);
    const transport = new LabTransport(process, this.#parts);
    const incarnation = { process, transport, driver: null, machine: null, core: null };
    this.#incarnation = incarnation;
    this.#starts += 1;
    this.disk.attach(process);
    process.enter(() => {
      tracked(process, this.#boot(incarnation)).catch(error => this.#stopped(process, error));
    });
  }

  /** Suspends the process. Its events wait until it resumes. */
  pause(ms: number): void {
    const { world } = this.#parts;
    world.pause(this.process, world.now + ms * 1000);
  }

  /** `loss` is the fate of unsynced writes. */
  kill(loss: Loss = 'lost'): void {
    const incarnation = this.#incarnation;
    if (incarnation === null) return;
    this.#incarnation = null;
    incarnation.driver?.kill();
    void incarnation.transport.close();
    incarnation.process.die();
    this.disk.release(loss);
  }

  submit(command: string): number | null {
    const { driver } = this;
    if (driver === null || !driver.isLeader || this.isPaused) return null;
    const before = this.raft.last.index;
    this.process.enter(() => driver.propose(encoder.encode(command), IGNORE_RESULT));
    // The core takes proposals at the end of the driver's turn.
    this.process.runTurns();
    const { last, role } = this.raft;
    return role === 'leader' && last.index === before + 1 ? last.index : null;
  }

  async #boot(incarnation: Incarnation): Promise<void> {
    const { process, transport } = incarnation;
    const { shadow, settings, world, createMachine } = this.#parts;
    const { servers, snapshotEvery = Number.MAX_SAFE_INTEGER, firstClockSpeed = 1 } = settings;
    const identity = { clusterId: CLUSTER_ID, nodeId: this.node };
    const store = await openLogStore({ disk: this.disk, identity, options: STORE });
    if (process.isDead) return;
    const reference = shadow.node(this.node);
    reference.recovered(store.recovered);
    this.#remember(store.recovered?.entries ?? []);
    const machine = createMachine(process);
    // A server that is added later waits for a leader to send the configuration.
    const voters = this.node > servers ? [] : Array.from({ length: servers }, (_, i) => i + 1);
    const driver = new Driver({
      raft: this.#raftConfig(),
      tickMs: TICK_MS,
      clock: new SimClock(process, this.node === 1 ? (firstClockSpeed - 1) * 1e6 : 0),
      store: new WatchedStore(store, process, reference),
      transport,
      machine,
      initialConfig: { voters, outgoing: [], learners: [], learnersNext: [] },
      limits: { snapshotCount: snapshotEvery, ...settings.limits },
      replies: jsonCodec as ReplyCodec,
      events: {
        restored: () => {
          this.snapshotsInstalled += 1;
        },
        stopped: error => this.#stopped(process, error),
      },
      createCore: (...parts) => (incarnation.core = this.#watchedCore(process, parts)),
    });
    await driver.start();
    if (process.isDead) return;
    incarnation.machine = machine;
    incarnation.driver = driver;
    world.activity += 1;
  }

  #watchedCore(process: Process, parts: CoreParts): WatchedCore {
    const { shadow } = this.#parts;
    const reference = shadow.node(this.node);
    const checkReady = reference.watchReady(shadow);
    return new WatchedCore(
      process,
      {
        begins: (...recovered) => reference.begins(...recovered),
        step: (event, input, core) => shadow.step(event, input, core),
        ready: (ready, commit, commitIndex) => {
          this.#remember(ready.entries);
          checkReady(ready, commit, commitIndex);
        },
        sample: (before, after) => reference.sample(before, after),
      },
      ...parts,
    );
  }

  #remember(entries: readonly Entry[]): void {
    for (const entry of entries) this.#entries.set(entry.index, entry);
  }

  #raftConfig(): RaftConfig {
    const { noop = false, raft, raftOf } = this.#parts.settings;
    const random = this.#random('raft', this.#starts);
    return {
      ...DEFAULTS,
      electionTicks: ELECTION_TICKS,
      heartbeatTicks: HEARTBEAT_TICKS,
      // Scenarios are short, so a few missed entries must be enough to need a snapshot.
      trailingEntries: 0,
      heldEntriesMax: 0,
      noop,
      ...raft,
      ...raftOf?.(this.node),
      id: this.node,
      random: () => random.float(),
    };
  }

  #stopped(process: Process, error: unknown): void {
    if (error !== null && !process.isDead) this.#parts.stopped(error);
  }

  #random(...names: (string | number)[]): Prng {
    return Prng.stream(this.#parts.settings.seed ?? 1, 'server', this.node, ...names);
  }
}
