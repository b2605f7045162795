// Log compaction: decides how many entries before a snapshot are kept for followers that still need them.

import type { Core } from './core.ts';
import type { LogIndex, SnapshotMeta } from './types.ts';

/** Compacts the log in memory after a snapshot. It keeps trailing entries, so that a follower a little behind needs no snapshot. */
export function compact(core: Core, meta: SnapshotMeta, obsoleteIndex: LogIndex = 0): void {
  const { log, config } = core;
  const { index } = meta.last;
  const after = Math.max(
    log.base.index,
    index - config.trailingEntries,
    Math.min(obsoleteIndex, index),
  );
  const trailing = log.baseWithin(after, index, config.trailingBytesMax);
  // A follower that never catches up must not hold the log for ever.
  const { heldEntriesMax, heldBytesMax } = config;
  const needed = Math.max(neededByFollowers(core), index - heldEntriesMax);
  const held = log.baseWithin(needed, index, heldBytesMax);
  log.compact(meta, Math.max(log.base.index, Math.min(trailing, held)));
}

/** The lowest index from which a responsive follower will continue: its match, or the snapshot being sent to it. */
function neededByFollowers({ role, log, config }: Core): LogIndex {
  if (role.kind !== 'leader') return Number.POSITIVE_INFINITY;
  let needed = Number.POSITIVE_INFINITY;
  for (const { state, transfer, matchIndex, ticksSinceContact } of role.progress.values()) {
    if (ticksSinceContact > config.electionTicks) continue;
    // Until the driver has chosen the snapshot, it may be any from the log's base on.
    const isBehind = state === 'snapshot' && transfer !== null;
    const from = isBehind ? (transfer.meta?.last.index ?? log.base.index) : matchIndex;
    if (from >= log.base.index) needed = Math.min(needed, from);
  }
  return needed;
}
