// A client of PostgreSQL with one connection for each caller. A transfer is one prepared call of a function.

import pg from 'pg';
import { ACCOUNTS, BALANCE, loadsFor } from './bank.mjs';

const SCHEMA = `
  CREATE TABLE accounts (id integer PRIMARY KEY, balance bigint NOT NULL) WITH (fillfactor = 90);
  CREATE TABLE transfers (id bigserial PRIMARY KEY, source integer, target integer, amount integer);
  INSERT INTO accounts SELECT id, 1000000 FROM generate_series(0, ${ACCOUNTS - 1}) id;
  CREATE FUNCTION transfer(a integer, b integer, n integer) RETURNS void LANGUAGE plpgsql AS $$
  BEGIN
    UPDATE accounts SET balance = balance - n WHERE id = a AND balance >= n;
    IF NOT FOUND THEN RAISE 'not enough money'; END IF;
    UPDATE accounts SET balance = balance + n WHERE id = b;
    INSERT INTO transfers (source, target, amount) VALUES (a, b, n);
  END $$;
  ANALYZE`;
const QUORUM =
  "SELECT FROM pg_stat_replication WHERE sync_state = 'quorum' AND state = 'streaming'";

export async function open({ connection, callers }) {
  const clients = Array.from({ length: callers }, () => new pg.Client(connection));
  for (const client of clients) await client.on('error', () => {}).connect();
  const [first] = clients;
  await first.query("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'");
  await first.query('SELECT pg_reload_conf()');
  const send = ({ source, target, amount }, caller) =>
    clients[caller].query({
      name: 'transfer',
      text: 'SELECT transfer($1, $2, $3)',
      values: [source, target, amount],
    });
  const text = BALANCE.replace('?', '$$1');
  const read = ({ source }, caller) =>
    clients[caller].query({ name: 'balance', text, values: [source] });
  return {
    standbys: async () => (await first.query(QUORUM)).rowCount,
    setUp: () => first.query(SCHEMA).then(() => {}),
    ...loadsFor(send, read),
  };
}
