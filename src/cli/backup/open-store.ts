// Opens the backup location that an argument names, for the length of one command.

import { looksLikeUrl } from '../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../core/base/errors.ts';
import type { BackupStore } from '../../library/node/backups/options.ts';
import { backupDirectory } from '../../library/stores/system-backup-directory.ts';
import type { CliContext, Environment } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError, reporting, usageError } from '../terminal/report.ts';
import { interruption } from '../terminal/signals.ts';
import { printable } from '../terminal/table.ts';
import { bucketClient } from './bucket-client.ts';

interface OpenStore {
  readonly store: BackupStore;
  close?(): void;
}

/** Reports the command's errors. Ctrl-C aborts `signal`, so that the command can remove its temporary files. */
export function withStore(
  context: CliContext,
  location: string,
  command: (store: BackupStore, signal: AbortSignal) => Promise<number>,
): Promise<void> {
  return reporting(context, async () => {
    const { signal, dispose } = interruption();
    let opened: OpenStore | undefined;
    try {
      opened = await openStore(location, context.process.env);
      return await command(opened.store, signal);
    } catch (error) {
      if (error instanceof CliError) throw error;
      const known = error instanceof KontikiError ? error : null;
      const headline = signal.aborted ? 'interrupted.' : printable(known?.text ?? messageOf(error));
      const exitCode = known?.code === 'INVALID_OPTION' ? ExitCode.USAGE : ExitCode.FAILED;
      throw new CliError({ headline, details: [], exitCode });
    } finally {
      opened?.close?.();
      dispose();
    }
  });
}

export async function openStore(location: string, env: Environment): Promise<OpenStore> {
  if (!looksLikeUrl(location)) return { store: backupDirectory(location) };
  const [, bucket, prefix] = /^s3:\/\/([\w.-]+)(\/.*)?$/.exec(location) ?? [];
  // The value is not shown, because a URL may have credentials.
  if (bucket === undefined)
    throw usageError('LOCATION must be a directory, or s3://BUCKET/PREFIX.');
  if (/[?#]|\s$/.test(prefix ?? ''))
    throw usageError('s3://BUCKET/PREFIX takes no options after ? or #, and no space at its end.', [
      'Set AWS_ENDPOINT_URL and AWS_REGION instead of options.',
      'Backups that were saved to this location are in a folder of that whole name: first move them to PREFIX.',
    ]);
  const client = await bucketClient(env);
  const { backupBucket } = await import('../../library/stores/s3.ts');
  return { store: backupBucket({ client, bucket, prefix }), close: () => client.destroy() };
}
