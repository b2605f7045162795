// An open file of native LMDB.

import { resolve } from 'node:path';
import type { Database, DatabaseOptions, RootDatabase } from 'lmdb';
import { FilePlace } from '../../../../core/base/system-file-place.ts';
import { type BackendSize, TABLE_COUNT } from '../../backend/backend.ts';
import { TABLE_FORMAT } from '../cursor.ts';
import type {
  DataTable,
  PlainTable,
  ReadTransaction,
  RecordCursor,
  Root,
  RootOptions,
  WriteList,
} from '../host.ts';
import { DATA_FILE } from '../host.ts';
import { NativeCursor } from './cursor.ts';
import { BINARY, openRoot } from './file.ts';
import { InstructionList } from './instructions.ts';
import { META_PAGES } from './pages.ts';

interface TreeStats {
  readonly entryCount: number;
  readonly pageSize: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}
interface EnvironmentStats {
  readonly root: TreeStats;
  readonly free: TreeStats;
  readonly lastPageNumber: number;
}

function pagesOf(tree: TreeStats): number {
  return tree.treeBranchPageCount + tree.treeLeafPageCount + tree.overflowPages;
}

/** A method that lmdb's type declarations omit. */
interface SyncedDatabase {
  sync(done: (error?: Error) => void): void;
}

export class NativeRoot implements Root {
  readonly #root: RootDatabase<Uint8Array, Uint8Array>;
  readonly #place: FilePlace;
  readonly #tables: Database<Uint8Array, Uint8Array>[] = [];

  constructor(path: string, { mapBytes, viewsMax, isOurs, isDurable }: RootOptions) {
    // No overlapping sync: a commit that has resolved is on the disk, by LMDB's plain two-step
    // protocol (pages, sync, meta page), which needs no knowledge of the machine's boots.
    this.#root = openRoot(
      {
        path,
        mapSize: mapBytes,
        maxDbs: TABLE_COUNT + 3,
        // One more: lmdb reads by itself, too.
        maxReaders: viewsMax + 1,
        overlappingSync: false,
        eventTurnBatching: false,
        noSync: !isDurable,
        ...BINARY,
      },
      isOurs,
    );
    this.#place = new FilePlace(resolve(path, DATA_FILE));
  }

  checkPlace(): void {
    this.#place.check();
  }

  tableNames(): Iterable<Uint8Array> {
    return this.#root.getKeys();
  }

  openPlainTable(name: string): PlainTable {
    return this.#openTable({ name, ...BINARY }) as PlainTable;
  }

  openDataTable(name: string): DataTable {
    return this.#openTable({ name, ...TABLE_FORMAT }) as DataTable;
  }

  beginRead(): ReadTransaction {
    this.#root.resetReadTxn();
    return this.#root.useReadTransaction();
  }

  openCursor(table: DataTable, transaction: ReadTransaction): RecordCursor {
    return new NativeCursor(table, transaction);
  }

  createWriteList(): WriteList {
    return new InstructionList(this.#root);
  }

  transactionSync(write: () => void): void {
    // lmdb would delay the commit if the callback returned the promise of a put.
    this.#root.transactionSync(() => void write());
  }

  sync(): Promise<void> {
    const root = this.#root as unknown as SyncedDatabase;
    return new Promise<void>((resolve, reject) => {
      root.sync(error => (error === undefined ? resolve() : reject(error)));
    });
  }

  recordCount(table: object): number {
    return ((table as Database).getStats() as unknown as TreeStats).entryCount;
  }

  sizes(): BackendSize {
    const { root, free, lastPageNumber } = this.#root.getStats() as unknown as EnvironmentStats;
    let pages = META_PAGES + pagesOf(root) + pagesOf(free);
    for (const table of this.#tables) {
      pages += pagesOf(table.getStats() as unknown as TreeStats);
    }
    const totalBytes = (lastPageNumber + 1) * root.pageSize;
    return { totalBytes, inUseBytes: Math.min(totalBytes, pages * root.pageSize) };
  }

  close(): Promise<void> {
    return this.#root.close();
  }

  /** lmdb's type declarations omit several members of a table. */
  #openTable(options: DatabaseOptions & { name: string }): unknown {
    const table = this.#root.openDB<Uint8Array, Uint8Array>(options);
    this.#tables.push(table);
    return table;
  }
}
