// Moves the launcher's read transaction, and bounds the WAL and the unsent pages (rules `held-read` and `wal-limit`).

import { setTimeout as pause } from 'node:timers/promises';
import type { WalReader } from './wal-reader.ts';

const MOVE_MS = 50;
const MIB = 1024 * 1024;
/** SQLite's own default. */
const CHECKPOINT_BYTES = 4 * MIB;
/** The last connection would checkpoint when it closes, so applications copy their file then. The launcher's prevents that. */
const CHECKPOINT_MS = 1000;
/** A writer without pauses always commits during a checkpoint, so beyond this size it is suspended for one. */
const WAL_BYTES_MAX = 32 * MIB;
/** Rule `lost-locks`: only a restart of the application ends the growth of a WAL that must not be checkpointed. */
const KEPT_BYTES_MAX = 128 * MIB;
const UNSENT_BYTES_MAX = 64 * MIB;
/** A checkpoint helps only if the application is suspended between two transactions. */
const SUSPENSIONS = 50;

export interface Suspendable {
  /** Stops all processes of the application while `work` runs. */
  whileSuspended(work: () => Promise<void>): Promise<void>;
}

/**
 * Keeps the size of the WAL bounded. Runs until the reader fails or is closed, which its next batch reports.
 * @param onLostLocks Is called again and again while the process is without them.
 */
export async function limitWal(
  reader: WalReader,
  application: Suspendable,
  onLostLocks: (pid: number, mustRestart: boolean) => void = () => {},
): Promise<void> {
  let limit = WAL_BYTES_MAX;
  let lastBytes = 0;
  let checkpointed = { bytes: 0, at: performance.now() };
  const catchUp = async (): Promise<void> => {
    await reader.move();
    const bytes = reader.walBytes;
    // A WAL that has not grown is kept by a long read of the application, or was checkpointed already.
    const isLarge = bytes >= CHECKPOINT_BYTES && bytes !== lastBytes;
    const isLate =
      performance.now() - checkpointed.at >= CHECKPOINT_MS && bytes !== checkpointed.bytes;
    if ((isLarge || isLate) && reader.loser === undefined) {
      await reader.checkpoint();
      checkpointed = { bytes: reader.walBytes, at: performance.now() };
    }
    lastBytes = bytes;
  };
  try {
    for (;;) {
      await pause(MOVE_MS);
      await awaitWork(catchUp(), () => reader.walBytes >= limit, application);
      if (lastBytes < WAL_BYTES_MAX) limit = WAL_BYTES_MAX;
      if (reader.loser !== undefined) onLostLocks(reader.loser, reader.walBytes >= KEPT_BYTES_MAX);
      else if (reader.walBytes >= limit && !(await restartWal(reader, application)))
        limit = reader.walBytes + WAL_BYTES_MAX / 2;
      if (reader.unsentBytes > UNSENT_BYTES_MAX) await awaitReplication(reader, application);
    }
  } catch {
    // The reader keeps the error.
  }
}

/** An application may write faster than the launcher reads, so it is suspended for the rest of the work once it is too far ahead. */
async function awaitWork(
  work: Promise<void>,
  isTooFarAhead: () => boolean,
  application: Suspendable,
): Promise<void> {
  const done = work.then(() => true);
  while (!(await Promise.race([done, pause(MOVE_MS, false)])))
    if (isTooFarAhead()) return application.whileSuspended(() => work);
}

/** Returns false if a transaction of the application has kept the WAL. */
async function restartWal(reader: WalReader, application: Suspendable): Promise<boolean> {
  for (let attempt = 0; attempt < SUSPENSIONS; attempt++) {
    await application.whileSuspended(async () => {
      await pause(1);
      await reader.checkpoint();
    });
    await pause(1);
    if (reader.walBytes < WAL_BYTES_MAX) return true;
  }
  return false;
}

/** The next batch takes all unsent pages, so the wait lasts at most until the present one is committed. */
async function awaitReplication(reader: WalReader, application: Suspendable): Promise<void> {
  if (!reader.isSending) return;
  await application.whileSuspended(async () => {
    while (reader.isSending && reader.unsentBytes > UNSENT_BYTES_MAX) {
      await pause(MOVE_MS);
      await reader.move();
    }
  });
}
