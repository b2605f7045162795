// `kontiki snapshot save`. The download is renamed into place only after it is synced and verified, so a failure never
// overwrites the previous backup. Neither does a snapshot that may be old.

import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { renameDurably } from '../../core/base/durable-files.ts';
import { systemHost } from '../../core/base/system-host.ts';
import {
  type Pause,
  type SnapshotSummary,
  withSnapshot,
} from '../../etcd/server/backup/snapshot-file.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError, usageError } from '../terminal/report.ts';
import { type ClientFlags, request, runClientCommand, type Session } from '../terminal/session.ts';
import { formatBytes } from '../terminal/values.ts';
import { chooseMember } from './choose-member.ts';
import { runSnapshotTask } from './snapshot-task.ts';

const LAG_RETRIES = 2;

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
    let summary = await fetchChecked(part, endpoint, download);
    // Behind a load balancer, the snapshot may come from a member that lags behind the one that confirmed.
    for (let i = 0; i < LAG_RETRIES && summary.revision < (currentRevision ?? 0); i++)
      summary = await fetchChecked(part, endpoint, download);
    const isCurrent = currentRevision !== null && summary.revision >= currentRevision;
    const target = isCurrent ? file : `${file}.unconfirmed`;
    renameDurably(systemHost, part, target);
    if (isCurrent) return summary;
    throw new CliError({
      headline: `${file} was not saved: no majority has confirmed that revision ${summary.revision} is current. The member's data, which may be old, is in ${target}.`,
      details: [
        [
          'next',
          [
            `kontiki status${session.endpointsFlag}     shows whether the cluster has a leader`,
            'save again when it has one, with all members in --endpoints',
          ],
        ],
      ],
      exitCode: ExitCode.UNAVAILABLE,
    });
  } finally {
    await rm(part, { force: true });
  }
}

async function fetchChecked(
  path: string,
  endpoint: string | undefined,
  download: Download,
): Promise<SnapshotSummary> {
  await request(download.session, { kind: 'read' }, () => receive(path, endpoint, download));
  return withSnapshot(systemHost, path, saved =>
    saved.check({ skipHashCheck: false }, download.pause),
  );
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
