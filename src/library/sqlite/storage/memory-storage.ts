// A database in memory, for devCluster() and testCluster(). It does no I/O and sets no timer, so it works in virtual time.

import { concatBytes } from '../../../core/base/bytes.ts';
import { Connection } from '../engine/connection.ts';
import { type Query, type Result, runQuery } from '../engine/query.ts';
import { type NativeDatabase, sqlite } from '../native.ts';
import { type ReadSnapshot, ReadSnapshots } from './read-snapshots.ts';
import { type DatabaseStorage, replaceRecords, type StorageEvents } from './storage.ts';

export class MemoryStorage implements DatabaseStorage {
  readonly name = 'the database in memory';
  readonly isInMemory = true;
  readonly diskBytes = 0;
  readonly paused = null;
  writer: Connection;
  readonly #events: StorageEvents;
  readonly #snapshots = new ReadSnapshots(
    () => this.#copy(),
    () => {},
  );

  constructor(events: StorageEvents) {
    this.#events = events;
    this.writer = this.#connect(new (sqlite().DatabaseSync)(':memory:'));
  }

  activate(): void {}

  read<T>(run: (connection: Connection) => T, _sql?: string, snapshot?: ReadSnapshot): T {
    if (snapshot !== undefined) return run(snapshot.connection);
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

  /** Each snapshot is a copy of the whole database, so its connection can't serve a later one. */
  openSnapshot(): ReadSnapshot | null {
    const snapshot = this.#snapshots.open();
    this.#snapshots.schemaChanged();
    return snapshot;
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
    this.#snapshots.close();
    this.writer.close();
    this.writer = this.#connect(native);
  }

  #copy(): Connection {
    const native = new (sqlite().DatabaseSync)(':memory:');
    native.deserialize(this.writer.native.serialize());
    native.exec('PRAGMA temp_store = MEMORY; PRAGMA query_only = ON');
    return new Connection(native, this.#events.hasDrafts);
  }

  #connect(native: NativeDatabase): Connection {
    native.exec('PRAGMA temp_store = MEMORY');
    const writer = new Connection(native, this.#events.hasDrafts);
    this.#events.connected(writer);
    return writer;
  }

  markDamaged(): void {}

  async close(): Promise<void> {
    this.#snapshots.close();
    this.writer.close();
  }
}
