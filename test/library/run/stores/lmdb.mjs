// LMDB, with the options of the variable OPTIONS.

import assert from 'node:assert/strict';
import { open } from 'lmdb';

// On another machine, the package drops the transactions that were not flushed. `safeRestore` makes it do so on this one too.
const db = open(process.env.DATA, {
  encoding: 'string',
  safeRestore: true,
  ...JSON.parse(process.env.OPTIONS),
});

export async function put(key, value) {
  await db.put(key, value);
  await db.flushed;
}

export function all() {
  return Object.fromEntries(db.getRange().map(({ key, value }) => [key, value]));
}

/** LMDB has no check of its own. */
export function check() {
  assert.equal(Object.keys(all()).length, db.getStats().entryCount);
}
