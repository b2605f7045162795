// Filters each log command before the store applies it: checks permissions and alarms, and applies auth and alarm
// commands. Permissions are checked again at apply time because the member that took the call may have been behind.

import { assert } from '../../../core/engine/raft/assert.ts';
import type { ErrorStatus } from '../../api/errors.ts';
import { AlarmAction } from '../../api/maintenance.ts';
import { decodeAlarmRequest } from '../../api/maintenance-codec.ts';
import { ProtoError } from '../../api/proto-error.ts';
import { type CommandResult, CommandTag, MALFORMED } from '../../kv/commands/command.ts';
import type { CommandGate, KvMachine } from '../../kv/kv-machine.ts';
import type { Store } from '../../kv/mvcc/store.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import { hexId } from '../config/identity.ts';
import {
  ANONYMOUS_CALLER,
  CALLER_HEADER_TAG,
  type CallerHeader,
  callerHeaderLength,
  decodeCallerHeader,
} from '../formats/caller-header.ts';
import { CHECK_TAG } from '../formats/check-tag.ts';
import { ACCOUNT_CHANGES } from './account-changes.ts';
import { Accounts } from './accounts.ts';
import { ALARM_TAG, AlarmTable, alarmName } from './alarm-table.ts';
import {
  authorize,
  type PermissionCheck,
  requires,
  txnPermissionCheck,
} from './permission-checks.ts';

/** The permission that each store command requires. Null for lease timing commands, which members propose. */
const STORE_PERMISSIONS: Readonly<Record<CommandTag, PermissionCheck | null>> = {
  [CommandTag.PUT]: requires.put,
  [CommandTag.DELETE_RANGE]: requires.deleteRange,
  [CommandTag.TXN]: txnPermissionCheck(),
  [CommandTag.COMPACT]: requires.root,
  [CommandTag.LEASE_GRANT]: requires.user,
  [CommandTag.LEASE_REVOKE]: requires.lease,
  [CommandTag.LEASE_RENEW]: null,
  [CommandTag.LEASE_CLOCK]: null,
  [CommandTag.LEASE_EXPIRE]: null,
  [CommandTag.APPEND]: requires.append,
};
const CHANGES = new Map(
  Object.entries(ACCOUNT_CHANGES).map(([op, change]) => [change.tag, { op, ...change }]),
);

export class AccessGate implements CommandGate {
  readonly accounts: Accounts;
  readonly alarms: AlarmTable;
  readonly audit: AuditLog | null;
  /**
   * Called for a command of etcd/corruption/store-check.ts, when the store has applied exactly the commands before it.
   */
  onCheck: ((command: Uint8Array) => void) | null = null;
  readonly #store: Store;

  constructor(kv: KvMachine, audit: AuditLog | null) {
    this.#store = kv.store;
    this.accounts = new Accounts(kv.store.backend);
    this.alarms = new AlarmTable(kv.store.backend);
    this.audit = audit;
    kv.gate = this;
    if (audit !== null) kv.store.onChange = change => audit.changed(change);
  }

  admit(data: Uint8Array): Uint8Array | CommandResult {
    const isOpen =
      !this.accounts.settings.isOn && this.audit === null && this.alarms.all.length === 0;
    if (isOpen && data[0]! < CALLER_HEADER_TAG) return data;
    try {
      if (data[0] !== CALLER_HEADER_TAG) return this.#admit(ANONYMOUS_CALLER, data);
      return this.#admit(decodeCallerHeader(data), data.subarray(callerHeaderLength(data)));
    } catch (error) {
      if (error instanceof ProtoError) return MALFORMED;
      throw error;
    }
  }

  restored(): void {
    this.accounts.reload();
    this.alarms.reload();
    this.audit?.advanceTo(this.#store.revision);
  }

  #admit(caller: CallerHeader, command: Uint8Array): Uint8Array | CommandResult {
    const tag = command[0] as CommandTag;
    const check = STORE_PERMISSIONS[tag];
    if (check === undefined)
      return this.#applyServerCommand(caller, command) ?? { revision: this.#store.revision };
    this.audit?.beginCommand(caller, tag);
    if (check === null) return command;
    return this.#refusalOf(caller, check, command) ?? this.alarms.refusalOf(command) ?? command;
  }

  #refusalOf(
    { user, signedAt, isMember }: CallerHeader,
    check: PermissionCheck,
    command: Uint8Array,
  ): ErrorStatus | null {
    if (!this.accounts.settings.isOn || isMember) return null;
    return authorize(
      this.accounts.rightsOf(user),
      signedAt,
      check,
      command.subarray(1),
      this.#store.view,
    );
  }

  /**
   * Applies an alarm, account or corruption check command. Returns an unknown command unchanged, which stops the store.
   */
  #applyServerCommand(caller: CallerHeader, command: Uint8Array): Uint8Array | ErrorStatus | null {
    const tag = command[0]!;
    if (tag === ALARM_TAG)
      return this.#refusalOf(caller, requires.root, command) ?? this.#changeAlarm(caller, command);
    if (CHANGES.has(tag))
      return (
        this.#refusalOf(caller, requires.root, command) ?? this.#changeAccounts(caller, command)
      );
    if (tag !== CHECK_TAG) return command;
    this.onCheck?.(command);
    return null;
  }

  #changeAccounts(caller: CallerHeader, command: Uint8Array): ErrorStatus | null {
    const { op, apply, describe } = CHANGES.get(command[0]!)!;
    const request = command.subarray(1);
    const before = this.accounts.settings;
    const refusal = apply(this.accounts, request);
    const { settings } = this.accounts;
    if (settings === before) return refusal;
    assert(refusal === null, 'a refused command changes no account');
    assert(settings.revision >= before.revision, 'the auth revision never falls');
    this.audit?.record(caller, {
      op,
      revision: this.#store.revision,
      authRevision: settings.revision,
      ...describe(request),
    });
    return null;
  }

  #changeAlarm(caller: CallerHeader, command: Uint8Array): ErrorStatus | null {
    const request = decodeAlarmRequest(command.subarray(1));
    const refusal = this.alarms.apply(request, caller.isMember);
    const op = request.action === AlarmAction.ACTIVATE ? 'alarmOn' : 'alarmOff';
    const fields = { alarm: alarmName(request.alarm), member: hexId(request.memberId) };
    if (refusal === null)
      this.audit?.record(caller, { op, revision: this.#store.revision, ...fields });
    return refusal;
  }
}
