// Finds the statements that are of use only together with others on the same connection.

import { boundaryOf, savepointOf } from '../../sql/control-statements.ts';
import { kindOf, statementsOf } from '../../sql/statements.ts';
import { outlineOf, tokensOf } from '../../sql/tokens.ts';

/** Whether a transaction or savepoint is open after the statement or script. */
export function beginsTransaction(script: string): boolean {
  const verbs = statementsOf(script).map(sql => (boundaryOf(sql) ?? savepointOf(sql))?.verb);
  const last = verbs.findLast(verb => verb !== undefined && verb !== 'RELEASE');
  return last === 'BEGIN' || last === 'SAVEPOINT';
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
