// Performs the effects of a restore at an empty start (members/restore.ts): reads the backup location, writes the
// backup as a snapshot file, and has the driver install that file.

import { messageOf } from '../../base/errors.ts';
import { Pace } from '../../base/pace.ts';
import type { BackupLookup, Effect, Input } from '../../members/io.ts';
import type { LogIndex, SnapshotMeta } from '../../raft/types.ts';
import type { LogStore, SnapshotWriter } from '../../storage/log-store.ts';
import { startError } from '../driver/errors.ts';
import type { MembershipParts } from './core-host.ts';

export interface FoundBackup {
  /** Equal on two members only if they have the same backup. Letters, digits and `-`. */
  readonly checksum: string;
  /** The backup, as messages name it. */
  readonly name: string;
}

/** A backup as the first snapshot of a new cluster. */
export interface FirstSnapshot {
  /** At least 2: a node that joins a cluster at index 1 writes that entry itself. */
  readonly index: LogIndex;
  /** The image for the state machine's restore(). It throws before its end if the backup is damaged or has changed. */
  readonly content: AsyncIterable<Uint8Array>;
}

/** A backup location. Its errors say what is wrong, for the operator. */
export interface RestoreSource {
  /** Verifies the newest backup; null if the location is readable and holds none. */
  find(signal: AbortSignal): Promise<FoundBackup | null>;
  /** @param book The new cluster's address book, which goes into the image as its CONFIG_DATA. */
  open(checksum: string, book: Uint8Array, signal: AbortSignal): Promise<FirstSnapshot>;
}

type LoadEffect = Extract<Effect, { kind: 'loadBackup' }>;
type Parts = Pick<MembershipParts, 'store' | 'driver' | 'clock' | 'log' | 'restoreSource'>;

/** No leader has this term: the first election of a cluster is in term 2. */
const FIRST_TERM = 1;
const PROGRESS_MS = 5000;

export class Restorer {
  readonly #parts: Parts;
  readonly #step: (input: Input) => void;
  #work = new AbortController();
  /** The snapshot file, written but still under its temporary name. */
  #loaded: { readonly meta: SnapshotMeta; readonly writer: SnapshotWriter } | null = null;

  constructor(parts: Parts, step: (input: Input) => void) {
    this.#parts = parts;
    this.#step = step;
  }

  async find(): Promise<void> {
    const { signal } = this.#work;
    const lookup = await this.#parts.restoreSource!.find(signal).then(
      (found): BackupLookup => (found === null ? { kind: 'none' } : { kind: 'found', ...found }),
      (error): BackupLookup => ({ kind: 'unreadable', problem: messageOf(error) }),
    );
    if (!signal.aborted) this.#step({ kind: 'backupFound', lookup });
  }

  async load(effect: LoadEffect): Promise<void> {
    const { signal } = this.#work;
    const problem = await this.#write(effect, signal).then(() => null, messageOf);
    if (signal.aborted) return;
    if (problem !== null) this.#parts.log('error', `could not restore the backup: ${problem}`);
    this.#step({ kind: 'backupLoaded', problem });
  }

  async install(): Promise<void> {
    const { driver } = this.#parts;
    const { meta, writer } = this.#loaded!;
    this.#loaded = null;
    try {
      await writer.finish();
      driver.bootstrapFrom(meta);
    } catch (error) {
      driver.fail(startError(error));
    }
  }

  discard(): void {
    this.#work.abort();
    this.#work = new AbortController();
    if (this.#loaded !== null) void remove(this.#loaded.writer);
    this.#loaded = null;
  }

  async #write({ checksum, config, data }: LoadEffect, signal: AbortSignal): Promise<void> {
    const { restoreSource, store } = this.#parts;
    const { index, content } = await restoreSource!.open(checksum, data, signal);
    const meta = { last: { term: FIRST_TERM, index }, config, configIndex: index };
    let writer: SnapshotWriter | null = null;
    try {
      // The file is created inside the loop, because leaving the loop releases the content, also on an error.
      for await (const piece of this.#withProgress(content)) {
        if (signal.aborted) break;
        writer ??= await store.createSnapshot(meta);
        await writer.write(piece);
      }
      if (signal.aborted) throw signal.reason;
      this.#loaded = { meta, writer: writer! };
    } catch (error) {
      if (writer !== null) await remove(writer);
      throw error;
    }
  }

  async *#withProgress(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    const { clock, log } = this.#parts;
    const pace = new Pace(clock);
    let loggedAt = clock.now();
    let bytes = 0;
    for await (const piece of content) {
      yield piece;
      bytes += piece.length;
      if (pace.isDue) await pace.turn();
      if (clock.now() - loggedAt < PROGRESS_MS) continue;
      loggedAt = clock.now();
      log('info', `restoring the backup: ${Math.round(bytes / 1e6)} MB written`);
    }
  }
}

/** A temporary file that can't be removed now is removed at the next start. */
function remove(writer: SnapshotWriter): Promise<void> {
  return writer.abort().catch(() => {});
}

/** Whether a crash has left a restored snapshot that the log never recorded. No other node has heard of it. */
export function hasUnfinishedRestore({ recovered, newestSnapshot }: LogStore): boolean {
  const isEmpty = recovered?.snapshot.last.index === 0 && recovered.entries.length === 0;
  return isEmpty && newestSnapshot?.last.term === FIRST_TERM;
}
