// A store with its users and roles, without a server.

import type { ErrorStatus } from '../../../src/etcd/api/errors.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { isRefusal } from '../../../src/etcd/kv/mvcc/store.ts';
import { ACCOUNT_CHANGES } from '../../../src/etcd/server/access/account-changes.ts';
import { AccessGate } from '../../../src/etcd/server/access/gate.ts';
import type { AuditLog } from '../../../src/etcd/server/audit/audit-log.ts';
import {
  ANONYMOUS_CALLER,
  type CallerHeader,
  commandWithCaller,
  encodeCallerHeader,
} from '../../../src/etcd/server/formats/caller-header.ts';
import { fromJson } from '../../../src/etcd/server/gateway/from-json.ts';
import { apply } from '../../support/kv-commands.ts';

export type Change = Exclude<keyof typeof ACCOUNT_CHANGES, 'tokenSecret'>;

export const MEMBER = { isMember: true };

/** Encodes a request that is written as for the JSON gateway. */
export const message = (name: string, fields: object): Uint8Array =>
  fromJson(name, JSON.stringify(fields));

export class GatedStore {
  readonly kv = new KvMachine(new MemoryBackend());
  readonly gate: AccessGate;

  constructor(audit: AuditLog | null = null) {
    this.gate = new AccessGate(this.kv, audit);
  }

  /** Applies a command, which begins with its tag. Returns its error, or null. */
  send(caller: Partial<CallerHeader>, command: Uint8Array): ErrorStatus | null {
    const header = encodeCallerHeader({ ...ANONYMOUS_CALLER, ...caller });
    const [result] = apply(this.kv, commandWithCaller(header, command[0]!, command.subarray(1)));
    return isRefusal(result as object) ? (result as ErrorStatus) : null;
  }

  change(op: Change, fields = {}, caller: Partial<CallerHeader> = MEMBER): ErrorStatus | null {
    const name = `Auth${op[0]!.toUpperCase()}${op.slice(1)}Request`;
    const request = op.startsWith('auth') ? [] : message(name, fields);
    return this.send(caller, Uint8Array.of(ACCOUNT_CHANGES[op].tag, ...request));
  }

  /** Like change(), for a test's set-up. */
  must(op: Change, fields = {}): void {
    const error = this.change(op, fields);
    if (error !== null) throw new Error(`${op}: ${error.text}`);
  }

  storeSecret(byte: number): void {
    this.send(MEMBER, Uint8Array.of(ACCOUNT_CHANGES.tokenSecret.tag, byte));
  }

  /** Enables authentication, with root and a user `app` who may read and write the key `k`. */
  enabled(): this {
    for (const name of ['root', 'app']) {
      this.must('userAdd', { name });
      this.must('roleAdd', { name });
      this.must('userGrantRole', { user: name, role: name });
    }
    this.must('roleGrantPermission', { name: 'app', perm: { permType: 2, key: btoa('k') } });
    this.must('authEnable');
    this.storeSecret(1);
    return this;
  }
}
