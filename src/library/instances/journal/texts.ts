// The messages about the journal in the checkpoint store.

import type { RecordHeader } from './record.ts';

const GUIDE = 'docs/guide/stores.md';

export const JOURNAL_UNAVAILABLE = `the checkpoint store can't create its journal or can't read it, so this instance starts no cluster and commits no write. Create the tables and grant the rights in ${GUIDE}. The journal then begins by itself`;

export const JOURNAL_WITHDRAWN = `the store has had a journal, which this instance can't read now. Check the tables and the rights in ${GUIDE}`;

export const STORE_LOST_DATA =
  'the checkpoint store has lost data that this cluster had saved, as when its tables are dropped or its database is restored. The running cluster has the whole state, and saves it again. Find the cause: with no instance running, that state would have been lost';

export const STOPS_WITHOUT_STORE =
  'this instance stops without a hand-over, because the checkpoint store is down. The journal has all acknowledged writes.';

export function blockedText(problem: string | null): string {
  return `writes, locks and jobs wait for the journal in the checkpoint store: ${problem ?? 'the store has not answered yet'}`;
}

export function damagedText({ sequence }: RecordHeader): string {
  return `record ${sequence} of the journal is damaged. Replace it with a good copy, or remove it and all later records to start without their writes`;
}

export function gapText({ sequence }: RecordHeader): string {
  return `the journal in the checkpoint store does not continue the checkpoint, so the writes from its record ${sequence} on are lost. That is expected only if the checkpoint was removed or replaced on purpose.`;
}

const SKIPS_NAMED_MAX = 100;

export function lostCommandText(indexes: readonly number[]): string {
  return `apply() throws on commands in the journal that the previous release may have accepted, so acknowledged writes would be lost. The journal is intact: start the previous or a corrected release. To give up those writes, add these to skipCommands: [${indexes.slice(0, SKIPS_NAMED_MAX).join(', ')}].`;
}

export function unrecordedRefusalText(indexes: readonly number[]): string {
  return `apply() refuses the commands at these indexes of the journal, whose first outcome was not stored before the crash: [${indexes.slice(0, SKIPS_NAMED_MAX).join(', ')}]. If the program is unchanged, they were refused then too. Otherwise their callers may have been told that they succeeded.`;
}
