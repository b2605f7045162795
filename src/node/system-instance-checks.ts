// Checks at the start of an instance for set-ups that would lose state or run jobs twice without any error.

import { invalid } from '../base/check-options.ts';
import { systemClock } from '../base/system-clock.ts';
import type { CheckpointStore } from './backups/checkpoint-options.ts';
import { TimeLimit } from './backups/time-limit.ts';
import { probeHardLinks } from './system-backup-directory.ts';
import { NoHardLinksError } from './system-hard-links.ts';

const PROBE_MS_MAX = 5000;

/** Throws INVALID_OPTION for a store that can never work. One that is down or hangs does not prevent the start. */
export async function checkStoreCanWork(
  store: CheckpointStore,
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  const limit = new TimeLimit(systemClock, PROBE_MS_MAX, signal);
  try {
    await limit.race(probeHardLinks(store));
  } catch (error) {
    if (error instanceof NoHardLinksError) throw invalid(`checkpoint.store: ${error.message}.`);
  } finally {
    limit.end();
  }
}
