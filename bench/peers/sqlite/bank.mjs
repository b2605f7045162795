// The schema and the load that all systems in the SQLite benchmark share.

export const ACCOUNTS = 100_000;

export const SCHEMA = `
  CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL);
  CREATE TABLE transfers (id INTEGER PRIMARY KEY, source INTEGER, target INTEGER, amount INTEGER);
  CREATE TABLE files (data BLOB);
  WITH RECURSIVE n (id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM n WHERE id < ${ACCOUNTS - 1})
  INSERT INTO accounts SELECT id, 1000000 FROM n`;

export const BALANCE = 'SELECT balance FROM accounts WHERE id = ?';

/** Works on a connection of `node:sqlite` too. */
export function transfer(db, { source, target, amount }) {
  const take = db.prepare(
    'UPDATE accounts SET balance = balance - ? WHERE id = ? AND balance >= ?',
  );
  if (take.run(amount, source, amount).changes === 0) throw new Error('not enough money');
  db.prepare('UPDATE accounts SET balance = balance + ? WHERE id = ?').run(amount, target);
  db.prepare('INSERT INTO transfers VALUES (NULL, ?, ?, ?)').run(source, target, amount);
}

/** The source has the lower id, so that PostgreSQL's row locks can't deadlock. */
function nextTransfer() {
  const [a, b] = [0, 0].map(() => Math.floor(Math.random() * ACCOUNTS));
  return { source: Math.min(a, b), target: Math.max(a, b), amount: 1 };
}

/** Resolves to the transfers a second. Each caller waits for its answer before its next transfer. */
export async function runTransfers(send, callers, isOver, latencies) {
  const began = performance.now();
  let count = 0;
  async function caller(_, number) {
    while (!isOver()) {
      const sent = performance.now();
      await send(nextTransfer(), number);
      latencies?.push(performance.now() - sent);
      count += 1;
    }
  }
  await Promise.all(Array.from({ length: callers }, caller));
  return (1000 * count) / (performance.now() - began);
}

/** The loads of a system that can transfer, and read the balance of `source`. */
export function loadsFor(send, read) {
  const mixed = (one, caller) => (Math.random() < 0.1 ? send : read)(one, caller);
  return { transfers: transfersFor(send), mixed: transfersFor(mixed) };
}

export function transfersFor(send) {
  return async ({ callers, seconds }) => {
    const end = performance.now() + 1000 * seconds;
    const latencies = [];
    const rate = await runTransfers(send, callers, () => performance.now() > end, latencies);
    const { length: count } = latencies.sort((a, b) => a - b);
    return { count, rate, median: latencies[count >> 1], p99: latencies[Math.floor(0.99 * count)] };
  };
}
