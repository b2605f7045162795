// A handler on loopback, and a schema with child rows.

import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

export const TOKEN = 'a-token-for-this-test';
export const USERS = '(id INTEGER PRIMARY KEY, email TEXT UNIQUE, data BLOB)';
export const SCHEMA = `CREATE TABLE users ${USERS};
  CREATE TABLE posts (author INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE, score REAL CHECK (score < 5));
  INSERT INTO users (email) VALUES ('a'), ('b'); INSERT INTO posts (author) VALUES (1), (2)`;
export const REBUILD = [
  `CREATE TABLE next ${USERS}`,
  'INSERT INTO next SELECT * FROM users',
  'DROP TABLE users',
  'ALTER TABLE next RENAME TO users',
];

export async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
