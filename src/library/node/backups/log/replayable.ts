// The interface of a state machine whose log can be replayed without the user's program: sqliteDatabase().

import { jsonCodec } from '../../../../core/base/json-codec.ts';
import type { Entry } from '../../../../core/raft/types.ts';
import type { DurableStateMachine } from '../../machine/durable-state-machine.ts';
import {
  contentOf,
  isTransaction,
  runsAlone,
  transactionData,
  type UserCommand,
} from '../../machine/envelope.ts';
import type { TransactionCommand } from '../../transactions/transaction-table.ts';

/** The property of such a machine. It is shared by all copies of the package. */
export const REPLAYABLE: unique symbol = Symbol.for('kontiki.replayable');

export interface LoggedTransaction {
  /** The clock of its node when it began. */
  readonly time: number;
  readonly steps: readonly (readonly [sql: string, parameters: unknown, rows: number])[];
}

export interface Replayable {
  /** The name and version of the database engine. */
  readonly engine: string;
  unpack(writes: unknown): readonly LoggedTransaction[];
  /** The writes of the first `count` transactions. */
  first(writes: unknown, count: number): unknown;
  /** A second machine, with a directory that does not exist yet; null for one in memory. */
  temporary(): {
    readonly machine: DurableStateMachine<never, unknown>;
    readonly directory: string | null;
    remove(): Promise<void>;
  };
}

export function transactionCommandOf({ kind, data }: Entry): TransactionCommand | null {
  if (kind !== 'command' || !isTransaction(data)) return null;
  return jsonCodec.decode((contentOf(data) as UserCommand).command) as TransactionCommand;
}

export function withFirstTransactions(entry: Entry, count: number, { first }: Replayable): Entry {
  const command = transactionCommandOf(entry);
  if (command?.writes === undefined) return entry;
  const shortened = jsonCodec.encode({ ...command, writes: first(command.writes, count) });
  return { ...entry, data: transactionData(shortened, runsAlone(entry.data)) };
}

/** The times of the transactions in an entry, whether or not the write lock has accepted them. */
export function timesIn(entry: Entry, { unpack }: Replayable): number[] {
  const writes = transactionCommandOf(entry)?.writes;
  return writes === undefined ? [] : unpack(writes).map(({ time }) => time);
}

export function lastTimeIn(entries: readonly Entry[], replayable: Replayable): number | undefined {
  for (let i = entries.length - 1; i >= 0; i--) {
    const time = timesIn(entries[i]!, replayable).at(-1);
    if (time !== undefined) return time;
  }
  return undefined;
}
