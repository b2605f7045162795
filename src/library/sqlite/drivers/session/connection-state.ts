// Finds the statements that are of use only together with others on the same connection.

import { invalid } from '../../../../core/base/check-options.ts';
import { boundaryOf, savepointOf } from '../../sql/control-statements.ts';
import { excerptOf } from '../../sql/excerpt.ts';
import { kindOf, statementsOf } from '../../sql/statements.ts';
import { outlineOf, tokensOf } from '../../sql/tokens.ts';
import type { Client } from '../client.ts';

/** Whether a transaction or savepoint is open after the statement or script. */
export function beginsTransaction(script: string): boolean {
  const verbs = statementsOf(script).map(sql => (boundaryOf(sql) ?? savepointOf(sql))?.verb);
  const last = verbs.findLast(verb => verb !== undefined && verb !== 'RELEASE');
  return last === 'BEGIN' || last === 'SAVEPOINT';
}

/** Throws if the statement would begin a transaction on a connection that independent callers share. A migrator is its only caller. */
export function refuseSharedBegin(client: Client, sql: string): void {
  const isShared = client.source !== null && client.migrator === null;
  if (!isShared || !['boundary', 'savepoint'].includes(kindOf(sql)) || !beginsTransaction(sql))
    return;
  throw invalid(
    `${excerptOf(sql)} has not run, because other callers share this connection, and a rollback would undo their writes. Use transaction().`,
  );
}

/** Whether later statements depend on this one: it begins a transaction, turns foreign keys off or legacy_alter_table on. */
export function setsState(sql: string): boolean {
  const kind = kindOf(sql);
  if (kind === 'keysOff' || kind === 'legacyOn') return true;
  return (kind === 'boundary' || kind === 'savepoint') && beginsTransaction(sql);
}

/** Whether it asks for the result of an earlier statement. A RETURNING clause and a trigger's definition do not. */
export function readsCounters(sql: string): boolean {
  if (!/last_insert_rowid|changes/i.test(sql) || !['read', 'change'].includes(kindOf(sql)))
    return false;
  const [beforeReturning = ''] = outlineOf(tokensOf(sql)).split(' RETURNING ');
  return / (LAST_INSERT_ROWID|CHANGES) \( \)/.test(beforeReturning);
}
