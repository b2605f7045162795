// The server's state machine: the key-value store plus the members' names and URLs. Store commands are passed on to the
// store through the Gate.

import type { Stopwatch } from '../../base/stopwatch.ts';
import type { KvMachine } from '../../kv/kv-machine.ts';
import type { Entry, LogId } from '../../raft/types.ts';
import type { AwaitedResults, BookkeepingChanges, Machine } from '../../replica/driver/machine.ts';

import { Gate } from '../access/gate.ts';
import type { AuditLog } from '../audit/audit-log.ts';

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
  readonly gate: Gate;
  /** Times each batch. */
  stopwatch: Stopwatch | null = null;
  readonly #memberChanged: (member: MemberInfo) => void;
  /** The member records of the batch being applied, by position. Null if the batch has no member command. */
  #batchMembers: readonly DecodedMember[] | null = null;

  constructor(
    kv: KvMachine,
    memberChanged: (member: MemberInfo) => void,
    audit: AuditLog | null = null,
  ) {
    this.kv = kv;
    this.gate = new Gate(kv, audit);
    this.#memberChanged = memberChanged;
    this.#announceMembers();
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

  resume(): unknown[] | null {
    return this.#withMembers(this.kv.resume());
  }

  commit(last: LogId, names: BookkeepingChanges): void {
    this.stopwatch?.stop();
    if (this.#batchMembers === null) return this.kv.commit(last, names);
    const members = this.#withIdFormat(this.#batchMembers.filter(member => member != null));
    this.#batchMembers = null;
    const records = members.map(member => [memberName(member.id), encodeMember(member)] as const);
    this.kv.commit(last, new Map([...names, ...records]));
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

  async restore(...image: Parameters<Machine['restore']>): Promise<void> {
    await this.kv.restore(...image);
    this.#announceMembers();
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

  /** Gives each record the id format of the cluster's first record, so that visible ids never change. */
  #withIdFormat(members: readonly MemberInfo[]): MemberInfo[] {
    if (members.length === 0) return [];
    const [stored] = this.kv.bookkeeping(MEMBER_PREFIX);
    const wideIds = (stored === undefined ? members[0] : decodeMember(stored[1]))?.wideIds;
    return members.map(({ wideIds: _, ...member }) => ({ ...member, ...(wideIds && { wideIds }) }));
  }

  #announceMembers(): void {
    for (const [, value] of this.kv.bookkeeping(MEMBER_PREFIX)) {
      const member = decodeMember(value);
      if (member !== null) this.#memberChanged(member);
    }
  }
}

/** A decoded member record, null for a malformed one, or undefined for a store command. */
type DecodedMember = MemberInfo | null | undefined;

/** Decodes the member commands of a batch. Usually returns null: members publish their URLs only at startup. */
function membersIn(commands: readonly Entry[]): DecodedMember[] | null {
  for (let i = 0; i < commands.length; i++) {
    if (commands[i]!.data[0] === MEMBER_TAG) return commands.map(decodeMemberEntry);
  }
  return null;
}

function decodeMemberEntry({ data }: Entry): DecodedMember {
  return data[0] === MEMBER_TAG ? decodeMember(data.subarray(1)) : undefined;
}

function isKnown(member: MemberInfo | null): MemberResult {
  return { known: member !== null };
}
