// `kontiki backup list`.

import { readdir } from 'node:fs/promises';
import { basename } from 'node:path';
import { messageOf } from '../../core/base/errors.ts';
import type { DeclaredCluster } from '../../core/members/start/choose-backup.ts';
import { splitList } from '../../etcd/server/config/config.ts';
import type { CliContext, CliProcess } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { Progress } from '../terminal/progress.ts';
import { reporting, usageError } from '../terminal/report.ts';
import type { OutputFormat } from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';
import { type BackupFormat, FORMATS, type MemberFlags } from './formats.ts';
import { type Listing, type ListRequest, readListing } from './listing.ts';
import { backupsTable, plainBackups, summary } from './listing-text.ts';

const SCHEMA = 'kontiki.backups/1';

export interface ListFlags extends MemberFlags {
  readonly output?: OutputFormat;
  readonly quick: boolean;
  readonly restoreFrom?: string;
  readonly backupIgnoreClusters?: string;
  readonly rehearsal: boolean;
}

export function list(this: CliContext, flags: ListFlags, dir: string): Promise<void> {
  const { stdout, stderr } = this.process;
  const output = flags.output ?? (stdout.isTTY === true ? 'table' : 'plain');
  const remarks = output === 'table' ? stdout : stderr;
  return reporting(this, async () => {
    if (dir.startsWith('s3://'))
      throw usageError('this command verifies a directory, such as a download of the bucket.', [
        'kontiki backup log s3://BUCKET/PREFIX',
      ]);
    const names = (await readdir(dir)).sort();
    const found: Record<BackupFormat['kind'], Listing | null> = { server: null, library: null };
    for (const format of FORMATS) {
      const files = names.filter(name => name.endsWith(format.extension));
      if (files.length === 0) continue;
      const declared = declaredBy(flags, format);
      const listing = await readWithProgress(this.process, {
        dir,
        format,
        files,
        declared,
        isQuick: flags.quick,
      });
      found[format.kind] = listing;
      if (output === 'json') continue;
      stdout.write(
        output === 'table' ? `${backupsTable(listing, format)}\n` : plainBackups(listing),
      );
      remarks.write(summary(listing, format));
    }
    const listings = Object.values(found).filter(listing => listing !== null);
    if (output === 'json') stdout.write(`${JSON.stringify({ schema: SCHEMA, dir, ...found })}\n`);
    else if (listings.length === 0) remarks.write(`${printable(dir)} holds no backups.\n`);
    return listings.some(hasProblem) ? ExitCode.FAILED : ExitCode.OK;
  });
}

function declaredBy(flags: ListFlags, format: BackupFormat): Partial<DeclaredCluster> {
  const ignored = splitList(flags.backupIgnoreClusters ?? '');
  return {
    ...parsed('', () => format.declared(flags)),
    ignoredClusters: parsed('--backup-ignore-clusters: ', () => ignored.map(format.parseCluster)),
    restoreFrom: basename(flags.restoreFrom ?? '') || undefined,
    isRehearsal: flags.rehearsal,
  };
}

function parsed<T>(prefix: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw usageError(`${prefix}${messageOf(error)}.`);
  }
}

function readWithProgress(
  { stderr, env }: CliProcess,
  request: Omit<ListRequest, 'onFile'>,
): Promise<Listing> {
  const progress = new Progress(stderr, env);
  let current = request.dir;
  progress.start(() => `reading ${printable(current)}`);
  const onFile = (file: string) => {
    current = file;
  };
  return readListing({ ...request, onFile }).finally(() => progress.end());
}

function hasProblem({ backups, restore }: Listing): boolean {
  return restore.outcome === 'waits' || backups.some(({ state }) => state === 'unusable');
}
