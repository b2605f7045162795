// The hash by which members compare their stores. It covers the key history, leases, users, roles and alarms. Only keys
// have a history, so each member hashes the rest from a backend snapshot taken at the same log entry.

import { type Snapshot, Table } from '../../kv/backend/backend.ts';
import { EMPTY, prefixEnd, successor } from '../../kv/bytes.ts';
import type { Job, JobPosition } from '../../kv/job.ts';
import { type HashJob, type HashResult, hashBytes } from '../../kv/mvcc/hash.ts';
import { recordKey } from '../access/records.ts';

interface Part {
  readonly table: Table;
  from: Uint8Array;
  readonly to: Uint8Array | null;
}

export class StateHash implements Job<HashResult> {
  readonly #history: HashJob;
  readonly #state: Snapshot;
  readonly #parts: Part[] = [
    ...[Table.LEASE, Table.ATTACHED, Table.EXPIRY].map(table => ({ table, from: EMPTY, to: null })),
    { table: Table.META, from: recordKey(''), to: prefixEnd(recordKey('')) },
  ];
  #hash = 0;

  /** Takes ownership of `state` and releases it when done. */
  constructor(history: HashJob, state: Snapshot) {
    this.#history = history;
    this.#state = state;
  }

  get position(): JobPosition {
    return [this.#parts.length, this.#parts[0]?.from ?? null, ...this.#history.position];
  }

  step(budget: number): HashResult | null {
    if (this.#parts.length > 0) return this.#hashSome(this.#parts[0]!, budget);
    const result = this.#history.step(budget);
    return result && { ...result, hash: (result.hash ^ this.#hash) >>> 0 };
  }

  abandon(): void {
    if (this.#parts.splice(0).length > 0) this.#state.release();
    this.#history.abandon();
  }

  #hashSome(part: Part, budget: number): null {
    const cursor = this.#state.scan(part.table, part.from, part.to);
    let left = budget;
    for (; left > 0 && cursor.next(); left--)
      this.#hash = hashBytes(cursor.value, hashBytes(cursor.key, this.#hash));
    if (left === 0) part.from = successor(cursor.key);
    else this.#parts.shift();
    cursor.close();
    if (this.#parts.length === 0) this.#state.release();
    return null;
  }
}
