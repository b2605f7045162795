// An instance's checkpoints: the leader's saves, the save of an instance that
// stops with the last copy, and states that are saved aside. The store is the user's code, and may fail or hang.

import { type Clock, pause, wallOf } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import { paced } from '../../../core/base/pace.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import { TOKEN_MARGIN } from '../../../core/members/token-margin.ts';
import type { CheckpointCounts } from '../../../core/replica/replica.ts';
import { type BackupHeader, writeBackup } from '../../node/backups/format.ts';
import { saveWhole } from '../../node/backups/store-calls.ts';
import { TimeLimit } from '../../node/backups/time-limit.ts';
import {
  CHECKPOINT_DEFAULTS,
  type CheckpointSettings,
  type CheckpointVersion,
  type InstanceCheckpoint,
} from '../../stores/checkpoint-options.ts';
import type { SaveOutcome } from '../core/io.ts';
import { type Checkpoint, infoOf, readCheckpoint, streamOf } from './checkpoint-format.ts';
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
  /** Called before the state at this index is saved. Returns the function to call if it was. */
  saving(index: LogIndex): () => void;
}

export interface CapturedState {
  readonly header: Header;
  readonly image: readonly Uint8Array[];
}

export type AsideOutcome = 'saved' | 'failed' | 'unsupported';

type Header = Omit<
  Required<BackupHeader>,
  'time' | 'service' | 'lineage' | 'log' | 'history' | 'keepMs' | 'isTimed'
> &
  Pick<Checkpoint, 'journal'>;

/** A checkpoint is due when the journal is as large as the state and this minimum, or after this long. */
const DUE = { bytesMin: 256 * 1024, everyMs: 3_600_000 };
const LAST_SAVE = { everyMs: 1000, withinMs: 5000 };
const SAVE_SOON_MS_MAX = 5000;
/** The newest checkpoint, and one to go back to if that is damaged. */
const KEPT = 2;
const ASIDE_NAMES = 999_983;
const NOTHING_SAVED = { index: 0, generation: 0, formats: 0 };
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
  /** The option `everyMs` was given. */
  readonly #hasInterval: boolean;
  /** The callers of saveSoon(). */
  readonly #waiting = new Set<() => void>();
  /** The callers that the save in progress will end; null if there is none. */
  #saving: Set<() => void> | null = null;
  #triedAt = Number.NEGATIVE_INFINITY;
  #saved = NOTHING_SAVED;
  #savedBytes = 0;
  #savingAside: Promise<unknown> | null = null;
  #conflicts = 0;
  #counts: CheckpointCounts = { checkpoints: 0, checkpointsFailed: 0, lastCheckpointTime: 0 };

  constructor(host: CheckpointsHost, settings: CheckpointSettings) {
    const { everyMs = CHECKPOINT_DEFAULTS.everyMs, timeoutMs = CHECKPOINT_DEFAULTS.timeoutMs } =
      settings;
    this.#host = host;
    this.#hasInterval = settings.everyMs !== undefined;
    this.#settings = { store: settings.store, everyMs, timeoutMs };
  }

  get counts(): CheckpointCounts {
    return this.#counts;
  }

  /** Whether this instance's last save has succeeded. */
  get isWorking(): boolean {
    return this.#counts.checkpoints > 0 && this.problem === null && this.#conflicts === 0;
  }

  /** Whether this instance has applied commands of the application since its last save. */
  get lacksCommands(): boolean {
    return this.#host.machine.lastCommandIndex > this.#saved.index;
  }

  read(needsImage: (header: BackupHeader) => boolean): Promise<Checkpoint | null> {
    return readCheckpoint(
      { ...this.#host, store: this.#settings.store },
      this.#limit(),
      needsImage,
    );
  }

  /** The next tick saves the state, even if it has not changed. */
  forgetSaved(): void {
    this.#saved = NOTHING_SAVED;
    this.#triedAt = Number.NEGATIVE_INFINITY;
  }

  /** Called regularly. The leader saves if the state has changed. */
  tick(isLeader: boolean, journalBytes: number): void {
    // Only an instance that saves finds out when the store works again.
    if (!isLeader) this.problem = null;
    if (!isLeader || this.#saving !== null) return;
    if (this.#waiting.size === 0 && !this.#isDue(journalBytes)) return;
    const waiting = new Set(this.#waiting);
    this.#saving = waiting;
    void this.#saveState(true).then(async outcome => {
      for (const end of waiting) end();
      const isConflict = outcome === 'conflict';
      this.#conflicts = isConflict ? this.#conflicts + 1 : 0;
      // After one conflict, the holder of the lease may still resolve it.
      if (this.#conflicts > 1) this.#failed(CONFLICT);
      const isResolved = isConflict && (await this.#outrankStored());
      this.#saving = null;
      // runningSave() may have been called while the conflict was examined.
      for (const end of waiting) end();
      if (!isResolved || this.#conflicts > 1) this.#triedAt = this.#host.clock.now();
    });
  }

  /** Resolves once the next tick has saved the state. A store that fails or is slow holds nothing up for long. */
  saveSoon(): Promise<void> | null {
    return this.problem === null ? this.nextSave() : null;
  }

  /** Resolves after the save in progress, or after a few seconds. Null if there is none. */
  runningSave(): Promise<void> | null {
    return this.#saving && this.#waitIn(this.#saving);
  }

  /** Resolves after the next attempt to save, or after a few seconds. */
  nextSave(): Promise<void> {
    return this.#waitIn(this.#waiting);
  }

  #waitIn(callers: Set<() => void>): Promise<void> {
    return new Promise(resolve => {
      const end = () => {
        timer.cancel();
        callers.delete(end);
        resolve();
      };
      const timer = this.#host.clock.after(SAVE_SOON_MS_MAX, end);
      callers.add(end);
    });
  }

  /** The save of an instance that stops. It is tried again for a few seconds. Never rejects. */
  saveLast(): Promise<SaveOutcome> {
    return this.#withRetries(() => this.#saveState(false));
  }

  async #withRetries<T extends SaveOutcome | AsideOutcome>(save: () => Promise<T>): Promise<T> {
    const { clock } = this.#host;
    const until = clock.now() + Math.min(LAST_SAVE.withinMs, this.#settings.timeoutMs);
    for (;;) {
      const outcome = await save();
      const isOver = clock.now() + LAST_SAVE.everyMs >= until || this.#stopped.signal.aborted;
      if (outcome !== 'failed' || isOver) return outcome;
      await pause(clock, LAST_SAVE.everyMs);
    }
  }

  /** Saves the state that the instance has applied, all of which is committed. Never rejects. */
  async #saveState(isLeader: boolean): Promise<SaveOutcome> {
    const { machine } = this.#host;
    const header = this.#header;
    const version = { generation: header.generation, index: header.index };
    if (header.index === this.#saved.index) return 'saved';
    if (!machine.isSettled) return 'failed';
    const saved = this.#host.saving(header.index);
    const outcome = await this.#save(header, () => machine.snapshot().content(), version);
    const isCovered = outcome === 'conflict' && isLeader && (await this.#hasLaterState(header));
    if (outcome !== 'saved' && !isCovered) return outcome;
    this.problem = null;
    this.#saved = header;
    saved();
    return 'saved';
  }

  /**
   * J3. An earlier leader may have saved entries that this one has not applied. That checkpoint must serve in place of its
   * own: a leader whose journal needs a checkpoint commits nothing, so it would never have a later state to save.
   */
  async #hasLaterState({ cluster, index }: Header): Promise<boolean> {
    const stored = await this.read(() => false).catch(() => null);
    return stored?.header.cluster === cluster && stored.header.index >= index;
  }

  /** Keeps the state of a cluster that has lost to another, if the store can. */
  saveStateAside(): void {
    const { machine } = this.#host;
    if (machine.isSettled)
      this.#savingAside = this.#saveAside(this.#header, () => machine.snapshot().content());
  }

  /** Keeps a state that differs from that of the other members. Never rejects. */
  async saveOwnAside(id: NodeId): Promise<AsideOutcome> {
    const { machine } = this.#host;
    if (!machine.isSettled) return 'failed';
    return this.#saveOwnAside(id, this.#header, () => machine.snapshot().content());
  }

  /** Copies the present state to memory. Returns null if it could not be set aside. */
  async captureOwn(): Promise<CapturedState | null> {
    const { machine } = this.#host;
    if (!machine.isSettled || this.#settings.store.saveAside === undefined) return null;
    const captured = { header: this.#header, image: [] as Uint8Array[] };
    try {
      for await (const piece of paced(machine.snapshot().content(), this.#host.clock))
        captured.image.push(piece);
      return captured;
    } catch {
      return null;
    }
  }

  /** It is tried again for a few seconds. Never rejects. */
  saveCapturedAside(id: NodeId, { header, image }: CapturedState): Promise<AsideOutcome> {
    return this.#withRetries(() => this.#saveOwnAside(id, header, () => streamOf(image)));
  }

  #saveOwnAside(
    id: NodeId,
    own: Header,
    image: () => AsyncIterable<Uint8Array>,
  ): Promise<AsideOutcome> {
    // Stores name a state by its generation and index, and several members may differ at one index.
    const header = { ...own, generation: own.generation - 1 - (id % ASIDE_NAMES) };
    const saving = this.#saveAside(
      header,
      image,
      `the state of this replica at index ${own.index}`,
    );
    this.#savingAside = saving;
    return saving;
  }

  /** Keeps the stored checkpoint with the journal that continues it up to `last`. Never rejects. */
  saveStoredAside(stored: Checkpoint, journal: Uint8Array, last: LogIndex): Promise<AsideOutcome> {
    const info = infoOf(stored.header);
    const generation = info.generation - 1 - (last % ASIDE_NAMES);
    const header = { ...stored.header, ...info, generation, journal };
    const what = `the checkpoint with its journal up to index ${last}`;
    return this.#withRetries(async () => {
      // An instance that had the whole state has not loaded the image.
      const read = stored.image.length > 0 ? stored : await this.read(() => true).catch(() => null);
      if (read?.header.index !== header.index) return 'failed';
      return this.#saveAside(header, () => streamOf(read.image), what);
    });
  }

  async close(): Promise<void> {
    await this.#savingAside;
    this.stop();
  }

  stop(): void {
    for (const end of [...this.#waiting, ...(this.#saving ?? [])]) end();
    this.#stopped.abort(new Error('the instance has stopped'));
  }

  get #header(): Header {
    const { applied, locks } = this.#host.machine;
    const { index } = applied;
    const version = { generation: locks.tokenFloor, index };
    return { ...this.#host.cluster(), ...version, token: locks.tokenAt(index) };
  }

  #isDue(journalBytes: number): boolean {
    const { clock, machine } = this.#host;
    const saved = this.#saved;
    const { generation, formats } = this.#header;
    const isSame = generation === saved.generation && formats === saved.formats;
    const isLong = journalBytes >= Math.max(DUE.bytesMin, this.#savedBytes);
    if (isSame && machine.changedIndex <= saved.index && !isLong) return false;
    const isEarly = isSame && !isLong && !this.#hasInterval && this.problem === null;
    return clock.now() - this.#triedAt >= (isEarly ? DUE.everyMs : this.#settings.everyMs);
  }

  /**
   * The lease decides whose state the store keeps. An instance of release 0.13 with `requireLease: false` may have left a higher
   * generation, which the journal does not continue. The holder saves that checkpoint aside and raises its own generation.
   * Returns whether it has.
   */
  async #outrankStored(): Promise<boolean> {
    const { holdsLease, raiseTokens, alarm } = this.#host;
    const isAbove = ({ generation = 0 }: BackupHeader) => generation > this.#header.generation;
    const stored = holdsLease() ? await this.read(isAbove).catch(() => null) : null;
    if (stored === null || !isAbove(stored.header) || !holdsLease()) return false;
    const header = { ...stored.header, ...infoOf(stored.header), journal: stored.journal };
    if (header.cluster === this.#header.cluster) return false;
    await this.#saveAside(header, () => streamOf(stored.image));
    if (!holdsLease()) return false;
    alarm(OUTRANKED);
    raiseTokens(Math.max(header.token, this.#header.token) + TOKEN_MARGIN);
    return true;
  }

  async #saveAside(
    header: Header,
    image: () => AsyncIterable<Uint8Array>,
    what = `the last state of cluster ${header.cluster}`,
  ): Promise<AsideOutcome> {
    const { store } = this.#settings;
    const { log, alarm } = this.#host;
    if (store.saveAside === undefined) return 'unsupported';
    try {
      await this.#write(header, image, (state, signal) => store.saveAside!(state, { signal }));
      log('warn', `${what} was saved aside in the checkpoint store.`);
      return 'saved';
    } catch (error) {
      if (!this.#stopped.signal.aborted) alarm(`${what} was not saved aside: ${messageOf(error)}`);
      return 'failed';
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
    { journal, ...header }: Header,
    image: () => AsyncIterable<Uint8Array>,
    save: (checkpoint: InstanceCheckpoint, signal: AbortSignal) => Promise<unknown>,
  ): Promise<boolean> {
    const { clock, service } = this.#host;
    const time = Math.floor(wallOf(clock));
    const limit = this.#limit();
    let length = 0;
    try {
      const blocks = writeBackup({ ...header, time, service }, paced(image(), clock), journal);
      const { cluster, index, generation } = header;
      const checkpoint: InstanceCheckpoint = {
        cluster,
        index,
        generation,
        createdAt: new Date(time),
        isCurrent: false,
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
      this.#savedBytes = length;
    }
  }

  #failed(why: string): void {
    this.#counts = { ...this.#counts, checkpointsFailed: this.#counts.checkpointsFailed + 1 };
    this.problem = `a checkpoint was not saved. The journal has all writes, but it grows, and a new cluster takes no writes until it can save one: ${why}`;
    this.#host.alarm(this.problem);
  }

  #limit(): TimeLimit {
    const { timeoutMs } = this.#settings;
    return new TimeLimit(this.#host.clock, timeoutMs, this.#stopped.signal, 'checkpoint');
  }
}

/** A store that returns nothing has probably ignored the condition. */
function checked(isSaved: unknown): boolean {
  if (typeof isSaved === 'boolean') return isSaved;
  throw new Error('save() must compare with `replacesUpTo`, and return true or false');
}
