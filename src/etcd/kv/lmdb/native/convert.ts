// Converts a database of format 1 into new files. The old files stay until the new
// ones are complete and synced. If the process dies before that, the next start converts again.

import { BackendError } from '../../backend/backend.ts';
import { MAP_BYTES } from '../backend.ts';
import { adoptBuilding, discardBuilding, openBuilding } from '../environment.ts';
import { writeFailure } from '../failures.ts';
import type { DatabaseHost } from '../host.ts';
import { Format1 } from './format-1.ts';

const PROGRESS_LOG_MS = 5000;

export async function convert(
  host: DatabaseHost,
  directory: string,
  path: string,
  log: (text: string) => void,
): Promise<void> {
  const old = new Format1(path, MAP_BYTES);
  const logProgress = (what: string) => log(`converting the database of an older release: ${what}`);
  logProgress(
    `${old.size} records. The old database stays until this is done, so the disk needs space for both`,
  );
  const timer = setInterval(() => {
    const percent = Math.min(99, Math.floor((100 * old.walked) / old.size));
    logProgress(`${percent} %`);
  }, PROGRESS_LOG_MS);
  try {
    await copyInto(host, directory, old);
  } catch (error) {
    discardBuilding(host, directory);
    throw error instanceof BackendError ? error : writeFailure(host, directory, error);
  } finally {
    clearInterval(timer);
    await old.close();
  }
  // The old state is removed when the newest is opened.
  await adoptBuilding(host, directory);
  logProgress('done');
}

async function copyInto(host: DatabaseHost, directory: string, old: Format1): Promise<void> {
  const building = openBuilding(directory, { host, mapBytes: MAP_BYTES, viewsMax: 1 });
  try {
    await building.fill(old, old.position);
    await building.sync();
  } finally {
    await building.release();
  }
}
