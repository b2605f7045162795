// Limits and checks that the built-in stores share.

import { checkNumber, wrongValue } from '../../core/base/check-options.ts';
import type { CheckpointStore, JournalRecord, StoredLease } from './checkpoint-options.ts';

export type JournalMethods = Pick<
  CheckpointStore,
  | 'loadJournal'
  | 'appendJournal'
  | 'pruneJournal'
  | 'hasCheckpoint'
  | 'sendMessage'
  | 'takeMessages'
>;

/** The limits of one call of loadJournal(), which returns no more records once it has this many, or this size. */
export const JOURNAL_PAGE = { records: 2000, bytes: 4 * 1024 * 1024 };
/**
 * The time for which a store keeps a message. A message that nobody has taken for this long was meant for a process that has
 * ended.
 */
export const MESSAGE_KEPT_MS = 600_000;
/** The number of states that the package's stores keep from saveAside(). */
export const ASIDE_KEPT = 10;

/** Throws INVALID_OPTION for a record that a store could not return as it was given. */
export function checkLease({ revision, value }: StoredLease): void {
  const isRevision = Number.isSafeInteger(revision) && revision > 0;
  checkNumber('lease.revision', revision, isRevision, 'a positive integer');
  if (typeof value !== 'string') throw wrongValue('lease.value', value, 'a string');
}

export function checkJournalRecord({ sequence, data }: JournalRecord): void {
  checkNumber(
    'record.sequence',
    sequence,
    Number.isSafeInteger(sequence) && sequence > 0,
    'a positive integer',
  );
  if (!ArrayBuffer.isView(data)) throw wrongValue('record.data', data, 'a Uint8Array');
}

export function checkMailbox(mailbox: string): void {
  if (typeof mailbox !== 'string' || !/^[\w-]{1,100}$/.test(mailbox))
    throw wrongValue('mailbox', mailbox, 'a name of 1 to 100 letters, digits, _ and -');
}
