// The replicated record of scheduled backups: the member that is making one, and the last good one. The command that
// changes it shares the tag of the member records. Releases without scheduled backups skip it as a malformed member
// record, so it needs no new cluster format. It is not part of the store's hash.

import { textOf } from '../../../core/base/bytes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';

export interface BackupRecord {
  /** A record is applied only if its sequence is higher than the stored one, so the first of two claims wins. */
  readonly sequence: number;
  /** The member that has claimed the next backup, or 0. */
  readonly claimedBy: number;
  /** The last good backup. Its time is in milliseconds since 1970. */
  readonly last: LastBackup | null;
}

export interface LastBackup {
  readonly member: number;
  readonly time: number;
  readonly revision: number;
  /** Absent if 0.4 has made the backup. */
  readonly cluster?: number;
}

/** The key of the record in the machine's bookkeeping. */
export const BACKUP_RECORD = 'etcd/backup';
export const NO_BACKUP: BackupRecord = { sequence: 0, claimedBy: 0, last: null };

export function encodeBackupRecord(backup: BackupRecord): Uint8Array {
  return utf8Of(JSON.stringify({ backup }));
}

/** Decodes the record of the backups. Returns null for a member record, or for malformed bytes. */
export function decodeBackupRecord(bytes: Uint8Array): BackupRecord | null {
  try {
    const { sequence, claimedBy, last } = JSON.parse(textOf(bytes)).backup;
    const numbers = last === null ? [] : [last.member, last.time, last.revision];
    const isValid = [sequence, claimedBy, ...numbers].every(Number.isSafeInteger);
    return isValid ? { sequence, claimedBy, last } : null;
  } catch {
    return null;
  }
}
