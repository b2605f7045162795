// Temporary triggers that report the rows which a statement deletes from a parent table, or gives a key. They change no row.

import { hash } from 'node:crypto';
import { type Connection, ROW_FUNCTION } from '../engine/connection.ts';
import { quoted } from '../sql/tokens.ts';
import { columnsOf, keyTextOf, rowTextOf } from './parent-keys.ts';

/** `rekeyed` is an UPDATE that changes the key. */
export type RowEvent = 'deleted' | 'inserted' | 'rekeyed';

export interface WatchedKey {
  readonly parent: string;
  readonly columns: readonly string[];
  /** Whether a deleted row is reported with a digest of its values. */
  readonly needsDigest: boolean;
}

/** The keys of the reported rows, as keyTextOf() writes them. */
export type Reported = Record<RowEvent | 'digests', string[]>;

type Listener = (trigger: number, key: string, row: string | null) => void;

/** SQLite keeps a function for as long as its connection. */
const listeners = new WeakMap<Connection, { current: Listener | null }>();

export class RowWatch {
  readonly #triggers: { readonly key: WatchedKey; readonly event: RowEvent }[] = [];

  /** Has no effect if the event is watched already. */
  add(connection: Connection, key: WatchedKey, event: RowEvent): void {
    if (this.#triggers.some(one => one.key === key && one.event === event)) return;
    listenerOf(connection);
    const { parent, columns, needsDigest } = key;
    const number = this.#triggers.length;
    const changes = columns.map(one => `OLD.${quoted(one)} IS NOT NEW.${quoted(one)}`).join(' OR ');
    const on = `ON main.${quoted(parent)}`;
    const when = {
      deleted: `DELETE ${on}`,
      inserted: `INSERT ${on}`,
      rekeyed: `UPDATE ${on} WHEN ${changes}`,
    }[event];
    const isOld = event === 'deleted';
    const row = isOld && needsDigest ? rowTextOf('OLD', columnsOf(connection, parent)) : 'NULL';
    connection.native.exec(`CREATE TEMP TRIGGER ${nameOf(connection, number)} AFTER ${when} BEGIN
      SELECT ${ROW_FUNCTION}(${number}, ${keyTextOf(isOld ? 'OLD' : 'NEW', columns)}, ${row}); END`);
    this.#triggers.push({ key, event });
  }

  /** Fills `reports` while the statement runs. */
  during<T>(connection: Connection, reports: Map<WatchedKey, Reported>, run: () => T): T {
    const listener = listenerOf(connection);
    listener.current = (trigger, text, row) => {
      const { key, event } = this.#triggers[trigger]!;
      reports.get(key)?.[event].push(text);
      if (row !== null) reports.get(key)?.digests.push(digestOf(row));
    };
    try {
      return run();
    } finally {
      listener.current = null;
    }
  }

  /** Call it before a change of the schema, a savepoint and a commit. */
  removeAll(connection: Connection): void {
    for (const number of this.#triggers.splice(0).keys())
      connection.native.exec(`DROP TRIGGER IF EXISTS temp.${nameOf(connection, number)}`);
  }
}

export function digestOf(row: string): string {
  return hash('sha1', row, 'base64');
}

function nameOf(connection: Connection, number: number): string {
  return quoted(`${connection.ownTriggerPrefix} ${number}`);
}

function listenerOf(connection: Connection): { current: Listener | null } {
  const known = listeners.get(connection);
  if (known !== undefined) return known;
  const listener: { current: Listener | null } = { current: null };
  connection.native.function(ROW_FUNCTION, { varargs: true }, (trigger, key, row) => {
    listener.current?.(trigger as number, key as string, row as string | null);
    return null;
  });
  listeners.set(connection, listener);
  return listener;
}
