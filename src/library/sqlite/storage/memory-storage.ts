// A database in memory, for devCluster() and testCluster(). It does no I/O and sets no timer, so it works in virtual time.

import { concatBytes } from '../../../core/base/bytes.ts';
import { Connection } from '../engine/connection.ts';
import { type Query, type Result, runQuery } from '../engine/query.ts';
import { type NativeDatabase, sqlite } from '../native.ts';
import { type DatabaseStorage, replaceRecords, type StorageEvents } from './storage.ts';

export class MemoryStorage implements DatabaseStorage {
  readonly name = 'the database in memory';
  readonly isInMemory = true;
  readonly diskBytes = 0;
  readonly paused = null;
  writer: Connection;
  readonly #events: StorageEvents;

  constructor(events: StorageEvents) {
    this.#events = events;
    this.writer = this.#connect(new (sqlite().DatabaseSync)(':memory:'));
  }

  activate(): void {}

  read<T>(run: (connection: Connection) => T): T {
    this.writer.native.exec('PRAGMA query_only = ON');
    try {
      return run(this.writer);
    } finally {
      this.writer.native.exec('PRAGMA query_only = OFF');
    }
  }

  async report(query: Query): Promise<Result> {
    return this.read(connection => runQuery(connection, query));
  }

  openSnapshot(): null {
    return null;
  }

  temporaryFile(): null {
    return null;
  }

  committed(): number {
    return 0;
  }

  async flush(): Promise<void> {}

  exportState(): AsyncIterable<Uint8Array> {
    const bytes = this.writer.native.serialize();
    return (async function* () {
      yield bytes;
    })();
  }

  async importState(
    bytes: AsyncIterable<Uint8Array>,
    records: ReadonlyMap<string, Uint8Array>,
  ): Promise<void> {
    const pieces: Uint8Array[] = [];
    for await (const piece of bytes) pieces.push(piece);
    const native = new (sqlite().DatabaseSync)(':memory:');
    native.deserialize(concatBytes(pieces));
    for (const [sql, ...values] of replaceRecords(records)) native.prepare(sql).run(...values);
    this.writer.close();
    this.writer = this.#connect(native);
  }

  #connect(native: NativeDatabase): Connection {
    native.exec('PRAGMA temp_store = MEMORY');
    const writer = new Connection(native, this.#events.hasDrafts);
    this.#events.connected(writer);
    return writer;
  }

  markDamaged(): void {}

  async close(): Promise<void> {
    this.writer.close();
  }
}
