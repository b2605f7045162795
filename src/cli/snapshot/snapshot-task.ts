// Code shared by the snapshot commands: progress, Ctrl-C, error messages and the final summary.

import { setImmediate } from 'node:timers/promises';
import { StorageError } from '../../core/engine/storage/log-store.ts';
import { BackendError } from '../../etcd/kv/backend/backend.ts';
import { SnapshotError } from '../../etcd/server/backup/bolt-format.ts';
import type { Pause, SnapshotSummary } from '../../etcd/server/backup/snapshot-file.ts';
import { ConfigError } from '../../etcd/server/config/config.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { Progress } from '../terminal/progress.ts';
import { CliError, usageError } from '../terminal/report.ts';
import type { OutputFormat } from '../terminal/session.ts';
import { interruption } from '../terminal/signals.ts';
import { formatBytes } from '../terminal/values.ts';

const SCHEMA = 'kontiki.snapshot/1';

interface SnapshotTask {
  readonly file: string;
  readonly output: OutputFormat | undefined;
  readonly done: 'saved' | 'checked' | 'restored';
  run(pause: Pause, signal: AbortSignal): Promise<SnapshotSummary>;
}

/** Resolves to the exit code, or rejects with a CliError. */
export async function runSnapshotTask(
  { process }: CliContext,
  work: SnapshotTask,
): Promise<number> {
  const { signal, dispose: forget } = interruption();
  const progress = new Progress(process.stderr, process.env);
  let shown = 'waiting for the first bytes';
  const pause: Pause = text => {
    shown = text;
    return setImmediate(undefined, { signal });
  };
  progress.start(() => shown);
  try {
    const summary = await work.run(pause, signal).finally(() => progress.end());
    process.stdout.write(describe(summary, work));
    return ExitCode.OK;
  } catch (error) {
    throw signal.aborted
      ? failure(`Interrupted: nothing was ${work.done}.`, ExitCode.INTERRUPTED)
      : explained(error, work);
  } finally {
    forget();
  }
}

function explained(error: unknown, { file, done }: SnapshotTask): unknown {
  if (error instanceof ConfigError) return usageError(`${error.message}.`);
  if (error instanceof SnapshotError) {
    const subject = done === 'saved' ? `${file} was not saved. What the server sent` : file;
    return failure(`${subject} ${error.message}.`);
  }
  if (!(error instanceof Error)) return error;
  const isOfDisk =
    error instanceof BackendError || error instanceof StorageError || 'syscall' in error;
  return isOfDisk ? failure(`${file} was not ${done}: ${error.message}.`) : error;
}

function failure(headline: string, exitCode: ExitCode = ExitCode.FAILED): CliError {
  return new CliError({ headline, details: [], exitCode });
}

function describe(summary: SnapshotSummary, { file, output, done }: SnapshotTask): string {
  if (output === 'json') return `${JSON.stringify({ schema: SCHEMA, file, ...summary })}\n`;
  const rows = {
    [done]: file,
    revision: summary.revision,
    compacted: summary.compactRevision < 0 ? 'never' : summary.compactRevision,
    changes: summary.changes,
    leases: summary.leases,
    size: formatBytes(summary.bytes),
    checksum: summary.checksum,
  };
  return Object.entries(rows)
    .map(([name, value]) => `${name.padEnd(11)}${value}\n`)
    .join('');
}
