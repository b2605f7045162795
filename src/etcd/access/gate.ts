// What every member does with a command of the log before the store gets it.

import type { CommandGate, KvMachine } from '../../kv/kv-machine.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import { decodeStamp, STAMP_TAG, stampLength, UNSTAMPED } from './stamp.ts';

export class Gate implements CommandGate {
  readonly audit: AuditLog | null;

  constructor(kv: KvMachine, audit: AuditLog | null) {
    this.audit = audit;
    kv.gate = this;
    if (audit !== null) kv.store.onChange = change => audit.changed(change);
  }

  admit(data: Uint8Array): Uint8Array {
    const isStamped = data[0] === STAMP_TAG;
    const command = isStamped ? data.subarray(stampLength(data)) : data;
    this.audit?.beginCommand(isStamped ? decodeStamp(data) : UNSTAMPED, command[0]!);
    return command;
  }
}
