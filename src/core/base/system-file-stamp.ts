// Reads the attributes by which a check notices that a file was replaced.

import { stat } from 'node:fs/promises';
import { type FileStamp, hasCode } from './files.ts';

/** The version and time of change of a file, or null if it does not exist. A rename keeps the version. */
export async function fileStamp(path: string): Promise<FileStamp | null> {
  try {
    const { size, mtimeMs, ctimeMs, mode } = await stat(path);
    return { version: `${size}-${mtimeMs}-${mode}`, changedAt: ctimeMs };
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR')) return null;
    throw error;
  }
}
