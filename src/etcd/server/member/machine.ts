// The server's state machine: the key-value store, the members' names and URLs, and the record of scheduled backups.
// Store commands are passed on to the store through the AccessGate.

import type { Stopwatch } from '../../../core/base/stopwatch.ts';
import type {
  AwaitedResults,
  BookkeepingChanges,
  Machine,
} from '../../../core/engine/driver/machine.ts';
import type { Entry, LogId } from '../../../core/engine/raft/types.ts';
import type { KvMachine } from '../../kv/kv-machine.ts';

import { AccessGate } from '../access/gate.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import {
  BACKUP_RECORD,
  type BackupRecord,
  decodeBackupRecord,
  encodeBackupRecord,
  NO_BACKUP,
} from '../formats/backup-record.ts';

import {
  decodeMember,
  encodeMember,
  MEMBER_PREFIX,
  MEMBER_TAG,
  type MemberInfo,
  memberName,
} from './members.ts';

/** The result of a member command: whether it could be decoded. */
export interface MemberResult {
  readonly known: boolean;
}

export class ServerMachine implements Machine {
  readonly kv: KvMachine;
  readonly gate: AccessGate;
  /** Times each batch. */
  stopwatch: Stopwatch | null = null;
  backupRecord: BackupRecord = NO_BACKUP;
  readonly #memberChanged: (member: MemberInfo) => void;
  /** The member records of the batch being applied, by position. Null if the batch has no member command. */
  #batchMembers: readonly DecodedMember[] | null = null;

  constructor(
    kv: KvMachine,
    memberChanged: (member: MemberInfo) => void,
    audit: AuditLog | null = null,
  ) {
    this.kv = kv;
    this.gate = new AccessGate(kv, audit);
    this.#memberChanged = memberChanged;
    this.#loadRecords();
  }

  get applied() {
    return this.kv.applied;
  }

  get durable() {
    return this.kv.durable;
  }

  get backlogBytes() {
    return this.kv.backlogBytes;
  }

  apply(commands: readonly Entry[], awaited: AwaitedResults): unknown[] | null {
    this.stopwatch?.start();
    this.#batchMembers = membersIn(commands);
    const decoded = this.#batchMembers;
    if (decoded === null) return this.kv.apply(commands, awaited);
    const inner = commands.filter((_, i) => decoded[i] === undefined);
    return this.#withMembers(this.kv.apply(inner, awaited));
  }

  get unfinishedIndex() {
    return this.kv.unfinishedIndex;
  }

  resume(): unknown[] | null {
    return this.#withMembers(this.kv.resume());
  }

  commit(last: LogId, names: BookkeepingChanges): void {
    this.stopwatch?.stop();
    if (this.#batchMembers === null) return this.kv.commit(last, names);
    const decoded = this.#batchMembers.filter(record => record != null);
    this.#batchMembers = null;
    const members = this.#withIdFormat(decoded.filter(record => 'id' in record));
    const backups = this.#applyBackups(decoded.filter(record => 'sequence' in record));
    const records = members.map(member => [memberName(member.id), encodeMember(member)] as const);
    this.kv.commit(last, new Map([...names, ...records, ...backups]));
    for (const member of members) this.#memberChanged(member);
  }

  flush() {
    return this.kv.flush();
  }

  bookkeeping(prefix: string) {
    return this.kv.bookkeeping(prefix);
  }

  snapshot() {
    return this.kv.snapshot();
  }

  async restore(last: LogId, content: AsyncIterable<Uint8Array>): Promise<void> {
    await this.kv.restore(last, content);
    this.#loadRecords();
  }

  async close(): Promise<void> {
    await Promise.all([this.kv.close(), this.gate.audit?.queue.close()]);
  }

  /** Merges the store's results with those of the member commands, in batch order. */
  #withMembers(results: unknown[] | null): unknown[] | null {
    if (results === null || this.#batchMembers === null) return results;
    let next = 0;
    return this.#batchMembers.map(member =>
      member === undefined ? results[next++] : isKnown(member),
    );
  }

  /** Returns the changes of the bookkeeping. */
  #applyBackups(records: readonly BackupRecord[]): [string, Uint8Array][] {
    for (const record of records)
      if (record.sequence > this.backupRecord.sequence) this.backupRecord = record;
    return records.length === 0 ? [] : [[BACKUP_RECORD, encodeBackupRecord(this.backupRecord)]];
  }

  /** Gives each record the id format of the cluster's first record, so that visible ids never change. */
  #withIdFormat(members: readonly MemberInfo[]): MemberInfo[] {
    if (members.length === 0) return [];
    const [stored] = this.kv.bookkeeping(MEMBER_PREFIX);
    const wideIds = (stored === undefined ? members[0] : decodeMember(stored[1]))?.wideIds;
    return members.map(({ wideIds: _, ...member }) => ({ ...member, ...(wideIds && { wideIds }) }));
  }

  #loadRecords(): void {
    for (const [, value] of this.kv.bookkeeping(MEMBER_PREFIX)) {
      const member = decodeMember(value);
      if (member !== null) this.#memberChanged(member);
    }
    const [backup] = this.kv.bookkeeping(BACKUP_RECORD);
    this.backupRecord = (backup && decodeBackupRecord(backup[1])) ?? NO_BACKUP;
  }
}

/** A decoded member or backup record, null for a malformed one, or undefined for a store command. */
type DecodedMember = MemberInfo | BackupRecord | null | undefined;

/** Decodes the member commands of a batch. Usually returns null: members publish their URLs only at startup. */
function membersIn(commands: readonly Entry[]): DecodedMember[] | null {
  for (let i = 0; i < commands.length; i++) {
    if (commands[i]!.data[0] === MEMBER_TAG) return commands.map(decodeMemberEntry);
  }
  return null;
}

function decodeMemberEntry({ data }: Entry): DecodedMember {
  if (data[0] !== MEMBER_TAG) return undefined;
  return decodeMember(data.subarray(1)) ?? decodeBackupRecord(data.subarray(1));
}

function isKnown(member: MemberInfo | BackupRecord | null): MemberResult {
  return { known: member !== null };
}
