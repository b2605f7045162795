// The lineage records in a backup directory: one file `.lineage-CLUSTER.json` for each restored, recovered or contesting cluster.
// The names are hidden, so that scripts that pick the newest file of the directory still get a backup.

import { hexOf } from '../base/bytes.ts';
import { isMissing } from '../base/files.ts';
import type { Host } from '../base/host.ts';
import { join } from '../base/path.ts';
import { decodeLineage, type LineageRecord } from '../members/lineage.ts';
import type { LineageRecords } from './backup-location.ts';

const NAME = /^\.lineage-[0-9a-f]+\.json$/;

/**
 * The lineage records in a directory.
 * @param clusterName Gives the id as messages and the names of backups have it.
 */
export function lineageRecordsIn(
  host: Host,
  dir: string,
  clusterName: (cluster: number) => string,
): LineageRecords {
  return {
    readRecords: async () =>
      readRecordFiles(await host.files.readdir(dir), name => host.files.readFile(join(dir, name))),
    writeRecord: record => writeRecord(host, dir, clusterName(record.cluster), record),
  };
}

/**
 * Reads the lineage records among these files. A damaged record counts as missing, so that its cluster writes it again, and
 * the other records still count.
 */
export async function readRecordFiles(
  names: readonly string[],
  read: (name: string) => Promise<Uint8Array>,
): Promise<LineageRecord[]> {
  const records = new Map<number, LineageRecord>();
  // One at a time: each read that hangs takes a thread of the pool that also writes the log.
  for (const name of names.filter(name => NAME.test(name))) {
    // The record of an expired predecessor may have been removed since the listing.
    const bytes = await read(name).catch(error =>
      isMissing(error) ? null : Promise.reject(error),
    );
    const record = bytes && decodeLineage(bytes);
    // 0.5 has named its files by another form of the id, so a repeated restore or a contest can leave two.
    if (record !== null && !isOutdated(record, records.get(record.cluster)))
      records.set(record.cluster, record);
  }
  return [...records.values()];
}

function isOutdated(record: LineageRecord, other: LineageRecord | undefined): boolean {
  const bySequence = (record.sequence ?? 0) - (other?.sequence ?? 0);
  return (bySequence || (record.contests?.length ?? 0) - (other?.contests?.length ?? 0)) < 0;
}

export function recordFile(id: string, record: LineageRecord): { name: string; text: string } {
  return { name: recordName(id), text: `${JSON.stringify(record)}\n` };
}

export function recordName(id: string): string {
  return `.lineage-${id}.json`;
}

/** The record holds no secret, and clusters of other users may share the directory, so all may read it. */
async function writeRecord(
  host: Host,
  dir: string,
  id: string,
  record: LineageRecord,
): Promise<void> {
  const { name, text } = recordFile(id, record);
  const path = join(dir, name);
  const temporary = `${path}.${hexOf(host.randomBytes(16))}`;
  try {
    await host.files.writeFile(temporary, text, {
      flush: true,
      mode: 0o644,
    });
    await host.files.rename(temporary, path);
  } finally {
    await host.files.rm(temporary);
  }
  await host.files.syncDirectory(dir);
}
