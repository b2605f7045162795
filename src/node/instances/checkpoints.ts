// An instance's use of the checkpoint store: the load and the claim before a bootstrap, the leader's timed saves, and
// the save of an instance that stops with the last copy. The store is the user's code, and may fail or hang.

import { type Clock, wallOf } from '../../base/clock.ts';
import { KontikiError, messageOf } from '../../base/errors.ts';
import type { Log } from '../../base/log.ts';
import { paced } from '../../base/pace.ts';
import type {
  BootstrapPlan,
  CheckpointInfo,
  CheckpointLoaded,
  CheckpointVersion,
  SaveOutcome,
} from '../../members/instances/io.ts';
import type { CheckpointCounts } from '../../replica/replica.ts';
import { FORMATS_PREVIOUS, WIRE_VERSION } from '../../wire/message.ts';
import {
  CHECKPOINT_DEFAULTS,
  type CheckpointSettings,
  checkService,
  type InstanceCheckpoint,
} from '../backups/checkpoint-options.ts';
import { type BackupHeader, BackupReader, writeBackup } from '../backups/format.ts';
import { loadFrom, saveWhole, withAdvice } from '../backups/store-calls.ts';
import { TimeLimit } from '../backups/time-limit.ts';
import type { KeptState } from './kept-state.ts';

export interface CheckpointsHost {
  readonly clock: Clock;
  /** The option `cluster`. */
  readonly service: string;
  readonly machine: KeptState;
  readonly log: Log;
  /** Reports a problem that needs an operator, even when there is no logger. */
  alarm(text: string): void;
  /** The id and format version of the cluster that the state comes from. */
  cluster(): { readonly cluster: number; readonly formats: number };
}

type Header = Omit<Required<BackupHeader>, 'time' | 'service' | 'lineage'>;

/** A platform may kill a leaving instance at any moment, so it saves more often. */
const LEAVING_EVERY_MS = 1000;
/** The newest checkpoint, and one to go back to if that is damaged. */
const KEPT = 2;
/** The problem travels in every handshake. */
const PROBLEM_LENGTH_MAX = 500;
const CONFLICT =
  'the store holds a checkpoint of a newer cluster. Make sure that only one cluster of one service uses it. If the other cluster is gone, remove its checkpoints';

export class Checkpoints {
  /** Why the last save failed; null if it succeeded. */
  problem: string | null = null;
  readonly #host: CheckpointsHost;
  readonly #settings: Required<CheckpointSettings>;
  readonly #stopped = new AbortController();
  /** The checkpoint that was loaded last, if it is newer than the instance's own state. */
  #loaded: { readonly header: BackupHeader; readonly image: Uint8Array[] } | null = null;
  #loads = 0;
  #loadProblem = '';
  #isSaving = false;
  #triedAt = Number.NEGATIVE_INFINITY;
  #savedIndex = 0;
  #conflicts = 0;
  #counts: CheckpointCounts = { checkpoints: 0, checkpointsFailed: 0, lastCheckpointTime: 0 };

  constructor(host: CheckpointsHost, settings: CheckpointSettings) {
    const { everyMs = CHECKPOINT_DEFAULTS.everyMs, timeoutMs = CHECKPOINT_DEFAULTS.timeoutMs } =
      settings;
    this.#host = host;
    this.#settings = { store: settings.store, everyMs, timeoutMs };
  }

  get counts(): CheckpointCounts {
    return this.#counts;
  }

  /** Whether this instance's last save has succeeded. */
  get isWorking(): boolean {
    return this.#counts.checkpoints > 0 && this.problem === null && this.#conflicts === 0;
  }

  /** Reads and verifies the newest checkpoint. Never rejects. */
  async load(): Promise<Pick<CheckpointLoaded, 'found' | 'problem'>> {
    try {
      return { found: await this.#read(), problem: null };
    } catch (error) {
      const problem = messageOf(withAdvice(error, 'checkpoint')).slice(0, PROBLEM_LENGTH_MAX);
      if (problem !== this.#loadProblem && !this.#stopped.signal.aborted)
        this.#host.alarm(`the checkpoint can't be loaded: ${problem}`);
      this.#loadProblem = problem;
      return { found: null, problem };
    }
  }

  async #read(): Promise<CheckpointInfo | null> {
    const load = ++this.#loads;
    const limit = this.#limit();
    let reader: BackupReader | undefined;
    try {
      const bytes = await loadFrom(this.#settings.store, limit, this.#host.clock);
      if (bytes === null) return null;
      reader = new BackupReader(bytes);
      const header = await reader.header();
      checkService(header.service, this.#host.service);
      const info = infoOf(header);
      if (info.index <= this.#host.machine.applied.index) return info;
      const image: Uint8Array[] = [];
      for await (const block of reader.image()) image.push(block.slice());
      if (load === this.#loads) this.#loaded = { header, image };
      return info;
    } finally {
      await reader?.close();
      limit.end();
    }
  }

  /** Saves the first state of a new cluster under its generation. Never rejects. */
  async claim(plan: BootstrapPlan, replacesUpTo: CheckpointVersion): Promise<SaveOutcome> {
    const { cluster, index, formats, source } = plan;
    const header = { cluster, index, token: index, generation: index, formats };
    const loaded = this.#loaded;
    const image = () =>
      source === 'checkpoint' ? streamOf(loaded!.image) : this.#host.machine.snapshot().content();
    return this.#save(header, image, replacesUpTo);
  }

  /** Replaces the state machine's content with the loaded checkpoint. No replica may be running. */
  async restore(): Promise<void> {
    const { machine, clock, log } = this.#host;
    const { header, image } = this.#loaded!;
    this.#loaded = null;
    const name = `the checkpoint of ${new Date(header.time).toISOString()}`;
    log('info', `starting from ${name}`);
    try {
      await machine.restore({ term: 1, index: header.index }, paced(streamOf(image), clock));
    } catch (cause) {
      const text = `the state machine's restore() or codec failed on ${name}: ${messageOf(cause)}. The checkpoint is intact: deploy a release that can read it.`;
      throw new KontikiError('MACHINE_FAILED', 'not-applied', text, { cause });
    }
  }

  /** Called regularly while the instance is in a cluster. The leader saves if the state has changed. */
  tick(isLeader: boolean, isLeaving: boolean): void {
    const { clock } = this.#host;
    const { everyMs } = this.#settings;
    const intervalMs = isLeaving ? Math.min(everyMs, LEAVING_EVERY_MS) : everyMs;
    this.#loaded = null;
    // Only the leader finds out when the store works again.
    if (!isLeader) this.problem = null;
    if (!isLeader || this.#isSaving || clock.now() - this.#triedAt < intervalMs) return;
    this.#isSaving = true;
    void this.saveState().then(outcome => {
      this.#isSaving = false;
      this.#triedAt = clock.now();
      this.#conflicts = outcome === 'conflict' ? this.#conflicts + 1 : 0;
      // One conflict is usual when another leader of this cluster has just saved.
      if (this.#conflicts > 1) this.#failed(CONFLICT);
    });
  }

  /** Saves the state that the instance has applied, all of which is committed. Never rejects. */
  async saveState(): Promise<SaveOutcome> {
    const { machine } = this.#host;
    const { index } = machine.applied;
    if (index === this.#savedIndex) return 'saved';
    if (!machine.isSettled) return 'failed';
    const version = { generation: machine.locks.tokenFloor, index };
    const header = { ...this.#host.cluster(), ...version, token: machine.locks.tokenAt(index) };
    const outcome = await this.#save(header, () => machine.snapshot().content(), version);
    if (outcome === 'saved') this.#savedIndex = index;
    return outcome;
  }

  stop(): void {
    this.#stopped.abort(new Error('the instance has stopped'));
  }

  /** @param image Called at once, so that it captures the state that the header describes. */
  async #save(
    header: Header,
    image: () => AsyncIterable<Uint8Array>,
    replacesUpTo: CheckpointVersion,
  ): Promise<SaveOutcome> {
    const { clock, service } = this.#host;
    const time = Math.floor(wallOf(clock));
    const limit = this.#limit();
    try {
      const bytes = writeBackup({ ...header, time, service }, paced(image(), clock));
      const { cluster, index, generation } = header;
      const facts = { cluster, index, generation, createdAt: new Date(time), isCurrent: false };
      const checkpoint: InstanceCheckpoint = { ...facts, [Symbol.asyncIterator]: () => bytes };
      const options = { keep: KEPT, signal: limit.signal, replacesUpTo };
      const isSaved = await saveWhole(checkpoint, limit, async watched =>
        checked(await this.#settings.store.save(watched, options)),
      );
      if (!isSaved) return 'conflict';
      this.problem = null;
      const checkpoints = this.#counts.checkpoints + 1;
      this.#counts = { ...this.#counts, checkpoints, lastCheckpointTime: time / 1000 };
      return 'saved';
    } catch (error) {
      if (!this.#stopped.signal.aborted) this.#failed(messageOf(error));
      return 'failed';
    } finally {
      limit.end();
    }
  }

  #failed(why: string): void {
    this.#counts = { ...this.#counts, checkpointsFailed: this.#counts.checkpointsFailed + 1 };
    this.problem = `a checkpoint was not saved, so later writes are lost if all instances stop: ${why}`;
    this.#host.alarm(this.problem);
  }

  #limit(): TimeLimit {
    const { timeoutMs } = this.#settings;
    return new TimeLimit(this.#host.clock, timeoutMs, this.#stopped.signal, 'checkpoint');
  }
}

/** A backup has neither a generation nor a format version, and can serve as the first checkpoint. */
function infoOf(header: BackupHeader): CheckpointInfo {
  const { index, token, time, generation = 0, formats = FORMATS_PREVIOUS } = header;
  if (formats > WIRE_VERSION)
    throw new Error(`it has cluster format ${formats}, which needs a newer release of Kontiki`);
  // The cluster may have given out tokens after the save, but fewer than one per microsecond.
  return { generation, index, formats, token: Math.max(token, time * 1000) };
}

/** A store that returns nothing has probably ignored the condition. */
function checked(isSaved: unknown): boolean {
  if (typeof isSaved === 'boolean') return isSaved;
  throw new Error('save() must compare with `replacesUpTo`, and return true or false');
}

async function* streamOf(blocks: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  yield* blocks;
}
