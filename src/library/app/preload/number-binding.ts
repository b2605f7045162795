// Chooses how an unedited application's whole numbers are bound. Release 0.10 bound them all as integers, so the text columns of
// its databases have '4711' where the real driver looks for '4711.0'. Such a database keeps that binding. The cluster format in
// which a database began tells the two kinds apart, on every node and in every backup.

import type { RealDriver } from '../../sqlite/drivers/sqlite3/real-drivers.ts';
import type { Binder } from '../../sqlite/drivers/sqlite3/values.ts';
import type { SqliteNode } from '../serve/service.ts';

/** A node's first read, which ensures that it has the cluster's state; null once that has succeeded. */
const firstReads = new WeakMap<SqliteNode, Promise<void> | null>();
const explained = new WeakSet<SqliteNode>();

/** Makes the call at once, unless it is among the node's first. Those keep their order. */
export function withBinder<T>(
  node: SqliteNode,
  driver: RealDriver,
  call: (bind: Binder) => Promise<T>,
): Promise<T> {
  if (!firstReads.has(node)) firstReads.set(node, catchUp(node));
  const run = () => call(binderOf(node, driver));
  return firstReads.get(node)?.then(run) ?? run();
}

async function catchUp(node: SqliteNode): Promise<void> {
  await node
    .read(() => {})
    .then(
      () => firstReads.set(node, null),
      error => {
        firstReads.delete(node);
        throw error;
      },
    );
}

/** Asks for each statement, because an upgrade may be finished before the first write. */
function binderOf(node: SqliteNode, driver: RealDriver): Binder {
  if (node.inspector.databaseBeganWith('driverNumbers')) return driver.bind;
  if (!explained.has(node))
    node.inspector.warn(
      `this database began in the format of release 0.10 or earlier, so whole numbers are still bound as integers. On a file, ${driver.wholeNumbers}. To switch, export the database, correct such columns, and import it into a new cluster (docs/reference/older-releases.md#numbers-in-a-database-of-010).`,
    );
  explained.add(node);
  return value => (Number.isSafeInteger(value) ? BigInt(value as number) : driver.bind(value));
}
