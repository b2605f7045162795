// stm(): software transactional memory. A function's writes are committed atomically, and the function is rerun if a
// key that it read has changed.

import type { Target } from './builder.ts';
import { STMConflictError } from './errors.ts';
import type {
  ICompare,
  IDeleteRangeRequest,
  IPutRequest,
  IRangeRequest,
  IRangeResponse,
  IRequestOp,
} from './messages.ts';
import type { CallOptions } from './options.ts';
import { type Key, Range } from './range.ts';
import { SingleRangeBuilder } from './reads.ts';
import type { KVClient } from './services.ts';
import { bufferOf } from './wire.ts';
import { DeleteBuilder, PutBuilder } from './writes.ts';

export const Isolation = {
  /** Serializable, and no key that is written has changed since the first read. */
  SerializableSnapshot: 0,
  /** RepeatableReads, and all reads see one revision. */
  Serializable: 1,
  /** No key that was read has changed at the commit. */
  RepeatableReads: 2,
  /** Nothing is checked. */
  ReadCommitted: 3,
} as const;
export type Isolation = (typeof Isolation)[keyof typeof Isolation];

export interface ISTMOptions {
  /** How often the function runs again after a conflict. Default 3. */
  retries: number;
  /** Keys that are read before the function runs. Default: none. */
  prefetch: string[];
  /** What counts as a conflict. Default SerializableSnapshot. */
  isolation: Isolation;
  /** The options for the transaction's reads and its commit. */
  callOptions?: CallOptions;
}

export class SoftwareTransaction {
  readonly #store: Target;
  readonly #options: Partial<ISTMOptions>;
  #attempt: TransactionAttempt | null = null;

  constructor(store: Target, options: Partial<ISTMOptions>) {
    this.#store = store;
    this.#options = options;
  }

  /** Rejects with an STMConflictError when the retries are used up. */
  async transact<T>(work: (tx: SoftwareTransaction) => T | PromiseLike<T>): Promise<T> {
    const { retries = 3, prefetch = [] } = this.#options;
    for (let run = 0; run <= retries; run++) {
      // A new object per attempt keeps concurrent transactions apart. Programs may also use `this` inside `work`.
      const tx = new SoftwareTransaction(this.#store, this.#options);
      tx.#attempt = new TransactionAttempt(this.#store.kv, this.#options);
      this.#attempt = tx.#attempt;
      await Promise.all(prefetch.map(key => tx.get(key)));
      const result = await work(tx);
      if (await tx.#attempt.commit()) return result;
    }
    throw new STMConflictError(
      `the transaction conflicted with other writes in each of ${retries + 1} attempts`,
    );
  }

  get(key: Key): SingleRangeBuilder {
    return new SingleRangeBuilder(this.#target(), { key: bufferOf(key) });
  }

  put(key: Key): PutBuilder {
    return new PutBuilder(this.#target(), { key: bufferOf(key) });
  }

  delete(): DeleteBuilder {
    return new DeleteBuilder(this.#target(), {});
  }

  #target(): Target {
    if (this.#attempt === null)
      throw new Error('get(), put() and delete() of stm() work inside transact() only');
    return { prefix: this.#store.prefix, kv: this.#attempt as unknown as KVClient };
  }
}

/** The reads and buffered writes of one attempt. The builders use it in place of the KV service. */
class TransactionAttempt {
  readonly #kv: KVClient;
  readonly #isolation: Isolation;
  readonly #options: CallOptions | undefined;
  /** The reads, by hex-encoded key. */
  readonly #reads = new Map<string, Promise<IRangeResponse>>();
  #writes: IRequestOp[] = [];

  constructor(
    kv: KVClient,
    { isolation = Isolation.SerializableSnapshot, callOptions }: Partial<ISTMOptions>,
  ) {
    this.#kv = kv;
    this.#isolation = isolation;
    this.#options = callOptions;
  }

  async range({ key, revision }: IRangeRequest): Promise<object> {
    if (revision !== undefined) throw new TypeError('a read inside stm() takes no revision');
    const written = this.#writes.findLast(op => covers(keysOf(op), key!));
    if (written !== undefined && !written.request_put?.ignore_value) {
      const kvs = written.request_put
        ? [{ key, value: written.request_put.value ?? bufferOf('') }]
        : [];
      return { kvs, count: String(kvs.length), more: false };
    }
    const name = key!.toString('hex');
    if (!this.#reads.has(name)) this.#reads.set(name, this.#read(key!));
    return this.#reads.get(name)!;
  }

  async put(request_put: IPutRequest): Promise<object> {
    this.#bufferWrite({ request_put });
    return {};
  }

  async deleteRange(request_delete_range: IDeleteRangeRequest): Promise<object> {
    this.#bufferWrite({ request_delete_range });
    return { deleted: '1', prev_kvs: [] };
  }

  /** Commits the writes. Returns false after a conflict. */
  async commit(): Promise<boolean> {
    const compare = [...(await this.#readsUnchanged()), ...(await this.#writesUnchanged())];
    // No blind retry: it would mistake its own first attempt for a conflict, and the work would be done twice.
    const options = { ...this.#options, repeat: 'safe' } as const;
    return (await this.#kv.txn({ compare, success: this.#writes }, options)).succeeded;
  }

  /** A server refuses two writes of one key in a transaction, so the later one replaces the earlier. */
  #bufferWrite(op: IRequestOp): void {
    const keys = keysOf(op);
    if (keys.prev_kv) throw new TypeError('a write inside stm() has no previous value: use get()');
    const stays = ({ key, range_end }: IDeleteRangeRequest) =>
      range_end?.length || !covers(keys, key!);
    this.#writes = [...this.#writes.filter(earlier => stays(keysOf(earlier))), op];
  }

  async #read(key: Buffer): Promise<IRangeResponse> {
    const revision =
      this.#isolation <= Isolation.Serializable ? await this.#firstRevision() : undefined;
    return this.#kv.range({ key, revision }, this.#options);
  }

  async #firstRevision(): Promise<string | undefined> {
    const [first] = this.#reads.values();
    return (await first)?.header.revision;
  }

  async #readsUnchanged(): Promise<ICompare[]> {
    if (this.#isolation === Isolation.ReadCommitted) return [];
    return Promise.all(
      [...this.#reads].map(async ([name, read]): Promise<ICompare> => {
        const mod_revision = (await read).kvs[0]?.mod_revision ?? 0;
        return { key: Buffer.from(name, 'hex'), target: 'Mod', result: 'Equal', mod_revision };
      }),
    );
  }

  async #writesUnchanged(): Promise<ICompare[]> {
    if (this.#isolation !== Isolation.SerializableSnapshot || this.#reads.size === 0) return [];
    const mod_revision = Number(await this.#firstRevision()) + 1;
    return this.#writes.map(keysOf).map(({ key, range_end }) => ({
      key,
      range_end,
      target: 'Mod',
      result: 'Less',
      mod_revision,
    }));
  }
}

function keysOf(op: IRequestOp): IDeleteRangeRequest {
  return (op.request_put ?? op.request_delete_range)!;
}

function covers({ key, range_end }: IDeleteRangeRequest, one: Buffer): boolean {
  return range_end?.length ? new Range(key!, range_end).includes(one) : one.equals(key!);
}
