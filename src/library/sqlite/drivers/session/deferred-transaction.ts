// The transaction of a plain BEGIN with the option `deferredBegin`. It reads on a snapshot until its first write. Then it
// takes the write lock and repeats its reads. If they all give the same results, it is as if it had had the lock from its start.

import { createHash } from 'node:crypto';
import { messageOf } from '../../../../core/base/errors.ts';
import type { TransactionOptions } from '../../../node/transactions/request.ts';
import type { SqlValue } from '../../database.ts';
import type { Query, Result } from '../../engine/query.ts';
import { excerptOf } from '../../sql/excerpt.ts';
import type { Client, TransactionClient } from '../client.ts';
import type { ReadTransaction } from '../read-transaction.ts';
import type { Scope } from '../sql-client.ts';
import { LibsqlError } from './errors.ts';

const SQLITE_BUSY = 5;
/** Bounds the memory of a transaction that only reads. After more statements, it can't write any more. */
const REPEATED_MAX = 100_000;
const HASHED_AT_ONCE = 64 * 1024;

export class DeferredTransaction {
  /** Settles as the promise of Client.transaction() does. */
  readonly ended: Promise<void>;
  #current!: ReadTransaction | TransactionClient;
  /** The statements that have run on the snapshot, each with the digest of its result or error. */
  #earlier: (readonly [Query, string])[] = [];
  #hasTooMany = false;
  readonly #firstWrite = Promise.withResolvers<void>();
  readonly #locked = Promise.withResolvers<void>();

  /** @param callback Settles when the transaction is to be committed or rolled back. */
  constructor(
    client: Client,
    callback: (transaction: DeferredTransaction) => Promise<void>,
    options: TransactionOptions,
  ) {
    this.ended = this.#run(client, callback, options);
  }

  /** Null while the transaction is on its snapshot. */
  get scope(): Scope | null {
    return this.#current.scope;
  }

  /** The session makes one call at a time. */
  async execute(query: Query): Promise<Result> {
    if (this.scope !== null) return this.#current.execute(query);
    if (query.kind !== 'change' && query.kind !== 'write') return this.#onSnapshot(query);
    this.#firstWrite.resolve();
    await Promise.race([this.#locked.promise, this.ended]);
    return this.#current.execute(query);
  }

  async #run(
    client: Client,
    callback: (transaction: DeferredTransaction) => Promise<void>,
    options: TransactionOptions,
  ): Promise<void> {
    let body!: Promise<void>;
    let needsLock = false;
    // If the node has no snapshot to give, this transaction has the lock from its start.
    await client.readTransaction(
      transaction => {
        this.#current = transaction;
        body = callback(this);
        return Promise.race([body, this.#firstWrite.promise.then(() => void (needsLock = true))]);
      },
      options,
      true,
    );
    if (!needsLock) return;
    if (this.#hasTooMany) throw busyError(`it has run more than ${REPEATED_MAX} statements`);
    await client.transaction(async transaction => {
      await this.#repeat(transaction);
      this.#current = transaction;
      this.#locked.resolve();
      await body;
    }, options);
  }

  async #onSnapshot(query: Query): Promise<Result> {
    const result = this.#current.execute(query);
    this.#hasTooMany ||= this.#earlier.length >= REPEATED_MAX;
    if (this.#hasTooMany) this.#earlier = [];
    else this.#earlier.push([query, await digestOf(query, result)]);
    return result;
  }

  async #repeat(transaction: TransactionClient): Promise<void> {
    for (const [query, digest] of this.#earlier.splice(0))
      if ((await digestOf(query, transaction.execute(query))) !== digest)
        throw busyError(`the result of ${excerptOf(query.sql)} has changed since it began`);
  }
}

/** Never rejects. Savepoints and PRAGMAs that set something have no result to compare. */
async function digestOf({ kind }: Query, running: Promise<Result>): Promise<string> {
  let result: Result;
  try {
    result = await running;
  } catch (error) {
    return `error: ${messageOf(error)}`;
  }
  if (kind !== 'read') return '';
  const hash = createHash('sha256');
  let text = JSON.stringify(result.columns ?? []);
  for (const row of (result.rows ?? []) as SqlValue[][]) {
    for (const cell of row) text += textOf(cell);
    if (text.length < HASHED_AT_ONCE) continue;
    hash.update(text, 'utf16le');
    text = '';
  }
  return hash.update(text, 'utf16le').digest('base64');
}

/** Different values have different texts, also when these are joined. */
function textOf(cell: SqlValue): string {
  if (typeof cell === 'string') return `s${cell.length}:${cell}`;
  if (ArrayBuffer.isView(cell)) return `b${createHash('sha256').update(cell).digest('base64')}`;
  return `${typeof cell === 'bigint' ? 'i' : 'n'}${cell};`;
}

function busyError(reason: string): Error {
  const text = `database is locked: the transaction can't write, because ${reason}. Roll it back and run it again, or begin it with BEGIN IMMEDIATE.`;
  return new LibsqlError(SQLITE_BUSY, text);
}
