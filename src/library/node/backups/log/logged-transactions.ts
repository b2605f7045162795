// Reads and shortens the transactions in a log entry, for a restore to a point in time.

import { jsonCodec } from '../../../../core/base/json-codec.ts';
import type { Entry } from '../../../../core/engine/raft/types.ts';
import {
  contentOf,
  isDirectCommand,
  isTransaction,
  runsAlone,
  transactionData,
  type UserCommand,
} from '../../formats/envelope.ts';
import type { Replayable } from '../../interfaces/replayable.ts';
import type { TransactionCommand } from '../../tables/transaction-table.ts';

export function transactionCommandOf({ kind, data }: Entry): TransactionCommand | null {
  if (kind !== 'command' || !isTransaction(data)) return null;
  return jsonCodec.decode((contentOf(data) as UserCommand).command) as TransactionCommand;
}

/** The time of an entry's direct command; null for any other entry. */
export function directTimeOf({ kind, data }: Entry): number | null {
  if (kind !== 'command' || !isDirectCommand(data)) return null;
  return (contentOf(data) as UserCommand).directAt!;
}

export function withFirstTransactions(entry: Entry, count: number, { first }: Replayable): Entry {
  const command = transactionCommandOf(entry);
  if (command?.writes === undefined) return entry;
  const shortened = jsonCodec.encode({ ...command, writes: first(command.writes, count) });
  return { ...entry, data: transactionData(shortened, runsAlone(entry.data)) };
}

/** The times of the transactions in an entry, whether or not they were accepted. */
export function timesIn(entry: Entry, { unpack }: Replayable): number[] {
  const directAt = directTimeOf(entry);
  if (directAt !== null) return [directAt];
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
