// The lineage records in a backup directory: one file `.lineage-CLUSTER.json` for each restored or recovered cluster.
// The names are hidden, so that scripts that pick the newest file of the directory still get a backup.

import { hexOf } from '../base/bytes.ts';
import type { Host } from '../base/host.ts';
import { join } from '../base/path.ts';
import { decodeLineage, type Lineage } from '../members/lineage.ts';
import type { LineageRecords } from './backup-location.ts';

const NAME = /^\.lineage-[0-9a-f]+\.json$/;

export function lineageRecordsIn(host: Host, dir: string): LineageRecords {
  return {
    readRecords: () => readRecords(host, dir),
    writeRecord: lineage => writeRecord(host, dir, lineage),
  };
}

/** A damaged record counts as missing, so that its cluster writes it again, and the other records still count. */
async function readRecords(host: Host, dir: string): Promise<Lineage[]> {
  const records: Lineage[] = [];
  // One at a time: each read that hangs takes a thread of the pool that also writes the log.
  for (const name of (await host.files.readdir(dir)).filter(name => NAME.test(name))) {
    const record = decodeLineage(await host.files.readFile(join(dir, name)));
    if (record !== null) records.push(record);
  }
  return records;
}

/** The record holds no secret, and clusters of other users may share the directory, so all may read it. */
async function writeRecord(host: Host, dir: string, lineage: Lineage): Promise<void> {
  const path = join(dir, `.lineage-${lineage.cluster.toString(16)}.json`);
  const temporary = `${path}.${hexOf(host.randomBytes(16))}`;
  try {
    await host.files.writeFile(temporary, `${JSON.stringify(lineage)}\n`, {
      flush: true,
      mode: 0o644,
    });
    await host.files.rename(temporary, path);
  } finally {
    await host.files.rm(temporary);
  }
  await host.files.syncDirectory(dir);
}
