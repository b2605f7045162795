// The database in the samples of `kontiki run`, which scripts/samples/run.ts writes through test/library/run/app.mjs.

/** A member's address is stored. These are below the ports that tests take, so that no other test answers there. */
export const PEER_PORTS = [11_521, 11_522, 11_523];

/** The file grows by a value of many pages, shrinks again, and changes its schema. */
export const EARLY_WRITES = [
  'CREATE TABLE orders (id INTEGER PRIMARY KEY, item TEXT, price REAL, receipt BLOB)',
  `WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 300)
    INSERT INTO orders SELECT i, 'ünï ' || i, i / 4.0, zeroblob(i) FROM n`,
  'INSERT INTO notes VALUES (zeroblob(200000))',
  'DELETE FROM notes',
  'VACUUM',
  'CREATE INDEX by_item ON orders (item)',
];

/** Written after a failover, while one member is down. */
export const LATE_WRITES = [
  'DELETE FROM orders WHERE id % 3 = 0',
  'ALTER TABLE orders ADD COLUMN note TEXT',
  "UPDATE orders SET note = 'late' WHERE id > 200",
  "INSERT INTO notes VALUES ('last')",
];

/** Each query with its rows after all writes. */
export const RUN_CONTENTS = {
  'SELECT id, item, price, length(receipt) AS bytes, note FROM orders ORDER BY id': Array.from(
    { length: 300 },
    (_, i) => i + 1,
  )
    .filter(id => id % 3 !== 0)
    .map(id => ({
      id,
      item: `ünï ${id}`,
      price: id / 4,
      bytes: id,
      note: id > 200 ? 'late' : null,
    })),
  "SELECT id FROM orders INDEXED BY by_item WHERE item = 'ünï 7'": [{ id: 7 }],
  'SELECT text FROM notes': [{ text: 'last' }],
  'PRAGMA integrity_check': [{ integrity_check: 'ok' }],
};

/** The application runs these in a cluster with a folder, after EARLY_WRITES and after LATE_WRITES. */
export const FOLDER_WRITES = {
  early: `fs.mkdirSync(at('uploads/empty'), { recursive: true });
    fs.writeFileSync(at('uploads/large'), '0123456789'.repeat(60_000));
    fs.writeFileSync(at('uploads/deleted'), 'deleted');
    fs.writeFileSync(at('key'), 'secret', { mode: 0o600 });`,
  late: `fs.renameSync(at('uploads'), at('média'));
    fs.rmSync(at('média/deleted'));
    fs.appendFileSync(at('média/large'), 'end');
    fs.linkSync(at('média/large'), at('média/hard'));
    fs.symlinkSync('large', at('média/soft'));
    fs.chmodSync(at('média/large'), 0o640);
    fs.utimesSync(at('média/large'), 1e9, 1e9);`,
};

/** Gives code for the route `eval` the function `at`, which returns a path in the application's folder. */
export function inFolder(code: string): string {
  return `const at = name => process.env.DATA + '/' + name; ${code}`;
}
