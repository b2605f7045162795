// The samples named `lagging`: three nodes with sqliteMachine(), of which the third has yet to get the last command.
// Later releases give that command another effect, so the third node must replay it by the rule of its time.

import { join } from 'node:path';
import type * as kontiki from '../../../src/library/entry/index.ts';
import type * as sqlite from '../../../src/library/sqlite/index.ts';

export const LAGGING = [
  {
    // 0.7 also analyzed the tables behind a full-text index.
    release: 'be93170',
    migration: `CREATE VIRTUAL TABLE words USING fts5(text); INSERT INTO words VALUES ('a b'), ('c');
      CREATE TABLE t (n); INSERT INTO t VALUES (1)`,
    statement: 'ANALYZE',
    query: 'SELECT tbl FROM sqlite_stat1 ORDER BY 1',
    values: ['t', 'words_config', 'words_content', 'words_data', 'words_docsize', 'words_idx'],
  },
  {
    // 0.8 refused this statement, because it took the column for the clause OR ROLLBACK.
    release: '30784ae',
    migration: 'CREATE TABLE jobs (done, rollback, paid); INSERT INTO jobs VALUES (0, 1, 0)',
    statement: 'UPDATE jobs SET paid = paid + 100 WHERE done OR rollback',
    query: 'SELECT paid FROM jobs',
    values: [0],
  },
] as const;

export type Lagging = (typeof LAGGING)[number];
export type Library = typeof kontiki & typeof sqlite;

const IDS = [1, 2, 3];

/** Opens the three nodes with the library of any release. */
export async function openLagging(library: Library, sample: Lagging, directory: string) {
  const network = new library.MemoryNetwork({ schedule: setImmediate });
  const commands = {
    first() {},
    last: (db: sqlite.Database) => void db.prepare(sample.statement).run(),
  };
  const open = (id: number) =>
    library.createNode({
      id,
      peers: Object.fromEntries(IDS.map(peer => [peer, `node-${peer}:7000`])),
      storage: library.fileStorage(join(directory, `${id}`)),
      transport: library.memoryTransport(network),
      machine: library.sqliteMachine({ migrations: [sample.migration], commands }),
    });
  const nodes = await Promise.all(IDS.map(open));
  return {
    nodes,
    valuesOf: (node: (typeof nodes)[number]) =>
      node.read(({ db }) => db.prepare(sample.query).all().flatMap(Object.values)),
    async [Symbol.asyncDispose]() {
      await Promise.all(nodes.map(node => node.close()));
    },
  };
}
