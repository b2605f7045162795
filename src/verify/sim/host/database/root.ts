// An open file of the simulated LMDB. Transactions are atomic, and the file grows but never shrinks.

import { hasCode } from '../../../../core/base/files.ts';
import { utf8Of } from '../../../../core/base/utf8.ts';
import type { BackendSize } from '../../../../etcd/kv/backend/backend.ts';
import { copyOf } from '../../../../etcd/kv/bytes.ts';
import { outOfOrder } from '../../../../etcd/kv/lmdb/bounds.ts';
import {
  CHECKSUM_BYTES,
  checksumOf,
  damaged,
  writeChecksum,
} from '../../../../etcd/kv/lmdb/checksum.ts';
import type {
  DataTable,
  PlainTable,
  ReadTransaction,
  RecordCursor,
  Root,
  RootOptions,
  WritableTable,
  WriteList,
} from '../../../../etcd/kv/lmdb/host.ts';
import type { Process } from '../../time/process.ts';
import type { OpenFile } from '../files/open-file.ts';
import { DatabaseContent } from './content.ts';
import { ReadBuffer, SimCursor, SimRead } from './reads.ts';
import {
  copiedPages,
  isOrdered,
  PAGE_BYTES,
  pagesOf,
  type State,
  type Write,
  withWrites,
} from './state.ts';
import { dataTable, plainTable } from './tables.ts';

const ERRNO = { EIO: 5, ENOSPC: 28 };

export class SimRoot implements Root {
  readonly #file: OpenFile;
  readonly #process: Process;
  readonly #options: RootOptions;
  readonly #content: DatabaseContent;
  readonly #buffer = new ReadBuffer();
  readonly #readers = new Set<SimRead>();
  /** The file's newest state, plus whatever the process writes in the rest of the turn in which it dies. */
  #state: State;
  /** The changes of the synchronous transaction, while one is open. */
  #writes: Write[] | null = null;

  constructor(file: OpenFile, process: Process, options: RootOptions) {
    if (file.size === 0) file.node.structure = new DatabaseContent();
    const content = file.node.structure;
    if (!(content instanceof DatabaseContent))
      throw damaged(`${file.path} has no valid database header`);
    if (content.isTorn) throw damaged('a page of it is lost');
    if (!options.isOurs && !isOrdered(content.newest)) throw outOfOrder();
    this.#file = file;
    this.#process = process;
    this.#options = options;
    this.#content = content;
    this.#state = content.newest;
  }

  tableNames(): Uint8Array[] {
    return this.#state.map(({ name }) => utf8Of(`${name}\0`));
  }

  openPlainTable(name: string): PlainTable {
    const table = this.#openTable(name);
    return plainTable(table, () => this.#state[table.db.dbi]!.records);
  }

  openDataTable(name: string): DataTable {
    return dataTable(this.#openTable(name), this.#buffer);
  }

  beginRead(): ReadTransaction {
    if (this.#readers.size > this.#options.viewsMax) throw new Error('MDB_READERS_FULL');
    return new SimRead(this.#state, this.#readers);
  }

  openCursor(table: DataTable, transaction: ReadTransaction): RecordCursor {
    return new SimCursor((transaction as SimRead).records(table.db.dbi), this.#buffer);
  }

  createWriteList(): WriteList {
    const writes: Write[] = [];
    const add = (
      table: number,
      key: Uint8Array,
      value: Uint8Array | null,
      isAppend = false,
    ): void => void writes.push({ table, key: copyOf(key), value, isAppend });
    return {
      put: (table, key, value) => add(table, key, copyOf(value)),
      putWithChecksum: (table, key, value, isAppend) =>
        add(table, key, withChecksum(key, value), isAppend),
      remove: (table, key) => add(table, key, null),
      execute: () => this.#execute(writes.splice(0)),
    };
  }

  transactionSync(write: () => void): void {
    this.#writes = [];
    try {
      write();
      this.#commit(withWrites(this.#state, this.#writes));
    } finally {
      this.#writes = null;
    }
  }

  async sync(): Promise<void> {
    const covered = this.#state;
    await this.#file.sync();
    this.#content.durable = covered;
  }

  recordCount(table: DataTable): number {
    return this.#state[table.db.dbi]!.records.length;
  }

  sizes(): BackendSize {
    return { totalBytes: this.#file.size, inUseBytes: PAGE_BYTES * pagesOf(this.#state) };
  }

  async close(): Promise<void> {
    this.#readers.clear();
    this.#file.close();
  }

  #openTable(name: string): WritableTable {
    if (!this.#state.some(table => table.name === name))
      this.#commit([...this.#state, { name, records: [], bytes: 0 }]);
    const table = this.#state.findIndex(one => one.name === name);
    return {
      db: { dbi: table },
      put: (key, value) => this.#writes!.push({ table, key: copyOf(key), value: copyOf(value) }),
      remove: key => this.#writes!.push({ table, key, value: null }),
    };
  }

  /** The transaction is in the file for a while before its writer learns of that. */
  async #execute(writes: readonly Write[]): Promise<void> {
    const { isDurable } = this.#options;
    await this.#file.later(() => this.#commit(withWrites(this.#state, writes)), isDurable);
    await this.#file.later(() => {}, isDurable);
  }

  #commit(state: State): void {
    this.#writePages(state);
    this.#state = state;
    if (this.#process.isDead) return;
    this.#content.newest = state;
    if (this.#options.isDurable) this.#content.durable = state;
  }

  #writePages(state: State): void {
    const pages = pagesOf(state) + copiedPages(this.#state, state);
    const file = this.#file;
    try {
      file.resize(Math.max(file.size, PAGE_BYTES * pages));
      if (this.#options.isDurable) file.syncNow();
    } catch (error) {
      if (!hasCode(error, 'EIO', 'ENOSPC')) throw error;
      // A transaction whose sync has failed may be on the disk nevertheless.
      if (hasCode(error, 'EIO') && this.#process.world.events % 2 === 1)
        Object.assign(this.#content, { newest: state, durable: state });
      // LMDB reports only the numeric errno.
      throw Object.assign(new Error(error.message), {
        code: ERRNO[error.code as keyof typeof ERRNO],
      });
    }
  }
}

function withChecksum(key: Uint8Array, value: Uint8Array): Uint8Array {
  const record = new Uint8Array(value.length + CHECKSUM_BYTES);
  record.set(value);
  writeChecksum(checksumOf(key, value), record, value.length);
  return record;
}
