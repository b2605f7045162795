// Performs the effects of a restore at an empty start (members/restore.ts): reads the backup location, writes the
// backup as a snapshot file, and has the driver install that file.

import { adviceIn } from '../../base/advice/advice.ts';
import { messageOf } from '../../base/errors.ts';
import { Pace } from '../../base/pace.ts';
import { StandingError, startError } from '../../engine/driver/errors.ts';
import type { SnapshotMeta } from '../../engine/raft/types.ts';
import type { LogStore, SnapshotWriter } from '../../engine/storage/log-store.ts';
import { IMPORT } from '../../members/empty-node-status.ts';
import type { BackupLookup, Effect, Input } from '../../members/io.ts';
import {
  chooseBackup,
  type DeclaredCluster,
  type StoredBackup,
} from '../../members/start/choose-backup.ts';
import type { VerifiedBackup } from '../backup-location.ts';
import type { MembershipParts } from './core-host.ts';
import { explainRestoredBefore } from './restore-texts.ts';

type LoadEffect = Extract<Effect, { kind: 'loadBackup' }>;

/** No leader has this term: the first election of a cluster is in term 2. */
const FIRST_TERM = 1;
const PROGRESS_MS = 5000;
const VERIFY_AGAIN_MS = { first: 4000, max: 300_000 };

interface Verification {
  /** The backup as the location lists it, in JSON. */
  readonly listed: string;
  readonly result: Promise<VerifiedBackup>;
  readonly pauseMs: number;
  readonly endedAt: number;
}

export class Restorer {
  readonly #parts: MembershipParts;
  readonly #step: (input: Input) => void;
  #hasWarnedOfChoice = false;
  #hasWarnedOfImport = false;
  #verification: Verification | null = null;
  #work = new AbortController();
  /** The snapshot file, written but still under its temporary name. */
  #loaded: { readonly meta: SnapshotMeta; readonly writer: SnapshotWriter } | null = null;

  constructor(parts: MembershipParts, step: (input: Input) => void) {
    this.#parts = parts;
    this.#step = step;
  }

  async find(): Promise<void> {
    const { signal } = this.#work;
    const lookup = await this.#lookUp(signal).catch(
      (error): BackupLookup => ({
        kind: 'unreadable',
        problem: messageOf(error),
        advice: adviceIn(error),
      }),
    );
    if (!signal.aborted) this.#step({ kind: 'backupFound', lookup });
  }

  async load(effect: LoadEffect): Promise<void> {
    const { signal } = this.#work;
    this.#verification = null;
    const failure = await this.#write(effect, signal).then(
      () => null,
      (error: unknown) => ({ error }),
    );
    if (signal.aborted) return;
    if (failure?.error instanceof StandingError) return this.#parts.driver.fail(failure.error);
    const problem = failure && messageOf(failure.error);
    const what =
      effect.checksum === IMPORT ? `import ${this.#parts.imports}` : 'restore the backup';
    if (problem !== null) this.#parts.log('error', `could not ${what}: ${problem}`);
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

  async #lookUp(signal: AbortSignal): Promise<BackupLookup> {
    const { backupLocation, choices, words, restores, imports } = this.#parts;
    if (restores !== true) return { kind: 'none' };
    const backups = await backupLocation!.list(signal, choices?.restoreFrom);
    const records = backups.length === 0 ? [] : await backupLocation!.readRecords(signal);
    const choice = chooseBackup({ backups, records }, declaredCluster(this.#parts));
    // A cluster that is restored instead reports the setting itself (restore-from-check.ts).
    if (choice.kind === 'undecided' && choice.restoredBefore?.length && !this.#hasWarnedOfChoice) {
      this.#hasWarnedOfChoice = true;
      const backup = choices!.restoreFrom!;
      const { text, advice } = explainRestoredBefore(backup, choice.restoredBefore, words);
      this.#parts.log('warn', `${text}.`);
      this.#parts.onAdvice?.(advice);
    }
    if (choice.kind !== 'chosen') return choice;
    if (imports !== undefined && !this.#hasWarnedOfImport) {
      this.#hasWarnedOfImport = true;
      this.#parts.log(
        'warn',
        `${imports} will not be imported, because the backup ${choice.id} comes first. If that backup is from a trial, stop all nodes, and start them with new data directories and an empty backup location.`,
      );
    }
    const backup = backups.find(({ id }) => id === choice.id)!;
    return { ...choice, ...(await this.#verify(backup, signal)), kind: 'found' };
  }

  /** Verifying downloads the whole backup, so a waiting member repeats that less and less often for the same one. */
  async #verify(backup: StoredBackup, signal: AbortSignal): Promise<VerifiedBackup> {
    const { backupLocation, clock } = this.#parts;
    const listed = JSON.stringify(backup);
    const last = this.#verification?.listed === listed ? this.#verification : null;
    if (last !== null && clock.now() < last.endedAt + last.pauseMs) return last.result;
    const { first, max } = VERIFY_AGAIN_MS;
    const pauseMs = last === null ? first : Math.min(2 * last.pauseMs, max);
    const result = backupLocation!.verify(backup.id, signal);
    return result.finally(() => {
      if (!signal.aborted) this.#verification = { listed, result, pauseMs, endedAt: clock.now() };
    });
  }

  async #write({ id, checksum, config, data }: LoadEffect, signal: AbortSignal): Promise<void> {
    const { backupLocation, openImport, imports, store } = this.#parts;
    const isImport = checksum === IMPORT;
    const { index, content } = isImport
      ? openImport!(data, signal)
      : await backupLocation!.open({ id, checksum, book: data }, signal);
    const doing = isImport ? `importing ${imports}` : 'restoring the backup';
    const meta = { last: { term: FIRST_TERM, index }, config, configIndex: index };
    let writer: SnapshotWriter | null = null;
    try {
      // The file is created inside the loop, because leaving the loop releases the content, also on an error.
      for await (const piece of this.#withProgress(content, doing)) {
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

  async *#withProgress(
    content: AsyncIterable<Uint8Array>,
    doing: string,
  ): AsyncGenerator<Uint8Array, void> {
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
      log('info', `${doing}: ${Math.round(bytes / 1e6)} MB written`);
    }
  }
}

export function declaredCluster(parts: MembershipParts): DeclaredCluster {
  const { choices, peers, words, clusterId, token = clusterId } = parts;
  const members = peers.map(peer => ({ ...peer, name: words.nameOf(peer.id) }));
  return { ...choices, token, members };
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
