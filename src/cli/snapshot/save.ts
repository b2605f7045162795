// `kontiki snapshot save`. The download is renamed into place only after it is synced and verified, so a failure never
// overwrites the previous backup.

import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { systemHost } from '../../core/base/system-host.ts';
import {
  type Pause,
  type SnapshotSummary,
  withSnapshot,
} from '../../etcd/server/backup/snapshot-file.ts';
import { renameDurably } from '../../etcd/server/files/durable-files.ts';
import type { CliContext } from '../terminal/context.ts';
import { usageError } from '../terminal/report.ts';
import { type ClientFlags, request, runClientCommand, type Session } from '../terminal/session.ts';
import { formatBytes } from '../terminal/values.ts';
import { chooseMember } from './choose-member.ts';
import { runSnapshotTask } from './snapshot-task.ts';

interface Download {
  readonly session: Session;
  readonly pause: Pause;
  readonly signal: AbortSignal;
}

export function save(this: CliContext, flags: ClientFlags, file: string): Promise<void> {
  return runClientCommand(this, flags, session =>
    runSnapshotTask(this, {
      file,
      output: flags.output,
      done: 'saved',
      run: (pause, signal) => saveAs(file, { session, pause, signal }),
    }),
  );
}

async function saveAs(file: string, download: Download): Promise<SnapshotSummary> {
  if (file === '-' || statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
    throw usageError(`${file} is not a regular file: give the path of the snapshot file to write.`);
  }
  const { session, signal } = download;
  const { endpoint, currentRevision } = await chooseMember(session, signal);
  const part = `${file}.${randomUUID().slice(0, 8)}.part`;
  try {
    await request(session, { kind: 'read' }, () => receive(part, endpoint, download));
    const summary = await withSnapshot(systemHost, part, saved =>
      saved.check({ skipHashCheck: false }, download.pause),
    );
    renameDurably(systemHost, part, file);
    // Behind a load balancer, the snapshot may come from another member than the confirmation.
    if (currentRevision === null || summary.revision < currentRevision) {
      session.warn(
        `Warning: this backup may be old. No majority has confirmed that revision ${summary.revision} is current: the member may be cut off. Check \`kontiki status${session.endpointsFlag}\`, and save again with all members in --endpoints when the cluster has a leader.`,
      );
    }
    return summary;
  } finally {
    await rm(part, { force: true });
  }
}

async function receive(
  path: string,
  endpoint: string | undefined,
  { session, pause, signal }: Download,
): Promise<void> {
  const output = await open(path, 'w', 0o600);
  try {
    const parts = session.client.snapshot({ signal, ...(endpoint !== undefined && { endpoint }) });
    let bytes = 0;
    for await (const { blob, remainingBytes } of parts) {
      await output.writeFile(blob);
      bytes += blob.length;
      await pause(`saving: ${formatBytes(bytes)} of ${formatBytes(bytes + remainingBytes)}`);
    }
    await output.sync();
  } finally {
    await output.close();
  }
}
