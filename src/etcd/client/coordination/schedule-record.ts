// The state of one schedule in the store: a ScheduleTable with that one schedule, as the value of `schedules/NAME`.
// Commands are applied locally and written back with compare-and-swap.

import type { ScheduleCommand } from '../../../shared/coordination/schedules/commands.ts';
import { SCHEDULES, ScheduleTable } from '../../../shared/coordination/schedules/schedule-table.ts';
import { lockNameOf, type Schedule } from '../../../shared/coordination/schedules/state.ts';
import { STORED_SCHEDULES } from '../../../shared/coordination/schedules/stored/image.ts';
import type { KeyValue } from '../../api/common.ts';
import type { KeyValueCalls } from '../key-value-calls.ts';
import { kvAt, op, when } from '../operations.ts';
import { keySegment } from './key-segment.ts';
import type { Lock } from './lock.ts';

/** The key of a schedule's state, and the name of its election. */
export function scheduleKey(name: string): string {
  return lockNameOf(keySegment(name));
}

/** The election that every process with this handler joins, so that list() finds them. No encoded name contains `@`. */
export function handlerKey(handler: string): string {
  return lockNameOf(`@${keySegment(handler)}`);
}

/** Whether a value belongs to a stored schedule. A stored schedule is a JSON array, and any other schedule an object. */
export function isStoredValue(value: Uint8Array): boolean {
  return value[0] === '['.charCodeAt(0);
}

export class ScheduleRecord {
  readonly table = new ScheduleTable();
  readonly key: string;
  /** The key's modRevision as of the table; 0 if the key does not exist. */
  revision = 0;
  readonly #store: Pick<KeyValueCalls, 'get' | 'txn'>;
  readonly #name: string;
  /** True while the table may differ from the key at `revision`. */
  #isDirty = true;

  constructor(store: Pick<KeyValueCalls, 'get' | 'txn'>, name: string) {
    this.#store = store;
    this.#name = name;
    this.key = scheduleKey(name);
  }

  get schedule(): Readonly<Schedule> | undefined {
    return this.table.get(this.#name);
  }

  async read(): Promise<void> {
    this.load(await this.#store.get(this.key));
  }

  load(kv: KeyValue | null): void {
    const part = kv !== null && isStoredValue(kv.value) ? STORED_SCHEDULES : SCHEDULES;
    this.table.load(new Map(kv === null ? [] : [[part, kv.value]]));
    this.revision = kv?.modRevision ?? 0;
    this.#isDirty = false;
  }

  /** Applies a command and stores the result, again after each conflict. Returns null if the lock is no longer held. */
  async apply(command: ScheduleCommand, lock?: Lock): Promise<boolean | number | null> {
    if (this.#isDirty) await this.read();
    for (;;) {
      this.#isDirty = true;
      const result = this.table.apply({ term: 0 }, command, () => true);
      const { succeeded, header, responses } = await this.#store.txn({
        compare: [
          when.modRevision(this.key, '=', this.revision),
          ...(lock ? [when.held(lock)] : []),
        ],
        success: [this.#write()],
        failure: [op.get(this.key), ...(lock ? [op.get(lock.key)] : [])],
      });
      if (succeeded) {
        this.revision = this.table.isEmpty ? 0 : header!.revision;
        this.#isDirty = false;
        return result;
      }
      this.load(kvAt(responses, 0));
      if (lock && kvAt(responses, 1)?.createRevision !== lock.token) return null;
    }
  }

  #write(): ReturnType<typeof op.put> {
    const names = new Map<string, Uint8Array>();
    this.table.save(names);
    const [value = names.get(SCHEDULES)] = this.table.stored.lines() ?? [];
    return value === undefined ? op.delete(this.key) : op.put(this.key, value);
  }
}
