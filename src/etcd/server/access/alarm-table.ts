// The replicated table of active alarms.

import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import type { TxnRequest } from '../../api/kv.ts';
import { AlarmAction, type AlarmRequest, AlarmType } from '../../api/maintenance.ts';
import { decodeTxnRequest } from '../../api/txn-codec.ts';
import type { Backend } from '../../kv/backend/backend.ts';
import { CommandTag } from '../../kv/commands/command-tag.ts';
import { readJson, writeJson } from './records.ts';

/** The first byte of an alarm command. An AlarmRequest follows. */
export const ALARM_TAG = 0x82;
/** Bounds the table, because a caller may raise an alarm for any member id. */
const ALARMS_MAX = 256;
const SPACE_CONSUMING = new Set<number>([
  CommandTag.PUT,
  CommandTag.APPEND,
  CommandTag.LEASE_GRANT,
]);

interface StoredAlarm {
  /** The member id that clients see, in decimal. */
  readonly member: string;
  readonly alarm: number;
  /**
   * True if the member raised the alarm itself, false if an operator did. Such an alarm blocks no writes, because each
   * member enforces its own quota.
   */
  readonly isOwn: boolean;
}

export class AlarmTable {
  all: readonly StoredAlarm[] = [];
  readonly #backend: Backend;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.reload();
  }

  reload(): void {
    this.all = readJson(this.#backend, 'alarms', []);
  }

  apply({ action, memberId, alarm }: AlarmRequest, isOwn: boolean): ErrorStatus | null {
    const member = String(memberId);
    // A member never clears an alarm that an operator raised.
    const next = this.all.filter(
      one => one.member !== member || one.alarm !== alarm || (isOwn && !one.isOwn),
    );
    if (action === AlarmAction.ACTIVATE) next.push({ member, alarm, isOwn });
    if (next.length > ALARMS_MAX) return etcdErrors.tooManyRequests;
    writeJson(this.#backend, 'alarms', next);
    this.reload();
    return null;
  }

  /** Returns the error with which an active alarm rejects a client's store command, or null. */
  refusalOf(command: Uint8Array): ErrorStatus | null {
    if (this.all.length === 0) return null;
    if (this.#isRaised(AlarmType.CORRUPT)) return etcdErrors.corrupt;
    return this.#isRaised(AlarmType.NOSPACE) && takesSpace(command) ? etcdErrors.noSpace : null;
  }

  #isRaised(type: AlarmType): boolean {
    return this.all.some(({ alarm, isOwn }) => alarm === type && !isOwn);
  }
}

function takesSpace(command: Uint8Array): boolean {
  return command[0] === CommandTag.TXN
    ? hasPut(decodeTxnRequest(command.subarray(1)))
    : SPACE_CONSUMING.has(command[0]!);
}

function hasPut({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(
    op => op?.kind === 'put' || (op?.kind === 'txn' && hasPut(op.txn)),
  );
}

export function alarmName(alarm: number): string {
  return alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE';
}
