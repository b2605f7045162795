// Replaces a machine's state: from a snapshot, or by a rebuild after a command was half applied. A rebuild replays
// the log after the last snapshot, without that command. It answers no caller and emits no event a second time.

import type { Clock } from '../../../base/clock.ts';
import { KontikiError } from '../../../base/errors.ts';
import { Pace, paced } from '../../../base/pace.ts';
import type { Entry, LogId, LogIndex, SnapshotMeta } from '../../raft/types.ts';
import type { LogStore } from '../../storage/log-store.ts';
import type { ReplyCodec } from '../driver-types.ts';
import type { Machine } from '../machine.ts';
import { ApplyBatch } from './apply-batch.ts';
import { SESSION_PREFIX, SessionTable } from './sessions.ts';

const ENTRIES_AT_ONCE = 128;

export interface RebuildParts {
  readonly machine: Machine;
  readonly clock: Clock;
  readonly replies: ReplyCodec | null;
  readonly sessionsMax: number;
  entryAt(index: LogIndex): Entry | undefined;
  isStopped(): boolean;
  /** For commands that this node has never applied. */
  applied?(commands: readonly Entry[], results: readonly unknown[]): void;
}

/**
 * Applies the entries after the machine's state, up to `last`. False when the log was compacted meanwhile: the rebuild
 * has to begin again from the new snapshot.
 */
export async function replayEntries(parts: RebuildParts, last: LogId): Promise<boolean> {
  const { machine, clock, replies } = parts;
  const sessions = new SessionTable(parts.sessionsMax);
  sessions.load(machine.bookkeeping(SESSION_PREFIX));
  const pace = new Pace(clock);
  while (machine.applied.index < last.index && !parts.isStopped()) {
    const entries = entriesAfter(parts, machine.applied.index, last.index);
    if (entries.length === 0) return false;
    const slice = new ApplyBatch(sessions, replies);
    slice.admit(entries);
    let results = machine.apply(slice.commands, EVERY_RESULT);
    while (results === null) {
      await machine.working;
      results = machine.resume!();
    }
    const { term, index } = entries.at(-1)!;
    machine.commit({ term, index }, slice.settle(results, machine));
    parts.applied?.(slice.commands, results);
    if (pace.isDue) await pace.turn();
  }
  return true;
}

const EVERY_RESULT = { has: () => true };

function entriesAfter({ entryAt }: RebuildParts, after: LogIndex, to: LogIndex): Entry[] {
  const entries: Entry[] = [];
  for (let i = after + 1; i <= to && entries.length < ENTRIES_AT_ONCE; i++) {
    const entry = entryAt(i);
    if (entry === undefined) break;
    entries.push(entry);
  }
  return entries;
}

/** Replaces the machine's state with the content of the complete snapshot file for `meta`. */
export async function restoreMachine(
  machine: Machine,
  store: LogStore,
  meta: SnapshotMeta,
  clock: Clock,
  isOptional = false,
): Promise<void> {
  const reader = await store.openSnapshot(meta);
  if (reader === null) {
    const text =
      `the snapshot at index ${meta.last.index} is missing, and the state machine is at index ` +
      `${machine.applied.index}: the entries in between are lost on this node.`;
    throw new KontikiError('STORAGE_CORRUPT', 'unknown', text);
  }
  try {
    await machine.restore(meta.last, paced(reader.content(), clock), isOptional);
  } finally {
    await reader.close();
  }
}
