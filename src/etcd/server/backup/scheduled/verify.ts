// Reads of backup files. They are synchronous, so a real server runs them in a worker thread (system-verify.ts).

import type { FileError } from '../../../../core/base/files.ts';
import type { Host } from '../../../../core/base/host.ts';
import type { Lineage } from '../../../../core/members/lineage.ts';
import { type Pause, withSnapshot } from '../snapshot-file.ts';

export interface LineageResult {
  /** Null for a file that has no lineage, or can't be read. */
  readonly lineage: Lineage | null;
  /** The message of an I/O error. A damaged file, or one of another user, is no such error. */
  readonly ioError?: string;
}

export async function readLineage(host: Pick<Host, 'files'>, path: string): Promise<LineageResult> {
  try {
    return { lineage: await withSnapshot(host, path, async file => file.lineage()) };
  } catch (error) {
    const { syscall, code, message } = error as FileError;
    const isIoError = syscall !== undefined && code !== 'EACCES' && code !== 'EPERM';
    return { lineage: null, ...(isIoError && { ioError: message }) };
  }
}

export async function verifyFile(host: Host, path: string, pause: Pause): Promise<void> {
  await withSnapshot(host, path, file => file.check({ skipHashCheck: false }, pause)).catch(
    (error: Error) => {
      throw new Error('syscall' in error ? error.message : `the written file ${error.message}`);
    },
  );
}
