// An instance's use of the checkpoint store: the load and the claim before a bootstrap, the leader's timed saves, the
// save of an instance that stops with the last copy, and states that are saved aside.
// The store is the user's code, and may fail or hang.

import { type Clock, pause, wallOf } from '../base/clock.ts';
import { KontikiError, messageOf } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import { paced } from '../base/pace.ts';
import { TOKEN_MARGIN } from '../members/token-margin.ts';
import { type BackupHeader, BackupReader, writeBackup } from '../node/backups/format.ts';
import { loadFrom, saveWhole, withAdvice } from '../node/backups/store-calls.ts';
import { TimeLimit } from '../node/backups/time-limit.ts';
import type { LogIndex } from '../raft/types.ts';
import type { CheckpointCounts } from '../replica/replica.ts';
import {
  CHECKPOINT_DEFAULTS,
  type CheckpointSettings,
  type CheckpointVersion,
  checkService,
  type InstanceCheckpoint,
} from '../stores/checkpoint-options.ts';
import { FORMATS_PREVIOUS, WIRE_VERSION } from '../wire/message.ts';
import type { BootstrapPlan, CheckpointInfo, CheckpointLoaded, SaveOutcome } from './core/io.ts';
import { type InstanceStatus, PROBLEM_LENGTH_MAX } from './core/status.ts';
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
  holdsLease(): boolean;
  raiseTokens(above: number): void;
}

interface Loaded {
  readonly header: BackupHeader;
  /** Empty if the state is not needed. */
  readonly image: Uint8Array[];
}

type Header = Omit<Required<BackupHeader>, 'time' | 'service' | 'lineage'>;

/** A platform may kill a leaving instance at any moment, so it saves more often. */
const LEAVING_EVERY_MS = 1000;
/** The interval after a finished run: at least `ms`, and long enough that a large state costs little time and traffic. */
const AFTER_RUN = { ms: 1000, perSaveMs: 20, bytesPerMs: 200 };
const LAST_SAVE = { everyMs: 1000, withinMs: 5000 };
const SAVE_SOON_MS_MAX = 5000;
/** The newest checkpoint, and one to go back to if that is damaged. */
const KEPT = 2;
const CONFLICT =
  'the store holds a checkpoint of a newer cluster. Make sure that only one cluster of one service uses it. If the other cluster is gone, remove its checkpoints';
const OUTRANKED =
  'the store holds a checkpoint of another cluster, which ran beside this one. This cluster has the lease, so it replaces that checkpoint and revokes its locks to get higher fencing tokens. The writes of the other cluster are lost.';

export class Checkpoints {
  /** Why the last save failed; null if it succeeded. */
  problem: string | null = null;
  readonly #host: CheckpointsHost;
  readonly #settings: Required<Pick<CheckpointSettings, 'store' | 'everyMs' | 'timeoutMs'>>;
  readonly #stopped = new AbortController();
  #loaded: Loaded | null = null;
  /** The callers of saveSoon(). */
  readonly #waiting = new Set<() => void>();
  #loads = 0;
  #loadProblem = '';
  #isSaving = false;
  #triedAt = Number.NEGATIVE_INFINITY;
  #saved = { index: 0, generation: 0, formats: 0 };
  #afterRunMs = AFTER_RUN.ms;
  #savingAside: Promise<unknown> | null = null;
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

  /** Reads and verifies the newest checkpoint. Keeps its state if that is newer than `ownIndex`. Never rejects. */
  async load(ownIndex: LogIndex): Promise<Pick<CheckpointLoaded, 'found' | 'problem'>> {
    const load = ++this.#loads;
    try {
      const loaded = await this.#read(({ index }) => index > ownIndex);
      if (load === this.#loads) this.#loaded = loaded;
      return { found: loaded && infoOf(loaded.header), problem: null };
    } catch (error) {
      const problem = messageOf(withAdvice(error, 'checkpoint')).slice(0, PROBLEM_LENGTH_MAX);
      if (problem !== this.#loadProblem && !this.#stopped.signal.aborted)
        this.#host.alarm(`the checkpoint can't be loaded: ${problem}`);
      this.#loadProblem = problem;
      return { found: null, problem };
    }
  }

  async #read(needsImage: (info: CheckpointInfo) => boolean): Promise<Loaded | null> {
    const limit = this.#limit();
    let reader: BackupReader | undefined;
    try {
      const bytes = await loadFrom(this.#settings.store, limit, this.#host.clock);
      if (bytes === null) return null;
      reader = new BackupReader(bytes);
      const header = await reader.header();
      checkService(header.service, this.#host.service);
      const image: Uint8Array[] = [];
      if (needsImage(infoOf(header)))
        for await (const block of reader.image()) image.push(block.slice());
      return { header, image };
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

  /** Called regularly. The leader, or an instance in its place, saves if the state has changed. */
  tick(duty: 'leader' | 'substitute' | null, { founded, isLeaving }: InstanceStatus): void {
    if (founded !== 0) this.#loaded = null;
    // Only an instance that saves finds out when the store works again.
    if (duty === null) this.problem = null;
    if (duty === null || this.#isSaving) return;
    if (this.#waiting.size === 0 && !this.#isDue(isLeaving)) return;
    const waiting = [...this.#waiting];
    this.#isSaving = true;
    void this.#saveState().then(async outcome => {
      for (const end of waiting) end();
      const isConflict = outcome === 'conflict' && duty === 'leader';
      this.#conflicts = isConflict ? this.#conflicts + 1 : 0;
      // One conflict is usual when another leader of this cluster has just saved.
      if (this.#conflicts > 1) this.#failed(CONFLICT);
      const isResolved = isConflict && (await this.#outrankStored());
      this.#isSaving = false;
      if (!isResolved || this.#conflicts > 1) this.#triedAt = this.#host.clock.now();
    });
  }

  /** Resolves once the next tick has saved the state. A store that fails or is slow holds nothing up for long. */
  saveSoon(): Promise<void> | null {
    if (this.problem !== null) return null;
    return new Promise(resolve => {
      const end = () => {
        timer.cancel();
        this.#waiting.delete(end);
        resolve();
      };
      const timer = this.#host.clock.after(SAVE_SOON_MS_MAX, end);
      this.#waiting.add(end);
    });
  }

  /** The save of an instance that stops. It is tried again for a few seconds. Never rejects. */
  async saveLast(): Promise<SaveOutcome> {
    const { clock } = this.#host;
    const until = clock.now() + Math.min(LAST_SAVE.withinMs, this.#settings.timeoutMs);
    for (;;) {
      const outcome = await this.#saveState();
      const isOver = clock.now() + LAST_SAVE.everyMs >= until || this.#stopped.signal.aborted;
      if (outcome !== 'failed' || isOver) return outcome;
      await pause(clock, LAST_SAVE.everyMs);
    }
  }

  /** Saves the state that the instance has applied, all of which is committed. Never rejects. */
  async #saveState(): Promise<SaveOutcome> {
    const { machine } = this.#host;
    const header = this.#header;
    const version = { generation: header.generation, index: header.index };
    if (header.index === this.#saved.index) return 'saved';
    if (!machine.isSettled) return 'failed';
    const outcome = await this.#save(header, () => machine.snapshot().content(), version);
    if (outcome === 'saved') this.#saved = header;
    return outcome;
  }

  /** Keeps the state of a cluster that has lost to another, if the store can. */
  saveStateAside(): void {
    const { machine } = this.#host;
    if (machine.isSettled)
      this.#savingAside = this.#saveAside(this.#header, () => machine.snapshot().content());
  }

  async close(): Promise<void> {
    await this.#savingAside;
    this.stop();
  }

  stop(): void {
    for (const end of this.#waiting) end();
    this.#stopped.abort(new Error('the instance has stopped'));
  }

  get #header(): Header {
    const { applied, locks } = this.#host.machine;
    const { index } = applied;
    const version = { generation: locks.tokenFloor, index };
    return { ...this.#host.cluster(), ...version, token: locks.tokenAt(index) };
  }

  #isDue(isLeaving: boolean): boolean {
    const { clock, machine } = this.#host;
    const saved = this.#saved;
    const { generation, formats } = this.#header;
    const isSame = generation === saved.generation && formats === saved.formats;
    if (isSame && machine.changedIndex <= saved.index) return false;
    let intervalMs = this.#settings.everyMs;
    if (isLeaving) intervalMs = Math.min(intervalMs, LEAVING_EVERY_MS);
    // A takeover repeats the runs that the checkpoint lacks.
    if (machine.runEndedIndex > saved.index && this.problem === null)
      intervalMs = Math.min(intervalMs, this.#afterRunMs);
    return clock.now() - this.#triedAt >= intervalMs;
  }

  /**
   * The lease decides whose state the store keeps. If a cluster without it has left a higher generation, the holder saves
   * that checkpoint aside and raises its own generation. Returns whether it has.
   */
  async #outrankStored(): Promise<boolean> {
    const { holdsLease, raiseTokens, alarm } = this.#host;
    const isAbove = ({ generation }: CheckpointInfo) => generation > this.#header.generation;
    const stored = holdsLease() ? await this.#read(isAbove).catch(() => null) : null;
    if (stored === null || stored.image.length === 0 || !holdsLease()) return false;
    const header = { ...stored.header, ...infoOf(stored.header) };
    if (header.cluster === this.#header.cluster) return false;
    await this.#saveAside(header, () => streamOf(stored.image));
    if (!holdsLease()) return false;
    alarm(OUTRANKED);
    raiseTokens(Math.max(header.token, this.#header.token) + TOKEN_MARGIN);
    return true;
  }

  async #saveAside(header: Header, image: () => AsyncIterable<Uint8Array>): Promise<void> {
    const { store } = this.#settings;
    const { log, alarm } = this.#host;
    if (store.saveAside === undefined) return;
    try {
      await this.#write(header, image, (state, signal) => store.saveAside!(state, { signal }));
      log(
        'warn',
        `the last state of cluster ${header.cluster} was saved aside in the checkpoint store.`,
      );
    } catch (error) {
      if (this.#stopped.signal.aborted) return;
      alarm(`the last state of cluster ${header.cluster} was not saved aside: ${messageOf(error)}`);
    }
  }

  async #save(
    header: Header,
    image: () => AsyncIterable<Uint8Array>,
    replacesUpTo: CheckpointVersion,
  ): Promise<SaveOutcome> {
    const lastCheckpointTime = Math.floor(wallOf(this.#host.clock)) / 1000;
    try {
      const isSaved = await this.#write(header, image, async (checkpoint, signal) =>
        checked(await this.#settings.store.save(checkpoint, { keep: KEPT, signal, replacesUpTo })),
      );
      if (!isSaved) return 'conflict';
      this.problem = null;
      const checkpoints = this.#counts.checkpoints + 1;
      this.#counts = { ...this.#counts, checkpoints, lastCheckpointTime };
      return 'saved';
    } catch (error) {
      if (!this.#stopped.signal.aborted) this.#failed(messageOf(error));
      return 'failed';
    }
  }

  /** @param image Called at once, so that it captures the state that the header describes. */
  async #write(
    header: Header,
    image: () => AsyncIterable<Uint8Array>,
    save: (checkpoint: InstanceCheckpoint, signal: AbortSignal) => Promise<unknown>,
  ): Promise<boolean> {
    const { clock, service } = this.#host;
    const [from, time] = [clock.now(), Math.floor(wallOf(clock))];
    const limit = this.#limit();
    let length = 0;
    try {
      const blocks = writeBackup({ ...header, time, service }, paced(image(), clock));
      const { cluster, index, generation } = header;
      const checkpoint: InstanceCheckpoint = {
        ...{ cluster, index, generation, createdAt: new Date(time), isCurrent: false },
        async *[Symbol.asyncIterator]() {
          for await (const block of blocks) {
            length += block.length;
            yield block;
          }
        },
      };
      return await saveWhole(checkpoint, limit, watched => save(watched, limit.signal));
    } finally {
      limit.end();
      const { ms, perSaveMs, bytesPerMs } = AFTER_RUN;
      this.#afterRunMs = Math.max(ms, perSaveMs * (clock.now() - from), length / bytesPerMs);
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
