// The backup location as a starting member uses it. Server and library each implement it for their file format.

import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { LogIndex } from '../engine/raft/types.ts';
import type { MembershipVersion } from '../members/address-book.ts';
import { withContests, withRunningMember } from '../members/contest.ts';
import type { MembersSettings, RecordsResult, RecordWrite } from '../members/io.ts';
import {
  type Lineage,
  type LineageRecord,
  recordOf,
  repeatedRecordOf,
  runsAtAnyOf,
} from '../members/lineage.ts';
import {
  newestOfEachCluster,
  type StoredBackup,
  UNKNOWN_CLUSTER,
} from '../members/start/choose-backup.ts';
import { LOCATION_WAIT_MS } from '../members/start/plan.ts';

export interface VerifiedBackup {
  /** Equal on two members only if they have the same backup. Letters, digits and `-`. */
  readonly checksum: string;
  /** The backup, as messages name it. */
  readonly name: string;
  /** For a point of a stored log: the id of the backup with which its replay begins. */
  readonly baseId?: string;
}

/** A backup as the first snapshot of a new cluster. */
export interface FirstSnapshot {
  /** At least 2: a node that joins a cluster at index 1 writes that entry itself. */
  readonly index: LogIndex;
  /**
   * The image for the state machine's restore(). It throws before its end if the backup is damaged or has changed.
   * A StandingError stops the node, which is then still empty. After any other error the load is retried.
   */
  readonly content: AsyncIterable<Uint8Array>;
}

export interface OpenBackupRequest {
  readonly id: string;
  readonly checksum: string;
  /** The new cluster's address book, which goes into the image as its CONFIG_DATA. */
  readonly book: Uint8Array;
}

/** The lineages of restored and recovered clusters. Members with data use them, so no call may block the event loop. */
export interface LineageRecords {
  readRecords(signal: AbortSignal): Promise<LineageRecord[]>;
  writeRecord(record: LineageRecord): Promise<void>;
}

/** The place that holds a cluster's backups and lineage records. Its errors say what is wrong, for the operator. */
export interface BackupLocation extends LineageRecords {
  /**
   * The backups, each cluster's in the order in which they were made. Empty only if there is certainly none.
   * @param chosen The operator's choice. Older backups that can't be read may be left out.
   */
  list(signal: AbortSignal, chosen?: string): Promise<StoredBackup[]>;
  verify(id: string, signal: AbortSignal): Promise<VerifiedBackup>;
  open(request: OpenBackupRequest, signal: AbortSignal): Promise<FirstSnapshot>;
}

export interface BackupParts
  extends Pick<MembersSettings, 'restores' | 'choices' | 'imports' | 'storesNoRecords'> {
  /** Set together with `imports`. `book` is as in OpenBackupRequest. */
  readonly openImport?: ((book: Uint8Array, signal: AbortSignal) => FirstSnapshot) | undefined;
  readonly backupLocation?: BackupLocation | undefined;
  /** The member restores from the location, and makes no backups there. */
  readonly onlyReadsBackups?: boolean;
}

/**
 * Reads the lineage records, and writes this cluster's as `writes` asks. Only a repeated restore changes the lineage in a
 * record: a cluster may move after it has replaced one.
 */
export async function exchangeRecords(
  location: LineageRecords,
  { own, writes }: { readonly own: LineageRecord; readonly writes: RecordWrite },
  signal: AbortSignal,
): Promise<RecordsResult> {
  let records: LineageRecord[] | null = null;
  try {
    records = await location.readRecords(signal);
    const others = records.filter(({ cluster }) => cluster !== own.cluster);
    const record = recordToWrite(own, writes, records);
    if (record !== null) {
      await location.writeRecord(record);
      records = [...others, record];
    }
    return { records, problem: null };
  } catch (error) {
    return { records, problem: messageOf(error) };
  }
}

function recordToWrite(
  own: LineageRecord,
  writes: RecordWrite,
  records: readonly LineageRecord[],
): LineageRecord | null {
  if (writes === 'nothing') return null;
  if (writes === 'overSuccessors') return repeatedRecordOf(own, records);
  const stored = records.find(({ cluster }) => cluster === own.cluster);
  if (writes === 'ifMissing') return stored === undefined ? recordOf(own, records) : null;
  if ('running' in writes)
    return stored === undefined ? null : withRunningMember(stored, writes.running, records);
  return withContests(stored ?? recordOf(own, records), writes.contests);
}

/**
 * Reads from the backup location within a time limit. Resolves to null if the location fails or hangs, which must not stop a
 * member that has data.
 */
export function readBriefly<T>(
  clock: Clock,
  read: (signal: AbortSignal) => Promise<T>,
  waitMs = LOCATION_WAIT_MS,
): Promise<T | null> {
  const abort = new AbortController();
  return new Promise(resolve => {
    const timer = clock.after(waitMs, () => {
      abort.abort();
      resolve(null);
    });
    read(abort.signal)
      .then(resolve, () => resolve(null))
      .finally(() => timer.cancel());
  });
}

/** The id of a backup that may have writes which this data lacks: a later one of its cluster, or one of a successor. */
export function newerBackup(
  backups: readonly StoredBackup[],
  cluster: number,
  lastIndex: LogIndex,
): string | undefined {
  const successor = newestOfEachCluster(backups).findLast(
    ({ lineage }) =>
      lineage?.isRehearsal === false && lineage.predecessors.some(one => one.cluster === cluster),
  );
  const own = backups.findLast(one => one.cluster === cluster);
  // Without a lineage the index is unknown.
  return (own?.lineage?.index ?? Number.POSITIVE_INFINITY) > lastIndex
    ? (own ?? successor)?.id
    : successor?.id;
}

/**
 * The id of the newest backup of each cluster that ran at these addresses, and is neither a predecessor nor a successor.
 * A backup without a lineage may be one of them.
 */
export function unrelatedBackups(
  backups: readonly StoredBackup[],
  { cluster, members, predecessors = [] }: MembershipVersion,
): string[] {
  const precedes = (other: StoredBackup) =>
    predecessors.some(one =>
      other.cluster === UNKNOWN_CLUSTER ? one.backup === other.id : one.cluster === other.cluster,
    );
  const isUnrelatedHere = (other: Lineage) =>
    !other.isRehearsal &&
    other.predecessors.every(one => one.cluster !== cluster) &&
    runsAtAnyOf(other, [...members.values()]);
  return newestOfEachCluster(backups)
    .filter(one => one.cluster !== cluster && !precedes(one))
    .filter(({ lineage }) => lineage === null || isUnrelatedHere(lineage))
    .map(({ id }) => id);
}
