// Runs a read outside a transaction, in the request scope if there is one.

import type { CallOptions } from '../../../core/base/call.ts';
import { invalid } from '../../../core/base/check-options.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { writerOf } from '../../node/transactions/writer.ts';
import type { Query } from '../engine/query.ts';
import type { BaseMachine } from '../machine/base-machine.ts';
import type { SqliteDatabase } from '../machine/sqlite-database.ts';
import { excerptOf } from '../sql/excerpt.ts';
import { keywordsIn } from '../sql/tokens.ts';
import { openScopeOf } from './enclosing.ts';
import { nodeOf, type SqlNode } from './sql-client.ts';
import { requestScopeOf } from './with-request.ts';

/** The read that opens the snapshot of a transaction. */
export const BEGIN: Pick<Query, 'sql'> = { sql: 'BEGIN' };

/** Runs a read on a node's database. If `options` are given, the read bypasses the request scope and the queue of results. */
export async function read<T>(
  source: SqlNode,
  { sql }: Pick<Query, 'sql'>,
  run: (machine: BaseMachine<never>) => T | Promise<T>,
  options?: CallOptions,
): Promise<T> {
  if (OF_CONNECTION.test(sql) && OF_CONNECTION.test(keywordsIn(sql)))
    throw invalid(
      'last_insert_rowid() and changes() work only within a transaction. run() resolves to both.',
    );
  // A callback may base its writes on this read, so the earlier transactions of its batch must be committed first.
  const scope = openScopeOf(source);
  if (scope !== null) {
    warnOfOuterRead(nodeOf(source), sql);
    await scope.useAlone(() => {}).catch(() => {});
  }
  const query = (machine: SqliteDatabase) => {
    if (!('database' in machine))
      throw invalid("this node's state machine has no SQLite database.");
    return run(machine as unknown as BaseMachine<never>);
  };
  if (scope !== null || options !== undefined) return source.read(query, options);
  const node = nodeOf(source);
  const needsQuorum = sql === BEGIN.sql;
  const reader =
    node === source && !needsQuorum
      ? node
      : { read: source.read.bind(source), localRead: node.localRead.bind(node), needsQuorum };
  const request = requestScopeOf(node);
  return await (request?.read(query, reader) ?? writerOf(node)!.results.read(reader, query));
}

const warned = new WeakSet<object>();

function warnOfOuterRead(node: KontikiNode<SqliteDatabase>, sql: string): void {
  if (warned.has(node)) return;
  warned.add(node);
  node.inspector.warn(
    `a transaction's callback reads ${excerptOf(sql)} through the outer database. That misses its own writes, and makes all writers wait for up to two round trips. Use the callback's argument. This is logged once.`,
  );
}

const OF_CONNECTION = /\b(last_insert_rowid|changes)\s*\(\s*\)/i;
