// `kontiki backup list`.

import { readdir } from 'node:fs/promises';
import { basename } from 'node:path';
import { looksLikeUrl } from '../../core/base/check-options.ts';
import { messageOf } from '../../core/base/errors.ts';
import type { DeclaredCluster } from '../../core/members/start/choose-backup.ts';
import { splitList } from '../../etcd/server/config/config.ts';
import type { CliContext, CliProcess } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { Progress } from '../terminal/progress.ts';
import { reporting, usageError } from '../terminal/report.ts';
import type { OutputFormat } from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';
import { type BackupFormat, bucketFormat, FORMATS, type MemberFlags } from './formats.ts';
import { type Listing, type ListRequest, readListing } from './listing.ts';
import { backupsTable, plainBackups, summary } from './listing-text.ts';
import { withStore } from './open-store.ts';

const SCHEMA = 'kontiki.backups/1';

export interface ListFlags extends MemberFlags {
  readonly output?: OutputFormat;
  readonly quick: boolean;
  readonly restoreFrom?: string;
  readonly backupIgnoreClusters?: string;
  readonly rehearsal: boolean;
}

/** A format whose backups the location may have. */
type Source = Pick<ListRequest, 'dir' | 'format' | 'files' | 'signal'>;

export function list(this: CliContext, flags: ListFlags, dir: string): Promise<void> {
  if (looksLikeUrl(dir))
    return withStore(this, dir, async (store, signal) => {
      const format = bucketFormat(store, signal);
      // A bucket that can't be listed is an error, like a missing directory.
      const isEmpty = (await format.locationOf('').list(signal)).length === 0;
      return show(
        this.process,
        flags,
        dir,
        isEmpty ? [] : [{ dir: '', format, files: [], signal }],
      );
    });
  return reporting(this, async () => {
    const names = (await readdir(dir)).sort();
    const sources = FORMATS.map(format => ({
      dir,
      format,
      files: names.filter(name => name.endsWith(format.extension)),
    }));
    return show(
      this.process,
      flags,
      dir,
      sources.filter(({ files }) => files.length > 0),
    );
  });
}

async function show(
  process: CliProcess,
  flags: ListFlags,
  dir: string,
  sources: readonly Source[],
): Promise<number> {
  const { stdout, stderr } = process;
  const output = flags.output ?? (stdout.isTTY === true ? 'table' : 'plain');
  const remarks = output === 'table' ? stdout : stderr;
  const found: Record<BackupFormat['kind'], Listing | null> = { server: null, library: null };
  for (const source of sources) {
    const { format } = source;
    const declared = declaredBy(flags, format);
    const listing = await readWithProgress(process, { ...source, declared, isQuick: flags.quick });
    found[format.kind] = listing;
    if (output === 'json') continue;
    stdout.write(output === 'table' ? `${backupsTable(listing, format)}\n` : plainBackups(listing));
    remarks.write(summary(listing, format));
  }
  const listings = Object.values(found).filter(listing => listing !== null);
  if (output === 'json') stdout.write(`${JSON.stringify({ schema: SCHEMA, dir, ...found })}\n`);
  else if (listings.length === 0) remarks.write(`${printable(dir)} holds no backups.\n`);
  return listings.some(hasProblem) ? ExitCode.FAILED : ExitCode.OK;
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
