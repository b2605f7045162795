// Reads and verifies the backups of one format in a directory or bucket. A Listing is also the command's JSON output.

import { join } from 'node:path';
import { messageOf } from '../../core/base/errors.ts';
import { isMissing } from '../../core/base/files.ts';
import { sourceOf } from '../../core/members/histories.ts';
import type { DeclaredCluster, StoredBackup } from '../../core/members/start/choose-backup.ts';
import type { BackupLocation } from '../../core/replica/backup-location.ts';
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
  /** The id of its history, if the disks of its cluster were cloned or rolled back. */
  readonly history?: string;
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
  /** The cluster or history whose data the members have now, as far as the location shows it. Null if that is open. */
  readonly present: string | null;
}

export interface ListRequest {
  readonly dir: string;
  readonly format: BackupFormat;
  /** All names with the format's extension. */
  readonly files: readonly string[];
  readonly declared: Partial<DeclaredCluster>;
  readonly isQuick: boolean;
  readonly signal?: AbortSignal;
  onFile(file: string): void;
}

/** Nothing is written, so Ctrl-C may simply end the process. */
const NEVER_ABORTED = new AbortController().signal;

export async function readListing(request: ListRequest): Promise<Listing> {
  const { candidates, restore, present } = await readLocation(request);
  const stored = new Map(candidates.map(backup => [backup.id, backup]));
  const backups: ListedBackup[] = [];
  for (const file of [...request.files.filter(name => !stored.has(name)), ...stored.keys()]) {
    request.signal?.throwIfAborted();
    request.onFile(file);
    const isChosen = file === restore.file;
    const { isGone, ...backup } = await inspect(
      { ...request, isQuick: request.isQuick && !isChosen },
      file,
      stored.get(file),
    );
    const one = stored.get(file);
    const source = one && sourceOf(one, candidates);
    const history = source !== one?.cluster && { history: request.format.clusterName(source!) };
    // A running cluster removes its oldest backups while they are listed.
    if (isChosen || !isGone) backups.push({ ...backup, ...history });
  }
  if (backups.find(({ file }) => file === restore.file)?.state !== 'unusable')
    return { backups, restore, present };
  const notes = [
    ...restore.notes,
    `they choose ${restore.file}, which is unusable: replace it with a good copy, move it away, or choose another backup`,
  ];
  return { backups, restore: { ...restore, outcome: 'waits', notes }, present };
}

async function readLocation({
  dir,
  format,
  declared,
  signal = NEVER_ABORTED,
}: ListRequest): Promise<Omit<Listing, 'backups'> & { candidates: StoredBackup[] }> {
  const location = format.locationOf(dir);
  let candidates: StoredBackup[] = [];
  let present: string | null = null;
  try {
    const backups = await location.list(signal, declared.restoreFrom);
    candidates = backups.filter(({ id }) => parseTarget(id) === null);
    const records = await location.readRecords(signal);
    const restore = forecast({ backups, records }, declared, format.words);
    const { file } = forecast(
      { backups, records },
      { ...declared, restoreFrom: undefined },
      format.words,
    );
    const newest = backups.find(({ id }) => id === file);
    if (newest?.cluster) present = format.clusterName(sourceOf(newest, backups));
    return { candidates, present, restore: await withLog(restore, location, signal) };
  } catch (error) {
    const notes = [messageOf(error)];
    return {
      candidates,
      present,
      restore: { outcome: 'waits', file: null, members: [], isAssumed: false, notes },
    };
  }
}

/** If the members choose a point of a stored log, names its backup. Throws if they could not reach the point. */
async function withLog(
  restore: Forecast,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<Forecast> {
  if (parseTarget(restore.file ?? '') === null) return restore;
  const { name, baseId } = await location.verify(restore.file!, signal);
  return {
    ...restore,
    file: baseId!,
    notes: [`they restore ${name}`, ...restore.notes],
  };
}

async function inspect(
  { dir, format, isQuick }: ListRequest,
  file: string,
  stored: StoredBackup | undefined,
): Promise<ListedBackup & { isGone: boolean }> {
  const path = join(dir, file);
  let facts: Partial<StoredBackup> = stored ?? {};
  let bytes: number | null = null;
  let problem: string | null = null;
  let isGone = false;
  try {
    bytes = await format.sizeOf(path);
    // The name of a checkpoint has no time.
    if (!stored?.time) facts = { ...facts, ...(await format.describe(path)) };
    if (!isQuick) {
      const verified = await format.verify(path);
      facts = { ...facts, position: verified.position };
      bytes ??= verified.bytes ?? null;
    }
  } catch (error) {
    problem = messageOf(error);
    isGone = isMissing(error);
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
    isGone,
  };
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
