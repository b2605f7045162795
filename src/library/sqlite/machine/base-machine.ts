// The part that sqliteMachine() and sqliteDatabase() share: a durable state machine on one SQLite database.

import { invalid } from '../../../core/base/check-options.ts';
import {
  DurableStateMachine,
  FORMAT_FROM,
  type RecordChanges,
  SQL_USAGE,
  type SqlUsage,
  WARN_WITH,
} from '../../node/interfaces/durable-state-machine.ts';
import { SCANNER, type StateScanner } from '../../node/interfaces/state-scanner.ts';
import type { Database } from '../database.ts';
import { type DatabaseHost, OpenDatabase } from './open-database.ts';
import { holdsIn } from './replay-rules.ts';

export abstract class BaseMachine<Command> extends DurableStateMachine<Command, unknown> {
  readonly [SCANNER]: StateScanner = {
    engine: `SQLite ${process.versions['sqlite']}`,
    scan: (cursor, share) => this.database.reads.scan(cursor, share),
  };
  readonly [SQL_USAGE]: SqlUsage = {
    statements: () => this.#open?.costs.highest ?? [],
    statementSeconds: () => (this.#open?.costs.totalMs ?? 0) / 1000,
    databaseBytes: () => this.#open?.storage.diskBytes ?? 0,
  };
  /** The function that creates it, for messages. */
  protected abstract readonly name: string;
  protected abstract readonly rules: Pick<DatabaseHost, 'explain' | 'hasDrafts' | 'shrinks'>;
  #open: OpenDatabase | null = null;
  #isInUse = false;
  #warn: (text: string) => void = () => {};
  #format: () => number = () => Number.POSITIVE_INFINITY;

  get db(): Database {
    return this.database.readOnly;
  }

  get database(): OpenDatabase {
    if (this.#open !== null) return this.#open;
    throw invalid(
      'the database is not open. Pass the machine to joinCluster(), and use node.read().',
    );
  }

  override get paused(): Promise<void> | null {
    return this.database.storage.paused;
  }

  [WARN_WITH](warn: (text: string) => void): void {
    this.#warn = warn;
  }

  [FORMAT_FROM](format: () => number): void {
    this.#format = format;
  }

  async open(
    directory: string | null,
    failed: (error: unknown) => void,
  ): Promise<ReadonlyMap<string, Uint8Array>> {
    if (this.#isInUse) throw invalid(`each node needs its own ${this.name}.`);
    const warn = (text: string) => this.#warn(text);
    const database = new OpenDatabase(directory, {
      ...this.rules,
      holds: rule => holdsIn(this.#format(), rule),
      failed,
      warn,
    });
    this.#open = database;
    this.#isInUse = true;
    try {
      return database.records();
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  commit(records: RecordChanges): void {
    this.database.endBatch(records);
  }

  flush(): Promise<void> {
    return this.database.flush();
  }

  exportState(): AsyncIterable<Uint8Array> {
    return this.database.exportState();
  }

  importState(
    bytes: AsyncIterable<Uint8Array>,
    records: ReadonlyMap<string, Uint8Array>,
  ): Promise<void> {
    return this.database.importState(bytes, records);
  }

  async close(): Promise<void> {
    if (!this.#isInUse) return;
    this.#isInUse = false;
    await this.database.close();
  }
}
