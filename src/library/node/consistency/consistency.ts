// Connects the checks of a node's state machine: the comparison of results, replays and states, and the reaction to a fault.

import { KontikiError } from '../../../core/base/errors.ts';
import type { LocalProblem, ServiceStatus } from '../../../core/base/member-status.ts';
import type { LogIndex } from '../../../core/raft/types.ts';
import { outOfServiceError } from '../../../core/replica/driver/service.ts';
import type { NodeReplica } from '../../../core/replica/replica.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { captureBackup } from '../backups/take-backup.ts';
import { ApplyProgress } from '../machine/apply-progress.ts';
import { contentOf } from '../machine/envelope.ts';
import type { MachineSettings } from '../machine/machine-settings.ts';
import type { AnyStateMachine } from '../machine/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';
import type { NodeParts } from '../parts.ts';
import { Announcer } from './announcer.ts';
import { Comparer } from './comparer.ts';
import { FaultHandler } from './fault-handler.ts';
import { type RepairOptions, repairState } from './repair-state.ts';

const REPAIR_ADVICE =
  'Its data is kept. Correct the program, call repair({ keep }) on a running node with the id of a node whose data is right, which may be this one, and start this node.';

type Parts = Omit<NodeParts<AnyStateMachine>, 'machine' | 'codecs' | 'createReplica'>;

interface Host {
  readonly machine: TypedMachine<AnyStateMachine>;
  readonly replica: NodeReplica;
  serviceStatus(): ServiceStatus;
  serviceChanged(refusal: string | null): void;
}

export class Consistency {
  readonly announcer: Announcer;
  readonly machineSettings: Pick<MachineSettings, 'divergenceCheck' | 'progress' | 'onCompared'>;
  comparer!: Comparer;
  /** Null on an instance. */
  faults: FaultHandler | null = null;
  readonly #parts: Parts;
  readonly #progress: ApplyProgress | undefined;
  #host!: Host;
  /** The version of the program that ran on this node's data before this process. */
  #previousVersion = Number.POSITIVE_INFINITY;
  #encoded = { index: 0, at: 0 };

  constructor(parts: Parts, version: number) {
    this.#parts = parts;
    this.announcer = new Announcer({
      ...parts,
      version,
      ignoresWording: () =>
        this.comparer.isSupported || this.#host.machine.tables.supports('stateComparison'),
      resultDiffers: (index, others) => {
        if (!this.comparer.isSupported) return false;
        this.comparer.resultDiffers(index, others);
        return this.faults !== null && !parts.devChecks;
      },
      replayChanged: what =>
        parts.failed(
          `the replay of the log gave ${what} another result than its caller got, so the state may contradict what callers were told.`,
        ),
      mayReport: () => !this.comparer.hasUnannouncedCopy,
      onTick: () => this.#tick(),
    });
    const file = parts.sideFiles?.progress;
    this.#progress = file && new ApplyProgress(file, parts.warn);
    this.machineSettings = {
      divergenceCheck: this.announcer.divergenceCheck,
      progress: this.#progress,
      onCompared: (index, command) => {
        this.comparer.applied(index, command);
        this.faults?.check();
      },
    };
  }

  /** The machine and the replica need this object first. */
  attach(host: Host): void {
    const { divergenceCheck } = this.announcer;
    const { replica } = host;
    const common = { ...this.#parts, ...host };
    this.#host = host;
    this.comparer = new Comparer({ ...common, isPast: index => divergenceCheck.isPast(index) });
    if (replica.control === undefined) return;
    this.faults = new FaultHandler({
      ...common,
      control: replica.control,
      comparer: this.comparer,
      statuses: () => replica.statuses.all('cluster', host.serviceStatus()),
      setAside: () => this.#setAside(),
      outvotedError: index => divergenceCheck.outvotedError(index, REPAIR_ADVICE),
    });
  }

  begin(): void {
    const { machine, replica } = this.#host;
    this.announcer.begin(replica.driver, machine, replica);
    const log = { applied: machine.applied.index, last: replica.report().raft.last.index };
    this.#progress?.begin(log, index => this.#commandAt(index));
    this.comparer.begin();
    this.faults?.begin();
  }

  /** Waits for the replay of the log, or until the node knows that it keeps running without. */
  async started(replayed: Promise<void>): Promise<void> {
    if (this.faults === null) return replayed;
    await Promise.race([replayed, this.faults.keptRunning]);
    const { applied, tables } = this.#host.machine;
    if (applied.index > 0) this.#previousVersion = tables.versionAt(this.#parts.id);
    await this.faults.settled();
  }

  /** Whether close() saves a snapshot, which keeps the next release from replaying the commands of this one. */
  canSaveState(): boolean {
    const { lastCommandIndex, tables, state, user, version } = this.#host.machine;
    if (this.faults === null || lastCommandIndex === 0 || !tables.supports('closingSnapshots'))
      return false;
    // The next start may be a rollback, or send the snapshot to a node that is not updated.
    const others =
      version === 1 ? [] : this.comparer.roster().members.filter(id => id !== this.#parts.id);
    const oldest = Math.min(this.#previousVersion, ...others.map(id => tables.versionAt(id)));
    if ((user.snapshotReadableFrom ?? version) > oldest) return false;
    if (!state.hasSharedObject) return true;
    this.#parts.warn(
      'the state has one object in two places, which a snapshot turns into two objects. close() therefore saves none, but later snapshots will. Store the object once, and refer to it by its id.',
    );
    return false;
  }

  stop(): void {
    this.announcer.stop();
    this.comparer.stop();
    this.faults?.stop();
    this.#progress?.close();
  }

  get problems(): LocalProblem[] {
    const { versionProblems, divergenceCheck } = this.announcer;
    const { changed } = divergenceCheck.replay;
    return [
      ...versionProblems.problems,
      ...(this.faults?.problems ?? []),
      ...this.comparer.problems,
      ...localProblem('REPLAY_DIFFERS', changed && `The first is ${changed}.`),
      ...localProblem('STATE_UNSAVABLE', this.#host.machine.state.unsavable),
    ];
  }

  stalled(error: KontikiError, index: LogIndex): void {
    const { backend, isOutdated } = this.#host.machine;
    backend?.abandonBatch();
    this.faults!.stalled({ error, index, isOutdated });
  }

  /** Called when another node's snapshot has replaced the state. */
  restored(index: LogIndex): void {
    // An instance also restores the snapshot that it has made of its own replay.
    if (this.faults !== null) this.announcer.divergenceCheck.replay.forget();
    this.comparer.restored(index);
    this.faults?.restored();
  }

  checkServes(): void {
    if (this.faults?.refusal) throw outOfServiceError(this.faults.refusal);
  }

  checkGivesCopies(): void {
    this.checkServes();
    if (this.faults?.givesCopies === false)
      throw new KontikiError(
        'INVALID_STATE',
        'not-applied',
        "this node's state differs from that of most nodes, so it makes no backup. Ask another node.",
      );
  }

  repair(options: RepairOptions): Promise<void> {
    return repairState({ ...this.#parts, ...this.#host, comparer: this.comparer }, options);
  }

  #tick(): void {
    const { clock, compareMs } = this.#parts;
    const { lastCommandIndex: index, state } = this.#host.machine;
    this.#progress?.clear();
    this.comparer.tick();
    this.faults?.check();
    if (index === this.#encoded.index || clock.now() - this.#encoded.at < compareMs) return;
    this.#encoded = { index, at: clock.now() };
    state.checkSavable();
  }

  async #setAside(): Promise<void> {
    const { sideFiles, clock, warn } = this.#parts;
    const path = await sideFiles?.setAside(() => captureBackup({ ...this.#host, clock }, null));
    if (path !== undefined)
      warn(
        `this node's state may be replaced, and is kept as the backup ${path}. Delete it when you no longer need it.`,
      );
  }

  #commandAt(index: LogIndex): { readonly command: unknown } | null {
    const { machine, replica } = this.#host;
    const entry = replica.driver.entryAt(index);
    if (entry?.kind !== 'command' || this.#parts.skipCommands.includes(index)) return null;
    try {
      const content = contentOf(entry.data);
      return content.note === null ? { command: machine.decode(content.command, index) } : null;
    } catch {
      return null;
    }
  }
}
