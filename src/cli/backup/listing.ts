// Reads and verifies the backups of one format in a directory. A Listing is also the command's JSON output.

import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../core/base/errors.ts';
import { hasCode } from '../../core/base/files.ts';
import type { DeclaredCluster, StoredBackup } from '../../core/members/start/choose-backup.ts';
import type { BackupLocation } from '../../core/replica/backup-location.ts';
import { backupFor } from '../../library/node/backups/log/replay-plan.ts';
import { parseTarget } from '../../library/node/backups/log/target.ts';
import { describeVoter, type Forecast, forecast } from './forecast.ts';
import type { BackupFormat } from './formats.ts';

/** Unknown values are null. */
interface BackupFacts {
  readonly time: string | null;
  readonly cluster: string | null;
  /** The revision of a server's backup, or the log index of the library's. */
  readonly position: number | null;
  /** The first one is the source of the cluster's data. */
  readonly predecessors: readonly { cluster: string; backup: string | null }[] | null;
  readonly voters: readonly string[] | null;
  readonly isRehearsal: boolean;
}

export interface ListedBackup extends BackupFacts {
  readonly file: string;
  readonly bytes: number | null;
  /** False if a restore does not see the file, because of its name or of a newer checkpoint. */
  readonly isCandidate: boolean;
  /** `unusable`: damaged, unreadable or of a newer release, as `problem` says. */
  readonly state: 'ok' | 'unusable' | 'unchecked';
  readonly problem: string | null;
}

export interface Listing {
  readonly backups: readonly ListedBackup[];
  readonly restore: Forecast;
}

export interface ListRequest {
  readonly dir: string;
  readonly format: BackupFormat;
  /** All names with the format's extension. */
  readonly files: readonly string[];
  readonly declared: Partial<DeclaredCluster>;
  readonly isQuick: boolean;
  onFile(file: string): void;
}

/** Nothing is written, so Ctrl-C may simply end the process. */
const NEVER_ABORTED = new AbortController().signal;

export async function readListing(request: ListRequest): Promise<Listing> {
  const { candidates, restore } = await readLocation(request);
  const stored = new Map(candidates.map(backup => [backup.id, backup]));
  const backups: ListedBackup[] = [];
  for (const file of [...request.files.filter(name => !stored.has(name)), ...stored.keys()]) {
    request.onFile(file);
    const isChosen = file === restore.file;
    const backup = await inspect(
      { ...request, isQuick: request.isQuick && !isChosen },
      file,
      stored.get(file),
    );
    if (backup.state !== 'unusable' || isChosen || !(await isPruned(join(request.dir, file))))
      backups.push(backup);
  }
  if (backups.find(({ file }) => file === restore.file)?.state !== 'unusable')
    return { backups, restore };
  const notes = [
    ...restore.notes,
    `they choose ${restore.file}, which is unusable: replace it with a good copy, move it away, or choose another backup`,
  ];
  return { backups, restore: { ...restore, outcome: 'waits', notes } };
}

async function readLocation({
  dir,
  format,
  declared,
}: ListRequest): Promise<{ candidates: StoredBackup[]; restore: Forecast }> {
  const location = format.locationOf(dir);
  let candidates: StoredBackup[] = [];
  try {
    const backups = await location.list(NEVER_ABORTED, declared.restoreFrom);
    candidates = backups.filter(({ id }) => parseTarget(id) === null);
    const records = await location.readRecords(NEVER_ABORTED);
    const restore = forecast({ backups, records }, declared, format.words);
    return { candidates, restore: await withLog(restore, candidates, location) };
  } catch (error) {
    const notes = [messageOf(error)];
    return {
      candidates,
      restore: { outcome: 'waits', file: null, members: [], isAssumed: false, notes },
    };
  }
}

/** If the members choose a point of a stored log, names its backup. Throws if they could not reach the point. */
async function withLog(
  restore: Forecast,
  backups: readonly StoredBackup[],
  location: BackupLocation,
): Promise<Forecast> {
  const target = parseTarget(restore.file ?? '');
  if (target === null) return restore;
  const { name } = await location.verify(restore.file!, NEVER_ABORTED);
  return {
    ...restore,
    file: backupFor(target, backups)!.id,
    notes: [`they restore ${name}`, ...restore.notes],
  };
}

async function inspect(
  { dir, format, isQuick }: ListRequest,
  file: string,
  stored: StoredBackup | undefined,
): Promise<ListedBackup> {
  const path = join(dir, file);
  let facts: Partial<StoredBackup> = stored ?? {};
  let bytes: number | null = null;
  let problem: string | null = null;
  try {
    const found = await stat(path);
    if (!found.isFile()) throw new Error('it is not a regular file');
    bytes = found.size;
    // The name of a checkpoint has no time.
    if (!stored?.time) facts = { ...facts, ...(await format.describe(path)) };
    if (!isQuick) facts = { ...facts, position: await format.verify(path) };
  } catch (error) {
    problem = messageOf(error);
  }
  const passed = isQuick ? 'unchecked' : 'ok';
  const state = problem === null ? passed : 'unusable';
  return {
    file,
    ...factsOf(facts, format),
    bytes,
    isCandidate: stored !== undefined,
    state,
    problem,
  };
}

/** A running cluster removes its oldest backups while they are listed. */
function isPruned(path: string): Promise<boolean> {
  return stat(path).then(
    () => false,
    error => hasCode(error, 'ENOENT'),
  );
}

function factsOf(
  { time, cluster, position, lineage }: Partial<StoredBackup>,
  { clusterName }: BackupFormat,
): BackupFacts {
  return {
    time: time ? new Date(time).toISOString() : null,
    cluster: cluster ? clusterName(cluster) : null,
    position: position || null,
    predecessors:
      lineage?.predecessors.map(one => ({
        cluster: clusterName(one.cluster),
        backup: one.backup ?? null,
      })) ?? null,
    voters: lineage?.voters.map(describeVoter) ?? null,
    isRehearsal: lineage?.isRehearsal === true,
  };
}
