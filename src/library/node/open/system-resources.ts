// Watches the volume and the certificate of a node, for its status.

import { join } from 'node:path';
import { type Clock, wallOf } from '../../../core/base/clock.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import { certificateValidity } from '../../../core/base/system-certificate.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { volumeOf } from '../../../core/base/system-volume.ts';
import { DATABASE_DIR } from '../../../core/engine/storage/set-aside.ts';
import { largestFileIn } from '../../../core/engine/storage/set-aside-room.ts';
import { SNAPSHOT_DIR } from '../../../core/engine/storage/snapshots/files.ts';
import type { TcpTransportOptions } from '../../../core/replica/system-transport.ts';
import { certificateProblems, volumeProblems } from '../../../shared/health/resources.ts';
import { CopyRoom } from '../observed/copy-room.ts';
import type { OpenOptions } from './open-node.ts';

/** A status is made several times a second, and the check reads files. */
const CHECK_MS = 4000;

export function watchResources(
  { storage, transport }: Pick<OpenOptions<never>, 'storage' | 'transport'>,
  clock: Clock,
): (hasPeers: boolean) => readonly LocalProblem[] {
  const directory = storage.recipe;
  const certFile = (transport.recipe as TcpTransportOptions | undefined)?.tls?.certFile;
  const files = certFile === undefined ? [] : [certFile];
  let checkedAt = Number.NEGATIVE_INFINITY;
  let problems: readonly LocalProblem[] = [];
  const room = new CopyRoom();
  const diskProblems = (dir: string, hasPeers: boolean) => {
    const volume = volumeOf(dir);
    const sizeOf = (folder: string) => largestFileIn(systemHost.files, join(dir, folder));
    const use = {
      ...volume,
      databaseBytes: sizeOf(DATABASE_DIR),
      snapshotBytes: sizeOf(SNAPSHOT_DIR),
    };
    // Both are the same problem.
    return [...volumeProblems(volume), ...room.problems(use, hasPeers, clock.now())].slice(0, 1);
  };
  return hasPeers => {
    if (clock.now() - checkedAt < CHECK_MS) return problems;
    checkedAt = clock.now();
    problems = [
      ...(typeof directory === 'string' ? diskProblems(directory, hasPeers) : []),
      ...certificateProblems({ certificateValidity }, files, wallOf(clock)),
    ];
    return problems;
  };
}
