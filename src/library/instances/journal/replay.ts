// Applies entries from the journal to the state machine, while no replica has it.

import { type RebuildParts, replayEntries } from '../../../core/engine/driver/apply/rebuild.ts';
import { LIMITS, type ReplyCodec } from '../../../core/engine/driver/driver-types.ts';
import type { Entry } from '../../../core/engine/raft/types.ts';
import type { KeptState } from '../state/kept-state.ts';
import type { DecodedRecord, StoredOutcomes } from './record.ts';

export interface ReplayHost extends Pick<RebuildParts, 'clock' | 'isStopped' | 'applied'> {
  readonly machine: KeptState;
}

/** The machine's replies are bytes already. */
const REPLIES: ReplyCodec = { encode: reply => reply as Uint8Array, decode: bytes => bytes };

/** The entries of consecutive records, without those that an earlier record has too. */
export function entriesOf(records: readonly { readonly entries: readonly Entry[] }[]): Entry[] {
  const all: Entry[] = [];
  for (const { entries } of records)
    for (const entry of entries) if (entry.index > (all.at(-1)?.index ?? 0)) all.push(entry);
  return all;
}

export function outcomesOf(records: readonly DecodedRecord[], cluster: number): StoredOutcomes[] {
  return records.flatMap(record => (record.cluster === cluster && record.outcomes) || []);
}

/**
 * Applies the journal's entries to the state machine. Skips the entries that the state has. Rejects with a HalfAppliedError
 * if a command breaks apply(): the state must then be restored, and the machine skips that command the next time.
 */
export async function replay(
  entries: readonly Entry[],
  outcomes: readonly StoredOutcomes[],
  host: ReplayHost,
): Promise<void> {
  if (entries.length > 0) await applyEntries(entries, host);
  host.machine.divergenceCheck?.replay.compareOutcomes(outcomes);
}

async function applyEntries(entries: readonly Entry[], host: ReplayHost): Promise<void> {
  const entryAt = (index: number) => entries[index - entries[0]!.index];
  const parts = { ...host, entryAt, replies: REPLIES, sessionsMax: LIMITS.sessionsMax };
  host.machine.divergenceCheck?.replayingJournal(entries.at(-1)!.index);
  await replayEntries(parts, entries.at(-1)!);
}
