// Tells a node with sqliteDatabase() from all others.

import type { NodeInternals } from '../../node/runtime/internals.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import type { SqliteDatabase } from '../../sqlite/machine/sqlite-database.ts';

type SqliteNode = KontikiNode<SqliteDatabase>;

export function hasDatabase(node: Pick<NodeInternals, 'writer'>): node is SqliteNode {
  return (node.writer ?? null) !== null;
}
