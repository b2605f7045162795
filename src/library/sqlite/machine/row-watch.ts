// Temporary triggers that report the rows which a statement deletes from a table, or gives a key. They change no row.

import { type Connection, ROW_FUNCTION } from '../engine/connection.ts';
import { quoted } from '../sql/tokens.ts';
import { keyTextOf } from './parent-keys.ts';
import { compact, type Row, valuesTextOf } from './same-rows.ts';

/**
 * A change of a watched row. `displaced` is the row that has the key of a row which is about to be inserted. `rekeyed` is an
 * UPDATE that changes the key, and `unkeyed` an INSERT without a key.
 */
export type RowEvent = 'deleted' | 'displaced' | 'inserted' | 'rekeyed' | 'unkeyed';

type Listener = (trigger: number, key: string, values: string) => void;

/** SQLite keeps a function for as long as its connection. */
const listeners = new WeakMap<Connection, { current: Listener | null }>();

export class RowWatch {
  /** The numbers of the triggers, by what they watch. */
  readonly #triggers = new Map<string, number>();
  readonly #reports = new Map<number, Row[]>();

  /**
   * Returns the list that the next during() fills.
   *
   * @param values The columns whose values are reported too.
   */
  add(
    connection: Connection,
    event: RowEvent,
    table: string,
    key: readonly string[],
    values: readonly string[] = [],
  ): readonly Row[] {
    const name = JSON.stringify([event, table, key, values]);
    const number = this.#triggers.get(name) ?? this.#triggers.size;
    if (!this.#triggers.has(name)) {
      listenerOf(connection);
      const definition = triggerOf(number, event, `main.${quoted(table)}`, key, values);
      connection.native.exec(`CREATE TEMP TRIGGER ${nameOf(connection, number)} ${definition}`);
      this.#triggers.set(name, number);
    }
    if (!this.#reports.has(number)) this.#reports.set(number, []);
    return this.#reports.get(number)!;
  }

  during<T>(connection: Connection, run: () => T): T {
    if (this.#reports.size === 0) return run();
    const listener = listenerOf(connection);
    listener.current = (trigger, key, values) =>
      this.#reports.get(trigger)?.push({ key, values: compact(values) });
    try {
      return run();
    } finally {
      listener.current = null;
      this.#reports.clear();
    }
  }

  /** Call it before a change of the schema, a savepoint and a commit. */
  removeAll(connection: Connection): void {
    for (const number of this.#triggers.values())
      connection.native.exec(`DROP TRIGGER IF EXISTS temp.${nameOf(connection, number)}`);
    this.#triggers.clear();
  }
}

function triggerOf(
  number: number,
  event: RowEvent,
  table: string,
  key: readonly string[],
  values: readonly string[],
): string {
  const report = (row: string) =>
    `BEGIN SELECT ${ROW_FUNCTION}(${number}, ${keyTextOf(row, key)}, ${valuesTextOf(row, values)})`;
  const each = (condition: (column: string) => string) => key.map(quoted).map(condition);
  const changes = each(one => `OLD.${one} IS NOT NEW.${one}`).join(' OR ');
  const matches = each(one => `p.${one} = NEW.${one}`).join(' AND ');
  // A row id is -1 until SQLite has chosen it.
  const isMissing = each(one => `coalesce(NEW.${one}, -1) = -1`).join(' OR ');
  return {
    deleted: `AFTER DELETE ON ${table} ${report('OLD')}; END`,
    displaced: `BEFORE INSERT ON ${table} ${report('p')} FROM ${table} p WHERE ${matches}; END`,
    inserted: `AFTER INSERT ON ${table} ${report('NEW')}; END`,
    rekeyed: `AFTER UPDATE ON ${table} WHEN ${changes} ${report('NEW')}; END`,
    unkeyed: `BEFORE INSERT ON ${table} WHEN ${isMissing} ${report('NEW')}; END`,
  }[event];
}

function nameOf(connection: Connection, number: number): string {
  return quoted(`${connection.ownTriggerPrefix} ${number}`);
}

function listenerOf(connection: Connection): { current: Listener | null } {
  const known = listeners.get(connection);
  if (known !== undefined) return known;
  const listener: { current: Listener | null } = { current: null };
  connection.native.function(ROW_FUNCTION, { varargs: true }, (trigger, key, values) => {
    listener.current?.(trigger as number, key as string, values as string);
    return null;
  });
  listeners.set(connection, listener);
  return listener;
}
