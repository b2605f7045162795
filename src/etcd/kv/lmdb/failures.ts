// The errors of a database that can't be opened or written, each with its DiskProblem.

import { DisplacedFile } from '../../../core/base/displaced-file.ts';
import type { Host } from '../../../core/base/host.ts';
import { newerFormat, type Versions } from '../../../core/base/newer-data.ts';
import { BackendError, type DiskProblem } from '../backend/backend.ts';

/** The disk problem for each errno, and for each of LMDB's own negative codes. */
export const PROBLEMS: Readonly<Record<number, DiskProblem>> = {
  1: 'denied',
  13: 'denied',
  30: 'denied',
  28: 'full',
  [-30793]: 'damaged',
  [-30794]: 'version',
  [-30796]: 'damaged',
  [-30797]: 'damaged',
};

/** With less than this free, a failed write is blamed on the space. */
const FULL_BYTES = 8 * 1024 * 1024;

/** Converts an error from opening LMDB to a BackendError with its DiskProblem. */
export function openFailure(path: string, error: unknown): BackendError {
  if (error instanceof BackendError) return error;
  const { code, message } = error as { code?: number; message: string };
  const text = `the database in ${path} can not be opened: ${message}`;
  return new BackendError(text, { cause: error, diskProblem: PROBLEMS[code!] ?? 'failed' });
}

/** The error for a database in a newer format. `release` has the bytes that follow the version. */
export function newerDatabase(
  path: string,
  versions: Versions,
  release: readonly number[] = [],
): BackendError {
  const text = newerFormat(`the database in ${path}`, versions, Uint8Array.from(release));
  return new BackendError(text, { diskProblem: 'version' });
}

/** The error for a failed write to the database. LMDB reports a full disk in several ways, so the disk itself is asked. */
export function writeFailure({ files }: Host, directory: string, cause: unknown): BackendError {
  if (cause instanceof DisplacedFile)
    return new BackendError(cause.message, { cause, diskProblem: 'failed' });
  if (files.volumeOf(directory).freeBytes < FULL_BYTES) {
    const text = `the database in ${directory} could not be written: no space left on the disk`;
    return new BackendError(text, { cause, diskProblem: 'full' });
  }
  const text = `the database in ${directory} could not be written`;
  return new BackendError(text, { cause, diskProblem: 'failed' });
}
