// Writes to a SQLite file without pauses, as its seed says. node writer.mjs FILE SEED MS steady|varied

import { DatabaseSync } from 'node:sqlite';

const [file, seed, ms, mode] = process.argv.slice(2);
let state = Number(seed);
function below(limit) {
  state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
  return Math.floor((state / 2 ** 32) * limit);
}

const db = new DatabaseSync(file, { timeout: 5000 });
// A small cache makes a transaction write frames before it commits, or rolls back.
db.exec('PRAGMA synchronous = OFF; PRAGMA cache_size = 10');
const put = (bytes = below(3000)) =>
  db.exec(`REPLACE INTO t VALUES (${below(400)}, randomblob(${bytes}))`);

function transaction(end) {
  db.exec('BEGIN IMMEDIATE');
  for (let i = below(40); i > 0; i--) put(below(20_000));
  db.exec(end);
}

let refusals = 0;

/**
 * Reads before it writes, as ORMs do. Any other writer would make that fail with SQLITE_BUSY again and again. A reader does so
 * very rarely, because SQLite takes the write lock for a moment if a commit overtakes its read of the index.
 */
function steady() {
  db.exec('BEGIN; SELECT count(*) FROM t WHERE id = 1');
  try {
    put(30_000);
  } catch (error) {
    if (error.errcode !== 5 || ++refusals > 1) throw error;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  }
  db.exec('COMMIT');
}

const CHECKPOINTS = ['PASSIVE', 'FULL', 'RESTART', 'TRUNCATE'];
const steps = [
  ...Array(12).fill(put),
  () => transaction('COMMIT'),
  () => transaction('ROLLBACK'),
  () => db.exec(`DELETE FROM t WHERE id % 3 = ${below(3)}`),
  () => below(4) === 0 && db.exec('VACUUM'),
  () => db.exec(`PRAGMA wal_checkpoint(${CHECKPOINTS[below(4)]})`),
];

console.log('open');
for (const until = Date.now() + Number(ms); Date.now() < until;)
  if (mode === 'steady') steady();
  else
    try {
      steps[below(steps.length)]();
    } catch (error) {
      if ((error.errcode & 255) !== 5) throw error;
    }
