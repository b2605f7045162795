// The compare-and-set of the directory store: link() gives a complete file a name, unless that name exists. Exclusive
// creation is no substitute: some mounts of buckets check it on each machine separately, which one machine can't detect.

import { link } from 'node:fs/promises';
import { dirname } from 'node:path';
import { hasCode } from '../../core/base/files.ts';

/** Linux reports a missing link() as EPERM, and Node on Windows as EISDIR. */
const UNSUPPORTED = ['ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EPERM', 'EMLINK', 'EISDIR'];

export class NoHardLinksError extends Error {}

/** Links a file that this process has just created in the same directory. */
export async function hardLink(file: string, name: string): Promise<void> {
  await link(file, name).catch(cause => {
    if (!hasCode(cause, ...UNSUPPORTED)) throw cause;
    throw new NoHardLinksError(
      `the file system of ${dirname(name)} has no hard links (${cause.code}), which checkpoints need for their compare-and-set. Use a local or NFS volume, or postgresStore()`,
      { cause },
    );
  });
}
