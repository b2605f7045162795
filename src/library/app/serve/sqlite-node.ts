// Tells a node with sqliteDatabase() from all others.

import type { KontikiNode } from '../../node/runtime/node.ts';
import { writerOf } from '../../node/transactions/writer.ts';
import type { SqliteDatabase } from '../../sqlite/machine/sqlite-database.ts';

type SqliteNode = KontikiNode<SqliteDatabase>;

export function hasDatabase(node: { readonly writer: unknown }): node is SqliteNode {
  return writerOf(node) !== null;
}
